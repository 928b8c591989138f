package sqlite

import (
	"context"

	"catbird/conversation"
)

// Accept records that a member consents to a conversation.
func (s *Store) Accept(ctx context.Context, convo, caller string) error {
	return s.write(ctx, "accept conversation", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		_, err := c.exec(`UPDATE members SET catbird_invited = 0 WHERE convo_id = ?1 AND member_did = ?2`, convo, caller)
		return err
	})
}

// acceptBySending records the consent of members who have sent a message since they were added.
func acceptBySending(c *conn, wb *conversation.WriteBatch) error {
	for i := range wb.Rows {
		if r := &wb.Rows[i]; r.Kind == conversation.KindApp {
			_, err := c.exec(`UPDATE members SET catbird_invited = 0
				WHERE convo_id = ?1 AND member_did = ?2 AND catbird_invited AND catbird_joined_seq < ?3`, wb.Convo, r.Sender, r.Seq)
			if err != nil {
				return err
			}
		}
	}
	return nil
}
