package sqlite

import (
	"cmp"
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// AddAccessToken stores a token and deletes the oldest ones above the limit.
func (s *Store) AddAccessToken(ctx context.Context, hash []byte, did, device string, origin persistence.TokenOrigin, lifetime time.Duration, limit int) (expires time.Time, err error) {
	account := conversation.Account(did)
	end := micros(time.Now().Add(lifetime))
	err = s.writeShared(ctx, "add access token", func(c *conn) error {
		until, err := revokedUntil(c, account)
		if err = cmp.Or(err, origin.Check(until)); err != nil {
			return err
		}
		if _, err := markDeviceSeen(c, did, device); err != nil {
			return err
		}
		_, err = c.exec(`INSERT INTO catbird_access_tokens (hash, account, did, expires_at, device, issued, earliest, ahead_ms, by_key)
			VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)`,
			hash, account, did, end, device, origin.Issued, origin.Earliest, origin.AheadMs, origin.Device != "")
		if err != nil {
			return err
		}
		_, err = c.exec(`DELETE FROM catbird_access_tokens WHERE hash IN (
				SELECT hash FROM catbird_access_tokens WHERE account = ?1 AND by_key = ?3 AND (NOT by_key OR device = ?4)
				ORDER BY expires_at DESC LIMIT -1 OFFSET ?2)`, account, limit, origin.Device != "", device)
		return err
	})
	return fromMicros(end), err
}

// FindAccessTokens returns those of the tokens that are valid.
func (s *Store) FindAccessTokens(ctx context.Context, hashes [][]byte) (tokens []persistence.ValidToken, err error) {
	err = s.query(ctx, "find access token", func(c *conn) error {
		tokens = nil
		now := time.Now()
		for _, hash := range hashes {
			var did, device string
			var expires int64
			found, err := c.row(`SELECT did, expires_at, iif(by_key, device, '') FROM catbird_access_tokens WHERE hash = ?1 AND expires_at > ?2`, hash, micros(now)).
				found(&did, &expires, &device)
			if err != nil {
				return err
			}
			if found {
				tokens = append(tokens, persistence.ValidToken{Hash: hash, DID: did, Valid: fromMicros(expires).Sub(now), Device: device})
			}
		}
		return nil
	})
	return tokens, err
}

func deleteAccessTokens(c *conn, where string, args ...any) ([]persistence.AccessToken, error) {
	return selectAll(c, func(t *persistence.AccessToken) []any { return []any{&t.Hash, &t.DID} },
		`DELETE FROM catbird_access_tokens WHERE `+where+` RETURNING hash, did`, args...)
}
