package sqlite

import (
	"context"
	"strings"

	"catbird/conversation"
)

// storeGroup stores the group of a protected conversation.
func storeGroup(c *conn, wb *conversation.WriteBatch) error {
	g := wb.Group
	if g == nil {
		return nil
	}
	if len(g.Info) == 0 {
		_, err := c.exec(`UPDATE catbird_groups SET proposals = ?2, budget = ?3 WHERE convo_id = ?1`, wb.Convo, blob(g.Proposals), blob(g.Budget))
		return err
	}
	_, err := c.exec(`REPLACE INTO catbird_groups (convo_id, epoch, seq, admins, budget, proposals, info, tree) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)`,
		wb.Convo, g.Epoch, g.Seq, strings.Join(g.Admins, " "), blob(g.Budget), blob(g.Proposals), g.Info, blob(g.Tree))
	if err != nil {
		return err
	}
	_, err = c.exec(`UPDATE conversations SET catbird_protected = 1 WHERE id = ?1 AND NOT catbird_protected`, wb.Convo)
	return err
}

// LoadGroup reads the group of a protected conversation.
func (s *Store) LoadGroup(ctx context.Context, convo string) (src conversation.GroupSource, err error) {
	err = s.snapshot(ctx, "read group", func(c *conn) error {
		src, err = loadGroup(c, convo)
		return err
	})
	return src, err
}

func loadGroup(c *conn, convo string) (src conversation.GroupSource, err error) {
	var admins string
	found, err := c.row(`
		SELECT c.current_epoch, g.epoch, g.seq, g.admins, g.budget, g.proposals, g.info, g.tree,
			(SELECT i.data FROM catbird_group_infos i WHERE i.convo_id = c.id AND i.epoch = c.current_epoch AND i.epoch <> g.epoch)
		FROM catbird_groups g JOIN conversations c ON c.id = g.convo_id WHERE g.convo_id = ?1`, convo).
		found(&src.CurrentEpoch, &src.Epoch, &src.Seq, &admins, &src.Budget, &src.Proposals, &src.Info, &src.Tree, &src.CurrentInfo)
	src.Admins = strings.Fields(admins)
	if err != nil || !found || src.Epoch == src.CurrentEpoch {
		return src, err
	}
	b := pageBuilder{limit: conversation.MaxCatchUp, bytes: conversation.MaxCatchUpBytes}
	err = c.eachRow(b.add, selectMessage+`WHERE convo_id = ?1 AND seq > ?2 AND (message_type = 'commit' OR expires_at = ?3) ORDER BY seq`,
		convo, src.Seq, micros(conversation.ExpiresWithCommit))
	for i := range b.messages {
		src.Later = append(src.Later, b.messages[i].Ciphertext)
	}
	return src, err
}
