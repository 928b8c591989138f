package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Welcome returns a device's newest unconsumed welcome. Only the first call writes, to
// mark it as fetched.
func (s *Store) Welcome(ctx context.Context, convo, caller, device string) (persistence.WelcomeView, error) {
	var v persistence.WelcomeView
	var id string
	var fetched bool
	err := s.snapshot(ctx, "read welcome", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		if err := checkVisible(c, convo, caller, noWelcome); err != nil {
			return err
		}
		found, err := c.row(`
			SELECT w.id, d.data, w.catbird_epoch, w.catbird_seq, w.catbird_fetched_at IS NOT NULL
			FROM welcome_messages w JOIN catbird_welcomes d ON d.id = w.catbird_welcome
			WHERE w.convo_id = ?1 AND w.recipient_did = ?2 AND w.catbird_device = ?3 AND w.consumed = 0
			ORDER BY w.rowid DESC LIMIT 1`, convo, caller, device).
			found(&id, &v.Data, &v.Epoch, &v.Seq, &fetched)
		if err == nil && !found {
			err = noWelcome()
		}
		return err
	})
	if err == nil && !fetched {
		err = s.write(ctx, "mark welcome fetched", func(c *conn) error {
			_, err := c.exec(`UPDATE welcome_messages SET catbird_fetched_at = ?2 WHERE id = ?1 AND catbird_fetched_at IS NULL`, id, micros(time.Now()))
			return err
		})
	}
	if err != nil {
		return persistence.WelcomeView{}, err
	}
	return v, nil
}

// ConfirmWelcome marks the newest welcome as consumed, or as available again.
func (s *Store) ConfirmWelcome(ctx context.Context, convo, caller, device string, success bool) error {
	return s.write(ctx, "confirm welcome", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		var id string
		var consumed bool
		found, err := c.row(`
			SELECT id, consumed FROM welcome_messages WHERE convo_id = ?1 AND recipient_did = ?2 AND catbird_device = ?3 AND NOT catbird_past
			ORDER BY rowid DESC LIMIT 1`,
			convo, caller, device).found(&id, &consumed)
		switch {
		case err != nil:
			return err
		case !found:
			return noWelcome()
		case success && consumed:
			return nil
		case success:
			_, err = c.exec(`UPDATE welcome_messages SET consumed = 1, consumed_at = ?2 WHERE id = ?1`, id, micros(time.Now()))
		default:
			_, err = c.exec(`UPDATE welcome_messages SET consumed = 0, consumed_at = NULL, catbird_fetched_at = NULL WHERE id = ?1`, id)
		}
		return err
	})
}

// PendingWelcomes returns the conversations with an unconsumed welcome for a device.
func (s *Store) PendingWelcomes(ctx context.Context, caller, device, after string, limit int) (convos []string, err error) {
	err = s.query(ctx, "list welcomes", func(c *conn) error {
		convos, err = selectAll(c, oneField[string], `SELECT DISTINCT convo_id FROM welcome_messages w
			WHERE recipient_did = ?1 AND catbird_device = ?2 AND consumed = 0 AND convo_id > ?3 AND `+welcomeVisible+`
			ORDER BY convo_id LIMIT ?4`, caller, device, after, limit)
		return err
	})
	return convos, err
}

func noWelcome() error {
	return conversation.NewError(conversation.WelcomeNotFound, "there is no welcome for the caller")
}
