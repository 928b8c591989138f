package conversation

import (
	"cmp"
	"slices"
	"time"
)

// Version is the state that a conversation must have for a WriteBatch to be stored.
// Fence is the fencing token of the owner's claim; see package actor.
type Version struct {
	Epoch, Seq, Fence int64
}

// WriteBatch holds changes that were decided one after another. They are stored
// together, if the conversation is still at Base, or not at all.
type WriteBatch struct {
	Convo string
	Base  Version
	// Claim, if not "", is a session that claims the conversation with this batch, which raises the fence. Such a batch
	// was built without a claim, so it also requires that Rev has not changed from BaseRev: a late write of a former
	// owner can remove a member, and leave the Version as it is.
	Claim   string
	BaseRev int64
	// Epoch, Seq and MLS are the fields of [State] after the changes.
	Epoch, Seq int64
	MLS        bool
	// Creator is the new creator, "" if it does not change.
	Creator string
	// GroupInfo belongs to Epoch. It is empty unless the last commit of the batch came with one.
	GroupInfo []byte
	// Group is the new state of a protected group, or nil if it does not change.
	Group *StoredGroup
	// ReplacedBy is the successor, if the batch replaces the conversation.
	ReplacedBy     string
	IDs            []string // of all changes, with and without a row
	Rows           []Row
	Members        []MemberChange // at most one for each DID
	Superseded     []MemberChange // departures of members who joined again later in the batch
	Welcomes       []Welcome
	KeyPackages    []KeyPackageRef
	KeyPackageUses []KeyPackageUse // KeyPackages, counted by account
	Records        []IdempotencyRecord

	// Completes is set if the batch makes a direct conversation of this pair live.
	Completes Pair

	// Rev is the number of writes to the conversation, this one included. The store sets it
	// when it stores the batch.
	Rev int64

	// InvitationLimits are the limits that the store applies, or nil.
	InvitationLimits *InvitationLimits
	// Refusal is set by a store that refuses the batch, or that knows why it has failed.
	Refusal *Error

	At          time.Time // time of the newest change
	LastMessage time.Time // time of the newest application message that is not silent, if any
	HasSilent   bool      // one of the rows is silent

	creator    string // after the changes
	rows, size int    // see Size
}

// NewWriteBatch returns an empty batch for a conversation in state s, which is claimed
// with the given fence.
func NewWriteBatch(convo string, s State, fence int64) *WriteBatch {
	return &WriteBatch{
		Convo: convo,
		Base:  Version{Epoch: s.Epoch, Seq: s.Seq, Fence: fence},
		Epoch: s.Epoch, Seq: s.Seq, MLS: s.MLS, creator: s.Creator,
	}
}

// Add appends c. next is the state after c.
func (b *WriteBatch) Add(c Change, next State) {
	if next.Epoch != b.Epoch || len(c.GroupInfo) > 0 {
		b.GroupInfo = c.GroupInfo
	}
	if c.Group != nil {
		b.addGroup(*c.Group)
	}
	b.ReplacedBy = cmp.Or(b.ReplacedBy, c.ReplacedBy)
	b.Completes = cmp.Or(b.Completes, c.Completes)
	b.Epoch, b.Seq, b.MLS = next.Epoch, next.Seq, next.MLS
	if next.Creator != b.creator {
		b.Creator, b.creator = next.Creator, next.Creator
	}
	b.IDs = append(b.IDs, c.Result.ID)
	b.At = c.Result.At
	if c.Row != nil {
		b.Rows = append(b.Rows, *c.Row)
		switch {
		case c.Row.Silent:
			b.HasSilent = true
		case c.Row.Kind == KindApp:
			b.LastMessage = c.Row.At
		}
	}
	for _, m := range c.Members {
		b.addMember(m)
		b.markWelcomesPast(m.DID)
	}
	b.Welcomes = append(b.Welcomes, c.Welcomes...)
	b.KeyPackages = append(b.KeyPackages, c.KeyPackages...)
	b.KeyPackageUses = append(b.KeyPackageUses, c.KeyPackageUses...)
	b.InvitationLimits = cmp.Or(b.InvitationLimits, c.InvitationLimits)
	if c.Record != nil {
		b.Records = append(b.Records, *c.Record)
	}
	b.addSize(&c)
}

// addGroup keeps the commit of an earlier change if g only adds a proposal.
func (b *WriteBatch) addGroup(g StoredGroup) {
	b.size += len(g.Info) + len(g.Tree) + len(g.Proposals)
	if old := b.Group; old != nil && len(g.Info) == 0 {
		g.Epoch, g.Seq, g.Info, g.Tree, g.Admins = old.Epoch, old.Seq, old.Info, old.Tree, old.Admins
	}
	b.Group = &g
}

// addMember merges m with an earlier change of the same member, because one statement
// cannot write a row twice.
func (b *WriteBatch) addMember(m MemberChange) {
	i := slices.IndexFunc(b.Members, func(old MemberChange) bool { return old.DID == m.DID })
	switch {
	case i < 0:
		b.Members = append(b.Members, m)
	case m.Joined: // left and joined again
		b.Superseded = append(b.Superseded, b.Members[i])
		b.Members[i] = m
	default:
		old := &b.Members[i]
		old.Left, old.LeftSeq, old.Removed, old.At = true, m.LeftSeq, m.Removed, m.At
	}
}

// markWelcomesPast marks the earlier welcomes of a former or re-added member.
func (b *WriteBatch) markWelcomesPast(did string) {
	for i := range b.Welcomes {
		w := &b.Welcomes[i]
		w.Recipients = slices.Clone(w.Recipients) // the old slice also belongs to the change
		for j := range w.Recipients {
			if w.Recipients[j].DID == did {
				w.Recipients[j].Past = true
			}
		}
	}
}

// LastActive returns the time of the newest row that is not silent, or the zero time.
func (b *WriteBatch) LastActive() time.Time {
	for i := len(b.Rows) - 1; i >= 0; i-- {
		if !b.Rows[i].Silent {
			return b.Rows[i].At
		}
	}
	return time.Time{}
}

// EndsSilently reports whether the newest row is silent.
func (b *WriteBatch) EndsSilently() bool { return len(b.Rows) > 0 && b.Rows[len(b.Rows)-1].Silent }

// Empty reports whether the batch has no changes.
func (b *WriteBatch) Empty() bool { return len(b.IDs) == 0 }

// ChangesEpochOrMembers reports whether the batch changes the epoch or the members.
func (b *WriteBatch) ChangesEpochOrMembers() bool {
	return b.Epoch != b.Base.Epoch || len(b.Members) > 0
}

// Size returns the approximate number of rows and bytes that the batch writes. It is used to limit
// the size of transactions.
func (b *WriteBatch) Size() (rows, bytes int) { return b.rows, b.size }

// rowOverhead is the approximate size of a row without its payload, in bytes.
const rowOverhead = 256

func (b *WriteBatch) addSize(c *Change) {
	b.rows += len(c.Members) + len(c.KeyPackages)
	b.size += len(c.GroupInfo)
	if c.Row != nil {
		b.rows++
		b.size += len(c.Row.Ciphertext) + rowOverhead
	}
	if c.Record != nil {
		b.rows++
		b.size += len(c.Record.Response) + rowOverhead
	}
	for i := range c.Welcomes { // one row for the data, and one for each recipient
		rows := 1 + len(c.Welcomes[i].Recipients)
		b.rows += rows
		b.size += len(c.Welcomes[i].Data) + rows*rowOverhead
	}
}
