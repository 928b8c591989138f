package persistence

import (
	"bytes"
	"context"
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
}

// Deletion is a request to delete messages.
type Deletion struct {
	Convo, Caller string
	Seqs          []int64
	Admin         bool // the caller may delete the messages of others
}

// Check returns a refusal unless the caller may delete all rows.
func (d Deletion) Check(rows []Erasable) error {
	for _, r := range rows {
		switch {
		case r.Kind != conversation.KindApp || conversation.IsProposal(r.Prefix):
			return conversation.ErrNotDeletable
		case !d.Admin && conversation.Account(r.Sender) != conversation.Account(d.Caller):
			return conversation.ErrNotAuthor
		}
	}
	return nil
}

// TombstoneExpiry is the expires_at of a tombstone. The value is part of the database schema.
var TombstoneExpiry = time.Unix(0, 0).UTC()

// PrefixSize is the maximum length of [Erasable.Prefix].
const PrefixSize = 4096

// Erasable is a row of the log that is about to become a tombstone.
type Erasable struct {
	ID, Sender string
	Kind       conversation.Kind
	Seq        int64
	Prefix     []byte // the start of the ciphertext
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

// UnreadErasures counts the erased messages that each member has not read. Stores keep no read
// position. But unread messages are always the newest ones, so a message is unread if the member's
// count exceeds the number of later messages by others.
type UnreadErasures struct {
	// Counts is the result, by member. Members without such a message are missing.
	Counts map[string]int64

	erased        map[string]bool
	unread        []UnreadCount
	later         int64
	laterBySender map[string]int64
}

// NewUnreadErasures starts a count for the members who have unread messages.
func NewUnreadErasures(erased []Erasable, unread []UnreadCount) *UnreadErasures {
	u := &UnreadErasures{Counts: map[string]int64{}, erased: map[string]bool{}, unread: unread, laterBySender: map[string]int64{}}
	for _, e := range erased {
		u.erased[e.ID] = true
	}
	return u
}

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
