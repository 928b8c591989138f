package sqlite

import (
	"context"
	"database/sql"
	"strconv"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var convosInRange = `SELECT convo_id, coalesce(catbird_joined_seq, 0) FROM members m
	WHERE member_did = ?1 AND left_at IS NULL AND convo_id > ?2 AND (?3 = '' OR convo_id <= ?3) AND NOT ` + hiddenFromCaller + `
	ORDER BY convo_id LIMIT ?4`

// ReadUpdates reads the conversations and their entries from one snapshot.
func (s *Store) ReadUpdates(ctx context.Context, q persistence.UpdatesQuery) (page persistence.UpdatesPage, err error) {
	err = s.snapshot(ctx, "read updates", func(c *conn) (err error) {
		page, err = s.updatesPage(c, q)
		return err
	})
	if err != nil || q.Device == nil {
		return page, err
	}
	page.Device, err = persistence.ReadDeviceRecords(ctx, s, q.Caller, *q.Device)
	return page, err
}

func (s *Store) updatesPage(c *conn, q persistence.UpdatesQuery) (page persistence.UpdatesPage, err error) {
	joined, err := selectAll(c, func(p *persistence.LogPosition) []any { return []any{&p.Convo, &p.Seq} },
		convosInRange, q.Caller, q.After, q.Until, q.Limit+1)
	if err != nil {
		return page, err
	}
	if len(joined) > q.Limit {
		joined = joined[:q.Limit]
		page.EndAt(joined[q.Limit-1].Convo)
	}
	positions := make(map[string]int64, len(q.Positions))
	for _, p := range q.Positions {
		positions[p.Convo] = p.Seq
	}
	for i := 0; i < len(joined) && !page.IsFull(); i++ {
		convo, first := joined[i].Convo, joined[i].Seq
		seq, isKnown := positions[convo]
		// The caller needs the members of a new conversation, so it reads the conversation again anyway.
		if !isKnown {
			page.Convos = append(page.Convos, persistence.ConvoView{ID: convo})
			continue
		}
		views, err := s.convoViews(c, q.Caller, []cursor{{ID: convo}}, false)
		if err != nil {
			return page, err
		}
		v := &views[0]
		if err := c.row(rosterState, convo, s.instance).scan(&v.RosterState); err != nil {
			return page, err
		}
		page.Convos = append(page.Convos, *v)
		if !v.Invited && first <= seq && seq < v.LastSeq {
			if err := addEntries(c, &page, convo, persistence.Period{From: first, To: v.LastSeq, Open: true}, seq); err != nil {
				return page, err
			}
		}
	}
	return page, nil
}

// updatedEntries does not read a ciphertext that is too large for a page.
var updatedEntries = strings.Replace(selectWithTombstones, "x'', ciphertext",
	"x'', iif(length(ciphertext) <= "+strconv.Itoa(persistence.MaxUpdatedCiphertext)+", ciphertext, NULL)", 1) +
	`AND seq >= ?5 AND seq <= ?2 ORDER BY seq LIMIT ?4`

// addEntries adds a log's entries to page, starting at the seq from.
func addEntries(c *conn, page *persistence.UpdatesPage, convo string, period persistence.Period, from int64) error {
	return c.eachRow(func(rows *sql.Rows) error {
		m, err := scanMessage(rows)
		if err == nil && !page.AddEntry(convo, period, &m) {
			return errStop
		}
		return err
	}, updatedEntries, convo, period.To, micros(time.Now()), conversation.MaxPage, from)
}
