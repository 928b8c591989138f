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
		found, err := c.row(`SELECT i.epoch, i.data FROM catbird_group_infos i
			JOIN conversations c ON c.id = i.convo_id AND c.current_epoch = i.epoch WHERE c.id = ?1`, convo).found(&info.Epoch, &info.Data)
		if err == nil && !found {
			return persistence.ErrNoGroupInfo
		}
		return err
	})
	return info, err
}
