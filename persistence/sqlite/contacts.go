package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// selectLiveDirect returns the live direct conversation of the pair ?1.
const selectLiveDirect = `
	SELECT c.id FROM conversations c WHERE c.catbird_direct = ?1 AND c.catbird_replaced_by = ''
		AND (SELECT count(*) FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL) >= 2`

// checkDirect refuses a batch that completes a direct conversation if its pair has a live one.
func checkDirect(c *conn, wb *conversation.WriteBatch) error {
	if wb.Completes == "" {
		return nil
	}
	exists, err := c.row(selectLiveDirect, string(wb.Completes)).found(new(string))
	if exists {
		return conversation.ErrDirectExists
	}
	return err
}

// DirectConvo returns the ID of the live direct conversation of two accounts, or "".
func (s *Store) DirectConvo(ctx context.Context, caller, other string) (id string, err error) {
	err = s.snapshot(ctx, "find a direct conversation", func(c *conn) error {
		if found, err := c.row(selectLiveDirect, string(conversation.NewPair(caller, other))).found(&id); !found {
			return err
		}
		hidden, err := c.row(selectHidden, caller, id).found(new(int))
		if hidden {
			id = ""
		}
		return err
	})
	return id, err
}

const selectReachable = `
	SELECT 1 FROM catbird_key_packages k
	WHERE k.did = ?1 AND (?2 = '' OR k.cipher_suite = ?2) AND k.consumed = 0 AND k.expires_at > ?3
		AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = ?4 AND b.blocked = ?5)
	LIMIT 1`

// Reachable returns the DIDs that have a key package for the caller.
func (s *Store) Reachable(ctx context.Context, q persistence.KeyPackagesQuery) (dids []string, err error) {
	now, caller := micros(time.Now()), conversation.Account(q.Caller)
	err = s.snapshot(ctx, "find reachable accounts", func(c *conn) error {
		dids = nil
		for _, did := range q.DIDs {
			found, err := c.row(selectReachable, did, q.CipherSuite, now, conversation.Account(did), caller).found(new(int))
			if err != nil {
				return err
			}
			if found {
				dids = append(dids, did)
			}
		}
		return nil
	})
	return dids, err
}
