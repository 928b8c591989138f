package postgres

import (
	"errors"
	"testing"

	"catbird/persistence"
	"catbird/test/servers"
)

func TestUnpreparedStoreIsUnavailable(t *testing.T) {
	t.Parallel()
	s, ctx := openStore(t, servers.Postgres(t)), timeout(t)
	if err := s.Ping(ctx); err != nil {
		t.Errorf("ping: %v", err)
	}
	_, pipeline := s.Epoch(ctx, "aa", "did:plc:alice")
	_, transaction := s.PurgeConvo(ctx, persistence.Purge{Convo: "aa", Limit: 1})
	if !errors.Is(pipeline, persistence.ErrUnavailable) || !errors.Is(transaction, persistence.ErrUnavailable) {
		t.Errorf("got %v and %v, want ErrUnavailable", pipeline, transaction)
	}
}
