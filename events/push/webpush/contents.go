package webpush

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/events/push"
	"catbird/persistence"
)

// A subscription with a MaxSize gets pushes that a device can usually show without a request. The server does not know
// how far a device has read the log, so a push has its message and the newest commits that fit. A device that lacks
// an earlier commit requests the log. It can therefore read a push after lost, replaced and reordered ones.
const (
	// A push lists at most maxListed conversations, each by the last listedChars characters of its id. If two ids end
	// alike, a device only keeps a notification that it could have closed.
	maxListed   = 64
	listedChars = 6
	// tailPatience limits the wait for a batch's log entries. After it, the pushes are sent without entries, and the
	// devices request them.
	tailPatience = time.Second
	// timeLayout is the API's time format. Pushes must use the same one, because devices compare times as text.
	timeLayout = "2006-01-02T15:04:05.000Z"
)

// contents are the fields that only a subscription with a MaxSize gets.
type contents struct {
	// At is in milliseconds. The other fields were read from the database after that time.
	At int64 `json:"at,omitzero"`
	// NewSession asks the device to start a session; see maxUnanswered.
	NewSession bool     `json:"newSession,omitzero"`
	UnreadIn   []string `json:"unreadIn,omitzero"`
	MentionsIn []string `json:"mentionsIn,omitzero"`
	Log        *logView `json:"log,omitzero"`
}

type logView struct {
	Protected      bool        `json:"protected,omitzero"`
	ExceptMentions bool        `json:"exceptMentions,omitzero"`
	TimerAt        string      `json:"timerAt,omitzero"`
	Entries        [0]struct{} `json:"entries"` // payload fills in the entries
}

type entryView struct {
	Seq        int64  `json:"seq"`
	Epoch      int64  `json:"epoch"`
	Sender     string `json:"sender"`
	CreatedAt  string `json:"createdAt"`
	Commit     bool   `json:"commit,omitzero"`
	Ciphertext []byte `json:"ciphertext"`
}

// tail is a [persistence.Tail] that is encoded once for all recipients. It never changes.
type tail struct {
	view    logView
	entries [][]byte // in JSON
	seqs    []int64  // the seq of each of entries
	message int      // the index of the notified message in entries
}

// newTail encodes the entries for the message with seq. It returns nil if a push could not carry both the message and
// all entries that may edit it.
func newTail(found persistence.Tail, seq int64) *tail {
	entries := found.Entries
	at := slices.IndexFunc(entries, func(m persistence.Message) bool { return m.Seq == seq })
	if at < 0 || len(entries)-at >= persistence.TailFrom {
		return nil
	}
	// A commit at the end is not needed to decrypt any of the entries.
	for entries[len(entries)-1].Kind == conversation.KindCommit {
		entries = entries[:len(entries)-1]
	}
	t := &tail{view: logView{Protected: found.Protected}}
	if !found.TimerAt.IsZero() {
		t.view.TimerAt = found.TimerAt.UTC().Format(timeLayout)
	}
	for _, m := range entries {
		text, err := json.Marshal(entryView{m.Seq, m.Epoch, m.Sender, m.CreatedAt.UTC().Format(timeLayout), m.Kind == conversation.KindCommit, m.Ciphertext})
		switch {
		case err == nil && m.Ciphertext != nil:
			t.entries, t.seqs = append(t.entries, text), append(t.seqs, m.Seq)
		case m.Seq < seq: // the earlier commits are useless without this one
			t.entries, t.seqs = nil, nil
		default:
			return nil
		}
	}
	t.message = slices.Index(t.seqs, seq)
	return t
}

// within returns the newest entries that fit into room bytes, and that were written since the member joined. It returns
// nil if they do not include the message.
func (t *tail) within(room int, member *persistence.Waiting) [][]byte {
	first := len(t.seqs)
	for ; first > 0 && t.seqs[first-1] >= member.JoinedSeq; first-- {
		if room -= len(t.entries[first-1]) + len(","); room < 0 {
			break
		}
	}
	if first > t.message {
		return nil
	}
	return t.entries[first:]
}

// addContents sets the contents of the messages whose subscription has a MaxSize. It reads all their log entries in one
// call.
func (s *Sender) addContents(ctx context.Context, messages []*message, totals push.Totals, at time.Time) {
	var wanted []persistence.Shown
	recipients := map[persistence.Shown][]*message{}
	for _, m := range messages {
		if m.target.MaxSize == 0 {
			continue
		}
		m.contents.At = at.UnixMilli()
		badge, known := totals[m.DID]
		if known && !badge.Partial && len(badge.Convos) <= maxListed {
			m.contents.list(badge.Convos)
		}
		i := slices.IndexFunc(badge.Convos, func(w persistence.Waiting) bool { return w.Convo == m.ConvoID })
		if i < 0 || m.Invitation || m.Request {
			continue
		}
		if member := &badge.Convos[i]; m.Deletion {
			m.Unread = member.Count
		} else if !member.Invited && !member.Replaced {
			key := persistence.Shown{Convo: m.ConvoID, Seq: m.Seq}
			if recipients[key] == nil {
				wanted = append(wanted, key)
			}
			m.member, recipients[key] = member, append(recipients[key], m)
		}
	}
	for i, found := range s.readTails(ctx, wanted) {
		t := newTail(found, wanted[i].Seq)
		for _, m := range recipients[wanted[i]] {
			m.tail = t
		}
	}
}

func (c *contents) list(convos []persistence.Waiting) {
	c.UnreadIn = make([]string, 0, len(convos))
	for _, w := range convos {
		if end := w.Convo[max(len(w.Convo)-listedChars, 0):]; w.OnlyMentions {
			c.MentionsIn = append(c.MentionsIn, end)
		} else {
			c.UnreadIn = append(c.UnreadIn, end)
		}
	}
}

// readTails returns nil if the read fails or is slow. It cancels the read instead of setting a deadline, which the
// store would take for an outage.
func (s *Sender) readTails(ctx context.Context, messages []persistence.Shown) []persistence.Tail {
	if len(messages) == 0 {
		return nil
	}
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(tailPatience, cancel).Stop()
	tails, err := s.cfg.Store.Tails(call, messages)
	if err != nil {
		s.warnings.Do(func() { s.cfg.Logger.Warn("web pushes sent without their messages", "error", err) })
		return nil
	}
	return tails
}
