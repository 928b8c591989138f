package postgres

import (
	"fmt"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

// A listing continues on a node that has not cached its order, and its pages stay full when the
// caller leaves conversations.
func TestListingContinuesOnAnyNode(t *testing.T) {
	const alice = "did:plc:alice"
	a, conn := newStore(t)
	b := prepare(t, conn.Config().ConnString())
	for i := range 14 {
		newConvo(t, a, fmt.Sprintf("%02d", i), alice)
	}
	var got []string
	q := persistence.ConvosQuery{Caller: alice, Limit: 2}
	for i, s := range []*Store{a, a, a, b, a, b} {
		if i == 2 {
			execute(t, a, "09", alice, conversation.Leave{})
			execute(t, a, "05", alice, conversation.Leave{})
			execute(t, a, "01", alice, message("moves to the top"))
		}
		p, err := s.Convos(timeout(t), q)
		if err != nil || len(p.Convos) != 2 || (p.Cursor == "") != (i == 5) {
			t.Fatalf("page %d: got %+v, %v", i, p, err)
		}
		got, q.Cursor = append(got, p.Convos[0].ID, p.Convos[1].ID), p.Cursor
	}
	if want := []string{"13", "12", "11", "10", "08", "07", "06", "04", "03", "02", "01", "00"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOrderCacheIsBounded(t *testing.T) {
	var c orderCache
	positions := make([]position, orderWindow)
	positions[0].id = "aa"
	q, at := persistence.ConvosQuery{Caller: "did:plc:alice"}, func(began int64) cursor { return cursor{Began: began, ID: "aa"} }
	const n = 2 * maxCachedPositions / orderWindow
	for i := range int64(n) {
		c.put(q, convoOrder{after: at(i / 2), positions: positions})
	}
	c.put(q, convoOrder{after: at(n), positions: positions})
	if c.positions != maxCachedPositions || len(c.get(q, at(0)).positions) != 0 || len(c.get(q, at(1)).positions) != orderWindow-1 {
		t.Errorf("%d positions are cached, want only the oldest order evicted", c.positions)
	}
	for _, other := range []persistence.ConvosQuery{{Caller: "did:plc:bob"}, {Caller: q.Caller, Accepted: new(false)}} {
		if len(c.get(other, at(n)).positions) != 0 {
			t.Errorf("%+v got the order of another listing", other)
		}
	}
}
