package router

import (
	"context"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

// fullBlocksStore has no room for a block.
type fullBlocksStore struct{ Store }

func (s fullBlocksStore) Block(ctx context.Context, caller, blocked string, _ int) ([]persistence.Invitation, error) {
	return s.Store.Block(ctx, caller, blocked, 0)
}

func TestPagesOfBlocks(t *testing.T) {
	e := newEnv(t, nil)
	for _, did := range []string{carol + "#phone", bob, carol} {
		e.post(alice, "blockAccount", obj{"did": did}).want(t, "")
	}
	e.get(alice, "getBlocks", "cursor", "x").want(t, conversation.InvalidCursor)
	cursor := ""
	for _, want := range []string{bob, carol} {
		page := e.get(alice+"#laptop", "getBlocks", "limit", "1", "cursor", cursor).want(t, "")
		cursor, _ = page.body["cursor"].(string)
		if blocks := page.list("blocks"); len(blocks) != 1 || blocks[0]["did"] != want || (cursor == "") != (want == carol) {
			t.Fatalf("got %+v, want %s", page.body, want)
		}
	}
}
