package workload

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
)

const (
	pageSize = 100
	// verifyConcurrency limits how many conversations are verified concurrently.
	verifyConcurrency = 8
	// defaultUnreadTimeout limits how long an unread count may lag behind the log.
	defaultUnreadTimeout = 30 * time.Second

	commitRow = "commit" // messageType
)

// Verification is the result of [Ledger.Verify].
type Verification struct {
	// Complete reports that every conversation was read completely. Otherwise Error explains
	// why not.
	Complete      bool   `json:"complete"`
	Error         string `json:"error,omitempty"`
	Conversations int    `json:"conversations"` // read completely
	Messages      int64  `json:"messages"`      // found in their logs
	Commits       int64  `json:"commits"`
	// Changes with an unknown outcome, by whether they were stored.
	UncertainStored  int64 `json:"uncertainStored"`
	UncertainMissing int64 `json:"uncertainMissing"`

	Counts   map[FindingKind]int64 `json:"counts"`   // number of findings
	Findings []Finding             `json:"findings"` // the first 200
	Seconds  float64               `json:"seconds"`
}

// OK reports whether every conversation was read completely and nothing was wrong.
func (v *Verification) OK() bool { return v.Complete && len(v.Counts) == 0 }

// Verify reads every conversation from its first row and compares it with the ledger: the log has
// no gap, each epoch begins with its one commit, and every acknowledged change is stored once, as
// it was sent and acknowledged. No client may request changes meanwhile. The result includes all
// violations found earlier. Verify may be called again.
func (l *Ledger) Verify(ctx context.Context, api *catbird.Client) Verification {
	start := time.Now()
	l.mu.Lock()
	convos := slices.Collect(maps.Values(l.convos))
	l.mu.Unlock()
	l.verified.Store(0)
	var mu sync.Mutex
	var out Verification
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(verifyConcurrency)
	for _, c := range convos {
		g.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			s, err := c.verify(ctx, api)
			mu.Lock()
			defer mu.Unlock()
			out.Messages += s.messages
			out.Commits += s.commits
			if err != nil {
				return fmt.Errorf("read conversation %s: %w", c.id, err)
			}
			found, missing := c.finish()
			out.UncertainStored += found
			out.UncertainMissing += missing
			out.Conversations++
			l.verified.Add(1)
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		out.Error = err.Error()
	} else {
		out.Complete = true
	}
	out.Counts, out.Findings = l.findings.all()
	out.Seconds = time.Since(start).Seconds()
	return out
}

// scan summarizes the rows of a log that have been read so far.
type scan struct {
	position
	messages, commits int64
	unread            int64     // messages that are not by the silent member
	sum               hash.Hash // of all rows; nil: none yet
}

// add continues the scan with row m.
func (s *scan) add(m *catbird.Message, silent string) {
	s.seq = max(s.seq, m.Seq)
	if m.MessageType == commitRow {
		s.commits++
		s.epoch = max(s.epoch, m.Epoch)
	} else {
		s.messages++
		if m.Sender != silent {
			s.unread++
		}
	}
	if s.sum == nil {
		s.sum = sha256.New()
	}
	// Writing to a hash never fails.
	fmt.Fprintf(s.sum, "%d %d %q %q %q %d ", m.Seq, m.Epoch, m.MessageType, m.ID, m.Sender, m.CreatedAt.UnixNano())
	_ = binary.Write(s.sum, binary.BigEndian, uint64(len(m.Ciphertext)))
	s.sum.Write(m.Ciphertext)
}

// equal reports whether both scans saw the same rows.
func (s *scan) equal(o *scan) bool {
	if s.sum == nil || o.sum == nil {
		return s.sum == nil && o.sum == nil
	}
	return bytes.Equal(s.sum.Sum(nil), o.sum.Sum(nil))
}

// readLog calls row for each row of the log after since.
func (c *convoLedger) readLog(ctx context.Context, api *catbird.Client, since int64, row func(*catbird.Message)) error {
	for {
		before := c.position()
		page, err := api.As(c.reader).GetMessages(ctx, catbird.GetMessages{ConvoID: c.id, Limit: pageSize, SinceSeq: &since})
		if err != nil {
			return err
		}
		c.checkRead(GetMessages, before, position{seq: page.LastSeq, epoch: before.epoch})
		last := since
		for i := range page.Messages {
			row(&page.Messages[i])
			since = max(since, page.Messages[i].Seq)
		}
		if since >= page.LastSeq || since == last {
			return nil
		}
	}
}

// catchUp reads and checks the rows that are new since the last call.
func (c *convoLedger) catchUp(ctx context.Context, api *catbird.Client) error {
	c.reading.Lock()
	defer c.reading.Unlock()
	return c.readLog(ctx, api, c.scan.seq, func(m *catbird.Message) { c.checkNext(&c.scan, m) })
}

