package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	deviceSummary = `SELECT EXISTS (SELECT 1 FROM catbird_history_requests WHERE account = ?1),
		EXISTS (SELECT 1 FROM welcome_messages WHERE recipient_did = ?2 AND catbird_device = ?3 AND consumed = 0)
			OR EXISTS (SELECT 1 FROM welcome_messages WHERE recipient_did = ?2 AND catbird_device = ?3 AND catbird_past),
		EXISTS (SELECT 1 FROM catbird_blocks WHERE account = ?1),
		EXISTS (SELECT 1 FROM catbird_backups WHERE account = ?1),
		EXISTS (SELECT 1 FROM catbird_links WHERE creator = ?1) OR EXISTS (SELECT 1 FROM catbird_join_requests WHERE account = ?1)
		OR EXISTS (SELECT 1 FROM members m CROSS JOIN catbird_links l ON l.convo_id = m.convo_id CROSS JOIN catbird_groups g ON g.convo_id = l.convo_id
			WHERE m.member_did = ?1 AND m.left_at IS NULL AND instr(' ' || g.admins || ' ', ' ' || ?1 || ' ')),
		(SELECT public_key FROM catbird_push_key), coalesce(s.endpoint, ''), s.p256dh, s.auth, s.server_key, coalesce(s.url, ''), coalesce(s.max_size, 0),
		(SELECT ended_push FROM catbird_devices WHERE did = ?2 AND id = ?3)
		FROM (SELECT 1) LEFT JOIN catbird_push_subscriptions s ON s.did = ?2 AND s.device = ?3`

	messageOfMembership = `SELECT 1 FROM messages` + whereNotExpired + `AND seq = ?2
		AND ?2 >= (SELECT coalesce(catbird_joined_seq, 0) FROM members WHERE convo_id = ?1 AND member_did = ?4)`
)

// DeviceSummary returns what a device has to look at.
func (s *Store) DeviceSummary(ctx context.Context, did, device string) (d persistence.DeviceSummary, err error) {
	err = s.query(ctx, "read a device's summary", func(c *conn) error {
		return c.row(deviceSummary, conversation.Account(did), did, device).scan(&d.HistoryRequests, &d.Welcomes, &d.Blocks, &d.Backups, &d.Links,
			&d.PushKey, &d.Push.Endpoint, &d.Push.P256DH, &d.Push.Auth, &d.Push.ServerKey, &d.Push.URL, &d.Push.MaxSize, &d.EndedPush)
	})
	return d, err
}

// Outdated reports which notifications a device should close.
func (s *Store) Outdated(ctx context.Context, caller string, shown []persistence.Shown) ([]bool, error) {
	outdated := make([]bool, len(shown))
	err := s.snapshot(ctx, "check notifications", func(c *conn) error {
		for i, n := range shown {
			current, err := s.isCurrent(c, caller, n)
			if err != nil {
				return err
			}
			outdated[i] = !current
		}
		return nil
	})
	return outdated, err
}

func (s *Store) isCurrent(c *conn, caller string, n persistence.Shown) (bool, error) {
	page, err := s.oneConvoPage(c, persistence.ConvosQuery{Caller: caller, Convo: n.Convo, NoMembers: true})
	if err != nil || len(page.Convos) == 0 || page.Convos[0].Muted {
		return false, err
	}
	if v := &page.Convos[0]; v.Invited || v.Unread == 0 {
		return v.Invited, nil
	}
	return c.row(messageOfMembership, n.Convo, n.Seq, micros(time.Now()), caller).found(new(int))
}
