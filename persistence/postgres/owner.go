package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const ownerSQL = `
SELECT coalesce(s.id, ''), coalesce(s.node, ''), coalesce(s.address, ''), coalesce(c.catbird_fence, 0)
FROM conversations c LEFT JOIN catbird_sessions s ON s.id = c.catbird_claim AND NOT s.ended
WHERE c.id = $1`

// Owner returns the owner of a conversation. owned is false if no live session has
// claimed it.
func (s *Store) Owner(ctx context.Context, convo string) (owner persistence.Owner, owned bool, err error) {
	var found bool
	err = s.queryRows(ctx, s.main, "find the owner", ownerSQL, []any{convo},
		func() { found = false }, func(r pgx.Rows) error {
			found = true
			return r.Scan(&owner.Session, &owner.Node, &owner.Address, &owner.Fence)
		})
	if err == nil && !found {
		err = convoNotFound()
	}
	if err != nil || owner.Session == "" {
		return persistence.Owner{}, false, err
	}
	return owner, true, nil
}
