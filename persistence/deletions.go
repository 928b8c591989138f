package persistence

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"catbird/conversation"
)

// Deletions removes the content of application messages.
//
// The row of a deleted or disappeared message stays in the log as a tombstone until the end of the
// normal retention. It keeps its id, so a retry of the message finds it. Its expires_at becomes the
// start of 1970, which hides it from every reader that does not know tombstones. A tombstone is
// silent, so it does not count as unread.
type Deletions interface {
	// DeleteMessages turns messages into tombstones, all or none. It ignores seqs that have no
	// readable row. The caller must be an active member. It changes neither the epoch nor the seq,
	// so it needs no claim.
	DeleteMessages(ctx context.Context, d Deletion) error
	// LatestMessages returns, for each conversation, the newest message up to seqs[i] that is neither
	// silent, deleted nor expired. If that is not seqs[i] itself, the newest such message by another
	// sender follows it. It examines at most [RecentMessagesDepth] rows of each.
	LatestMessages(ctx context.Context, convos []string, seqs []int64) ([][]RecentMessage, error)
	// TakeRetractions forgets the retractions of a conversation whose last deletion is at least age old. It returns
	// their members.
	TakeRetractions(ctx context.Context, convo string, age time.Duration) (dids []string, err error)
}

// RetractAfterLeaving is how long a former member still gets retractions. Each one briefly shows a notification, which
// must not go on forever.
const RetractAfterLeaving = 24 * time.Hour

// Deletion is a request to delete messages.
type Deletion struct {
	Convo, Caller string
	Seqs          []int64
	// Sent takes the place of Seqs if it has a Sender. It selects that member's application messages that were stored
	// before the time Before.
	Sent   SentRange
	Before time.Time
	Admin  bool // the caller may delete the messages of others
	// Retract records a retraction for the members whose notification may show one of the messages. That includes those
	// who have read it, because they may have done so on another device. It leaves out silent messages, a member's own,
	// those from before the membership, and invitees. It also leaves out the messages since a member's mute, unless the
	// member has [MutedExceptMentions] and is in Mentioned. A former member counts for [RetractAfterLeaving], unless it
	// has blocked Caller.
	Retract   bool
	Mentioned []string
	// Edited keeps the messages, so that only the retraction is recorded.
	Edited bool
}

// Check takes the selected rows, and returns those to delete, or a refusal unless the caller may delete them all.
func (d Deletion) Check(rows []Erasable) ([]Erasable, error) {
	if d.Sent.Sender != "" {
		rows = WithoutProposals(rows)
	}
	for _, r := range rows {
		switch {
		case r.Kind != conversation.KindApp || conversation.IsProposal(r.Prefix):
			return nil, conversation.ErrNotDeletable
		case !d.Admin && conversation.Account(r.Sender) != conversation.Account(d.Caller):
			return nil, conversation.ErrNotAuthor
		}
	}
	return rows, nil
}

// TombstoneExpiry is the expires_at of a tombstone. The value is part of the database schema.
var TombstoneExpiry = time.Unix(0, 0).UTC()

// PrefixSize is the maximum length of [Erasable.Prefix].
const PrefixSize = 4096

// Erasable is a row of the log that is about to become a tombstone.
type Erasable struct {
	ID, Convo, Sender string
	Kind              conversation.Kind
	Seq               int64
	Silent            bool
	Prefix            []byte // the start of the ciphertext
}

// ReportTag returns the message's report tag, or nil. It calls whole for the ciphertext if the
// prefix is too short.
func (e Erasable) ReportTag(whole func() ([]byte, error)) ([]byte, error) {
	tag, complete := conversation.ReportTag(e.Prefix)
	if complete || len(e.Prefix) < PrefixSize {
		return tag, nil
	}
	ciphertext, err := whole()
	tag, _ = conversation.ReportTag(ciphertext)
	return bytes.Clone(tag), err
}

// Reader is a member who has unread messages.
type Reader struct {
	UnreadCount
	// Position is the seq up to which the member has read. It is nil if the member's count was last
	// changed by an earlier release, or with the legacy server.
	Position *int64
}

// UnreadErasures counts the erased messages of one conversation that each member has not read. For a
// member without a position, it needs the log: unread messages are always the newest ones, so a message
// is unread if the member's count exceeds the number of later messages by others.
type UnreadErasures struct {
	// Counts is the result, by member. Members without such a message are missing.
	Counts map[string]int64

	erased        map[string]bool
	seqs          []int64 // of erased, sorted
	unread        []UnreadCount
	later         int64
	laterBySender map[string]int64
}

// NewUnreadErasures counts for the readers who have a position.
func NewUnreadErasures(erased []Erasable, readers []Reader) *UnreadErasures {
	u := &UnreadErasures{Counts: map[string]int64{}, erased: map[string]bool{}, laterBySender: map[string]int64{}}
	bySender := map[string][]int64{}
	for _, e := range slices.SortedFunc(slices.Values(erased), func(a, b Erasable) int { return cmp.Compare(a.Seq, b.Seq) }) {
		if !e.Silent && !u.erased[e.ID] {
			u.erased[e.ID], u.seqs, bySender[e.Sender] = true, append(u.seqs, e.Seq), append(bySender[e.Sender], e.Seq)
		}
	}
	for _, r := range readers {
		if r.Position == nil {
			u.unread = append(u.unread, r.UnreadCount)
		} else if n := countAfter(u.seqs, *r.Position) - countAfter(bySender[r.DID], *r.Position); n > 0 {
			u.Counts[r.DID] = n
		}
	}
	return u
}

func countAfter(sorted []int64, seq int64) int64 {
	i, _ := slices.BinarySearch(sorted, seq+1)
	return int64(len(sorted) - i)
}

// NeedsLog reports whether Counts is complete only after the calls of Visit.
func (u *UnreadErasures) NeedsLog() bool { return len(u.unread) > 0 && len(u.seqs) > 0 }

// Oldest returns the seq of the oldest erased message. NeedsLog must be true.
func (u *UnreadErasures) Oldest() int64 { return u.seqs[0] }

// Visit must be called for each message that is not silent, from the newest one back to the oldest
// erased one.
func (u *UnreadErasures) Visit(id, sender string) {
	if u.erased[id] {
		for _, m := range u.unread {
			if m.DID != sender && m.Count > u.later-u.laterBySender[m.DID] {
				u.Counts[m.DID]++
			}
		}
	}
	u.later++
	u.laterBySender[sender]++
}
