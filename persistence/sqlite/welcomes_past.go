package sqlite

import (
	"context"
	"time"

	"catbird/persistence"
)

// When a period of membership ends, its unconfirmed welcomes get catbird_past, and look consumed
// to all other statements. The methods in this file see the welcomes of every period.

// unconfirmedWelcome selects the unconfirmed welcomes of one device in one conversation.
const unconfirmedWelcome = `convo_id = ?1 AND recipient_did = ?2 AND catbird_device = ?3 AND (consumed = 0 OR catbird_past)`

// NextWelcome returns a device's oldest unconfirmed welcome after a seq.
func (s *Store) NextWelcome(ctx context.Context, convo, caller, device string, afterSeq int64) (v persistence.WelcomeView, err error) {
	err = s.snapshot(ctx, "read welcome", func(c *conn) error {
		if err := checkEverMember(c, convo, caller); err != nil {
			return err
		}
		if err := checkVisible(c, convo, caller, noWelcome); err != nil {
			return err
		}
		found, err := c.row(`
			SELECT d.data, catbird_epoch, catbird_seq FROM welcome_messages JOIN catbird_welcomes d ON d.id = catbird_welcome
			WHERE `+unconfirmedWelcome+` AND catbird_seq > ?4 ORDER BY catbird_seq LIMIT 1`, convo, caller, device, afterSeq).
			found(&v.Data, &v.Epoch, &v.Seq)
		if err == nil && !found {
			return noWelcome()
		}
		return err
	})
	return v, err
}

// ConfirmWelcomes marks a device's welcomes up to seq as consumed.
func (s *Store) ConfirmWelcomes(ctx context.Context, convo, caller, device string, seq int64) error {
	return s.write(ctx, "confirm welcomes", func(c *conn) error {
		if err := checkEverMember(c, convo, caller); err != nil {
			return err
		}
		_, err := c.exec(`UPDATE welcome_messages SET consumed = 1, consumed_at = ?5, catbird_past = 0
			WHERE `+unconfirmedWelcome+` AND catbird_seq <= ?4`, convo, caller, device, seq, micros(time.Now()))
		return err
	})
}

// AllPendingWelcomes returns the conversations with an unconfirmed welcome of any period.
func (s *Store) AllPendingWelcomes(ctx context.Context, caller, device, after string, limit int) (convos []string, err error) {
	err = s.query(ctx, "list welcomes", func(c *conn) error {
		convos, err = selectAll(c, oneField[string], `
			SELECT convo_id FROM welcome_messages w WHERE recipient_did = ?1 AND catbird_device = ?2 AND consumed = 0 AND convo_id > ?3 AND `+welcomeVisible+`
			UNION
			SELECT convo_id FROM welcome_messages w WHERE recipient_did = ?1 AND catbird_device = ?2 AND catbird_past AND convo_id > ?3 AND `+welcomeVisible+`
			ORDER BY 1 LIMIT ?4`, caller, device, after, limit)
		return err
	})
	return convos, err
}
