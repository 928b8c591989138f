package sqlite

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

func storeGroupInfo(c *conn, wb *conversation.WriteBatch) error {
	if len(wb.GroupInfo) == 0 {
		return nil
	}
	_, err := c.exec(`REPLACE INTO catbird_group_infos (convo_id, epoch, data) VALUES (?1, ?2, ?3)`, wb.Convo, wb.Epoch, wb.GroupInfo)
	return err
}

// GroupInfo returns the GroupInfo of the current epoch to an active member.
func (s *Store) GroupInfo(ctx context.Context, convo, caller string) (info persistence.GroupInfo, err error) {
	err = s.snapshot(ctx, "read GroupInfo", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		var invited bool
		err := c.row(`
			SELECT c.current_epoch, i.data, c.catbird_protected, g.tree, m.catbird_invited
			FROM conversations c JOIN members m ON m.convo_id = c.id AND m.member_did = ?2
			LEFT JOIN catbird_group_infos i ON i.convo_id = c.id AND i.epoch = c.current_epoch
			LEFT JOIN catbird_groups g ON g.convo_id = c.id AND g.epoch = c.current_epoch
			WHERE c.id = ?1`, convo, caller).scan(&info.Epoch, &info.Data, &info.Protected, &info.Tree, &invited)
		switch {
		case err == nil && info.Protected && invited:
			return conversation.ErrNotAccepted
		case err == nil && info.Data == nil:
			return persistence.ErrNoGroupInfo
		}
		return err
	})
	if err != nil {
		return persistence.GroupInfo{}, err
	}
	return info, nil
}
