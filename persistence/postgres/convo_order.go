package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// No index orders a member's conversations by activity, because every message would have to update
// it. Sorting them reads them all. The second page of a listing therefore sorts the rest once, and
// later pages take their order from the node's memory. The cursor alone still determines the order,
// so any node can continue a listing, at the cost of one more sort.

// orderWindow is the largest number of positions that one sort returns.
const orderWindow = 20_000

// position is the place of a conversation in a listing.
type position struct {
	id       string
	activity int64 // in microseconds
}

// convoOrder is the part of a listing that follows a cursor. Its slice is never modified.
type convoOrder struct {
	after     cursor // zero before the first page
	positions []position
	complete  bool // the listing ends after positions
}

// skip returns the order without its first n positions. n must be positive.
func (o convoOrder) skip(n int) convoOrder {
	last := o.positions[n-1]
	o.after.ID, o.after.Activity, o.positions = last.id, last.activity, o.positions[n:]
	return o
}

// convosInOrder returns the page after q.Cursor, or the first page.
func (s *Store) convosInOrder(ctx context.Context, st *statements, q persistence.ConvosQuery, limit int) (page persistence.ConvosPage, err error) {
	order, window := convoOrder{}, limit+1 // most clients read only the first page
	if q.Cursor != "" {
		after, err := parseCursor(q.Cursor)
		if err != nil {
			return page, err
		}
		order, window = s.orders.get(q, after), orderWindow
	}
	page.Convos = make([]persistence.ConvoView, 0, limit)
	for {
		if len(order.positions) == 0 && !order.complete {
			if order, err = s.sortConvos(ctx, st, q, order.after, window); err != nil {
				return persistence.ConvosPage{}, err
			}
			if q.Cursor != "" && len(order.positions) > limit {
				s.orders.put(q, order)
			}
		}
		if len(order.positions) == 0 {
			return page, nil
		}
		if len(page.Convos) == limit {
			page.Cursor = order.after.String()
			return page, nil
		}
		// The caller may have left some of these conversations since the sort.
		ids := make([]string, min(limit-len(page.Convos), len(order.positions)))
		for i := range ids {
			ids[i] = order.positions[i].id
		}
		views, err := s.convosByID(ctx, st, q, ids)
		if err != nil {
			return persistence.ConvosPage{}, err
		}
		page.Convos, order = append(page.Convos, views...), order.skip(len(ids))
	}
}

// sortConvos returns up to n positions after a cursor. The zero cursor starts a new listing.
func (s *Store) sortConvos(ctx context.Context, st *statements, q persistence.ConvosQuery, after cursor, n int) (convoOrder, error) {
	args := []any{q.Caller, nil, nil, nil, nil, n, q.Accepted}
	if after.ID != "" {
		args = []any{q.Caller, time.UnixMicro(after.Activity), after.ID, after.Snapshot, time.UnixMicro(after.Began), n, q.Accepted}
	}
	var ids []string
	var activities []time.Time
	var snapshot string
	var began time.Time
	err := s.queryRow(ctx, s.main, "sort conversations", reads, st.convoOrder, args,
		func(row pgx.Row) error { return row.Scan(&ids, &activities, &snapshot, &began) })
	if code := codeOf(err); q.Cursor != "" && len(code) == 5 && code[:2] == "22" { // an invalid snapshot or time
		return convoOrder{}, invalidCursor()
	}
	if err != nil {
		return convoOrder{}, err
	}
	after.Snapshot, after.Began = snapshot, began.UnixMicro()
	order := convoOrder{after: after, positions: make([]position, len(ids)), complete: len(ids) < n}
	for i, id := range ids {
		order.positions[i] = position{id, activities[i].UnixMicro()}
	}
	return order, nil
}