// verify reads and checks the whole log. Rows that were read before must not have
// changed.
func (c *convoLedger) verify(ctx context.Context, api *catbird.Client) (scan, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	before := c.position()
	epoch, err := api.As(c.reader).GetEpoch(ctx, c.id)
	if err != nil {
		return scan{}, err
	}
	c.checkRead(GetEpoch, before, position{epoch: epoch, seq: before.seq})

	if c.marks.did != "" {
		if err := c.readUnread(ctx, api); err != nil {
			return scan{}, err
		}
	}
	var now scan
	var others []int64 // see checkViews
	err = c.readLog(ctx, api, 0, func(m *catbird.Message) {
		if c.marks.did != "" && m.MessageType != commitRow && m.Sender != c.marks.did {
			others = append(others, m.Seq)
		}
		if now.seq >= c.scan.seq {
			c.checkNext(&now, m)
			return
		}
		now.add(m, c.silent)
		if now.seq >= c.scan.seq && !now.equal(&c.scan) {
			c.report(Rewritten, "the log up to seq %d has changed since it was read before", c.scan.seq)
		}
	})
	if err != nil {
		return now, err
	}
	if now.seq < c.scan.seq {
		c.report(Rewritten, "the log ends at seq %d, but rows up to %d were read before", now.seq, c.scan.seq)
	}
	latest := c.position()
	if latest.seq > now.seq {
		c.report(Lost, "the log ends at seq %d, but seq %d had been returned", now.seq, latest.seq)
	}
	if latest.epoch > now.epoch {
		c.report(WrongEpoch, "the log ends at epoch %d, but epoch %d had been returned", now.epoch, latest.epoch)
	}
	c.scan = now
	c.checkViews(others)
	if c.silent == "" {
		return now, nil
	}
	return c.scan, c.verifyUnread(ctx, api)
}

// checkNext checks the row m, which follows those that s has seen.
func (c *convoLedger) checkNext(s *scan, m *catbird.Message) {
	if m.Seq != s.seq+1 {
		c.report(Gap, "seq %d follows seq %d", m.Seq, s.seq)
	}
	want := s.epoch
	if m.MessageType == commitRow {
		want++
	}
	if m.Epoch != want {
		c.report(WrongEpoch, "the row at seq %d (%q) has epoch %d, want %d", m.Seq, m.MessageType, m.Epoch, want)
	}
	s.add(m, c.silent)
	c.checkRow(m)
}

// verifyUnread compares the unread count of the silent member with the log.
func (c *convoLedger) verifyUnread(ctx context.Context, api *catbird.Client) error {
	got, err := c.awaitUnread(ctx, api.As(c.silent), c.scan.unread)
	if err == nil && got > c.scan.unread {
		// A request of unknown outcome may have been stored after the log was read.
		err = c.readLog(ctx, api, c.scan.seq, func(m *catbird.Message) { c.checkNext(&c.scan, m) })
	}
	if err == nil && got != c.scan.unread {
		c.report(WrongUnread, "the unread count of %s is %d, want %d", c.silent, got, c.scan.unread)
	}
	return err
}

// awaitUnread returns the unread count of a member, or -1 if the conversation is not in the
// member's list. Because the count may lag behind the log, awaitUnread first waits for it to become
// want.
func (c *convoLedger) awaitUnread(ctx context.Context, as *catbird.Caller, want int64) (int64, error) {
	deadline := time.Now().Add(c.ledger.unreadTimeout)
	for wait := 10 * time.Millisecond; ; wait = min(2*wait, time.Second) {
		convo, err := findConvo(ctx, as, c.id)
		switch {
		case err != nil:
			return 0, err
		case convo == nil:
			return -1, nil
		case convo.UnreadCount == want, convo.UnreadCount > want && want > 0, time.Now().After(deadline):
			return convo.UnreadCount, nil
		}
		if !ctxwait.Sleep(ctx, wait) {
			return 0, context.Cause(ctx)
		}
	}
}

// findConvo returns a conversation from a member's list, or nil if it is not listed.
func findConvo(ctx context.Context, as *catbird.Caller, id string) (*catbird.Convo, error) {
	for cursor := ""; ; {
		page, err := as.GetConvos(ctx, pageSize, cursor)
		if err != nil {
			return nil, err
		}
		for i := range page.Conversations {
			if page.Conversations[i].ID == id {
				return &page.Conversations[i], nil
			}
		}
		if page.Cursor == "" || page.Cursor == cursor {
			return nil, nil
		}
		cursor = page.Cursor
	}
}
