package workload

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/maphash"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
)

// Ledger records every change that clients request, together with its outcome, and
// checks that the logs of the conversations agree with it ([Ledger.Verify]). It is
// safe for concurrent use.
//
// It uses one byte per change, plus about 200 bytes for each change whose row has not been read
// back yet.
type Ledger struct {
	run      [8]byte // distinguishes the payloads of this ledger from all others
	seed     maphash.Seed
	findings *findings

	unreadTimeout time.Duration // defaultUnreadTimeout, or less in tests

	acknowledged atomic.Int64 // changes
	verified     atomic.Int64 // conversations, by the current Verify

	mu     sync.Mutex
	convos map[string]*convoLedger
	errors errorCounts // of changes
}

// NewLedger returns an empty ledger.
func NewLedger() *Ledger {
	l := &Ledger{seed: maphash.MakeSeed(), findings: newFindings(), convos: map[string]*convoLedger{}, errors: errorCounts{}, unreadTimeout: defaultUnreadTimeout}
	_, _ = rand.Read(l.run[:]) // never fails
	return l
}

// Acknowledged returns the number of acknowledged changes.
func (l *Ledger) Acknowledged() int64 { return l.acknowledged.Load() }

// Errors returns the errors of failed changes, the most frequent first.
func (l *Ledger) Errors() []ErrorCount {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.errors.list()
}

func (l *Ledger) count(op Op, err error) {
	if err == nil {
		l.acknowledged.Add(1)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.errors.add(string(op), err)
}

// runID identifies the run in conversation ids, idempotency keys and reports.
func (l *Ledger) runID() string { return hex.EncodeToString(l.run[:]) }

// convo returns the ledger of one conversation, and creates it if needed. reader is a member who
// can read the whole log; verification reads as this member.
func (l *Ledger) convo(id, reader string) *convoLedger {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.convos[id]
	if c == nil {
		c = &convoLedger{
			ledger: l, id: id, reader: reader, index: uint32(len(l.convos)), open: map[uint32]*entry{},
			epochStarts: map[int64]int64{}, emptyAcks: map[int64]uint32{}, emptyRows: map[int64]catbird.Message{},
		}
		l.convos[id] = c
	}
	return c
}

// outcome is what is known about a change.
type outcome uint8

const (
	pending      outcome = iota // requested, no response yet
	acknowledged                // must be in the log
	refused                     // must not be in the log
	unknown                     // may be in the log
	stored                      // found in the log; must not appear again
)

// ack is the acknowledgment of a change, or its row in the log. Zero fields are not
// known.
type ack struct {
	id    string
	seq   int64
	epoch int64
	at    time.Time // messages only
}

// entry is a change whose response or whose row is still missing.
type entry struct {
	op    Op
	by    string // DID of the client
	epoch int64  // the epoch that the client built on
	sum   uint64 // hash of the payload
	ack   *ack   // nil: not acknowledged
	row   *ack   // nil: not read back
}

// position is how far a conversation is known to have advanced. No later request may return
// an earlier position.
type position struct{ seq, epoch int64 }

// convoLedger is the part of a [Ledger] for one conversation.
type convoLedger struct {
	ledger *Ledger
	id     string
	reader string // a member who can read the whole log
	silent string // an initial member who never reads, so that the unread count is known; "": none
	index  uint32

	mu          sync.Mutex
	outcomes    []outcome // by serial number of the change
	open        map[uint32]*entry
	latest      position        // the latest that any response returned
	epochStarts map[int64]int64 // the seq of each commit, unless a message has overtaken it
	// unverified counts acknowledged changes that have not been read back yet. resolved counts
	// changes with an unknown outcome that were found in the log.
	unverified int
	resolved   int64
	// exact maps the hash of each payload without an identity to its serial number.
	exact map[uint64]uint32
	// Commits without a payload hold no identity. Their acknowledgments (serial
	// numbers) and rows are matched by epoch.
	emptyAcks    map[int64]uint32
	emptyRows    map[int64]catbird.Message
	emptyUnknown int // requests of unknown outcome
	marks        readMarks

	reading sync.Mutex // held while the log is read
	scan    scan       // what was read so far
}

// epochStart returns the seq of the commit that has started an epoch, or 0 if that is unknown.
func (c *convoLedger) epochStart(epoch int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.epochStarts[epoch]
}

// tracksUnread reports whether the ledger checks the unread count of a member, who must therefore
// not call getMessages.
func (c *convoLedger) tracksUnread(did string) bool { return did == c.silent || did == c.marks.did }

// identityBytes is the length of the identity at the end of each payload: the run, the
// conversation and the serial number of the change. In an MLS message these bytes
// are part of the AEAD tag, which the service cannot read.
const identityBytes = 16

// begin records that the account by is about to request a change and returns its serial number and
// the position of the conversation before the request. It writes the identity of the change to the
// end of payload, unless exact is set.
func (c *convoLedger) begin(op Op, by string, epoch int64, payload []byte, exact bool) (serial uint32, before position) {
	c.mu.Lock()
	defer c.mu.Unlock()
	serial = uint32(len(c.outcomes))
	c.outcomes = append(c.outcomes, pending)
	if len(payload) > 0 && !exact {
		tail := payload[len(payload)-identityBytes:]
		copy(tail, c.ledger.run[:])
		binary.BigEndian.PutUint32(tail[8:], c.index)
		binary.BigEndian.PutUint32(tail[12:], serial)
	}
	e := &entry{op: op, by: by, epoch: epoch, sum: c.ledger.sum(payload)}
	if exact {
		if c.exact == nil {
			c.exact = map[uint64]uint32{}
		}
		c.exact[e.sum] = serial
	}
	c.open[serial] = e
	return serial, c.latest
}

// key returns the idempotency key of a change, which all attempts share.
func (c *convoLedger) key(serial uint32) string {
	b := make([]byte, 0, 40)
	b = hex.AppendEncode(b, c.ledger.run[:])
	b = strconv.AppendUint(append(b, '-'), uint64(c.index), 10)
	b = strconv.AppendUint(append(b, '-'), uint64(serial), 10)
	return string(b)
}

// recordResponse records the response to a change: a or err. rowless means that the change
// leaves no row in the log.
func (c *convoLedger) recordResponse(serial uint32, before position, a ack, err error, rowless bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.open[serial]
	c.ledger.count(e.op, err)
	if current, ok := currentEpoch(err); ok {
		c.advance(e.op, before, position{epoch: current, seq: before.seq})
		if e.op == SendMessage && current == e.epoch {
			c.report(WrongEpoch, "a message for the current epoch %d was refused with EpochMismatch", current)
		}
	}
	switch {
	case err == nil:
		c.acknowledge(serial, e, before, a, rowless)
	case catbird.OutcomeUnknown(err) && e.row != nil:
		c.resolved++
		delete(c.open, serial)
	case catbird.OutcomeUnknown(err):
		c.outcomes[serial] = unknown
		if e.sum == 0 && !rowless {
			c.emptyUnknown++
		}
	case e.row != nil:
		c.report(RefusedButStored, "%s was refused (%s) but is stored at seq %d", e.op, ErrorNameOf(err).Name, e.row.seq)
		c.outcomes[serial] = stored
		delete(c.open, serial)
	default:
		c.outcomes[serial] = refused
		delete(c.open, serial)
	}
}

func (c *convoLedger) acknowledge(serial uint32, e *entry, before position, a ack, rowless bool) {
	c.checkAck(e, before, a, rowless)
	if e.op != SendMessage && !rowless {
		c.epochStarts[a.epoch] = max(before.seq, c.epochStarts[a.epoch-1]) + 1
	}
	c.latest = position{seq: max(c.latest.seq, a.seq), epoch: max(c.latest.epoch, a.epoch)}
	if e.sum == 0 && !rowless {
		if m, found := c.emptyRows[a.epoch]; found {
			c.checkEmpty(e, &m)
			delete(c.emptyRows, a.epoch)
		} else {
			c.emptyAcks[a.epoch] = serial
		}
	}
	switch {
	case rowless:
		c.outcomes[serial] = stored
		delete(c.open, serial)
	case e.row != nil:
		c.compare(serial, a, *e.row)
		delete(c.open, serial)
	default:
		c.outcomes[serial] = acknowledged
		e.ack = &a
		c.unverified++
	}
}

// checkAck checks an acknowledgment against what was known before the request.
func (c *convoLedger) checkAck(e *entry, before position, a ack, rowless bool) {
	if a.epoch < before.epoch || (!rowless && e.op != SendMessage && a.epoch == before.epoch) {
		c.report(StaleResponse, "%s was acknowledged with epoch %d after epoch %d had been returned", e.op, a.epoch, before.epoch)
	}
	if e.op != SendMessage {
		return
	}
	if a.epoch != e.epoch {
		c.report(WrongEpoch, "a message for epoch %d was acknowledged with epoch %d", e.epoch, a.epoch)
	}
	if a.seq <= before.seq {
		c.report(StaleResponse, "a message was acknowledged with seq %d after seq %d had been returned", a.seq, before.seq)
	}
}

// position returns how far the conversation is known to have advanced.
func (c *convoLedger) position() position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

// checkRead records the position that a read returned and reports it if it is older
// than before, the position known when the read began.
func (c *convoLedger) checkRead(op Op, before, now position) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(op, before, now)
}

func (c *convoLedger) advance(op Op, before, now position) {
	if now.epoch < before.epoch {
		c.report(StaleResponse, "%s returned epoch %d after epoch %d had been returned", op, now.epoch, before.epoch)
	}
	if now.seq < before.seq {
		c.report(StaleResponse, "%s returned seq %d after seq %d had been returned", op, now.seq, before.seq)
	}
	c.latest = position{seq: max(c.latest.seq, now.seq), epoch: max(c.latest.epoch, now.epoch)}
}

// backlog returns the number of acknowledged changes that were not read back yet.
func (c *convoLedger) backlog() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unverified
}

// checkRow matches a row of the log with the change that it holds.
func (c *convoLedger) checkRow(m *catbird.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	row := rowAck(m)
	var serial uint32
	var known bool
	if len(m.Ciphertext) == 0 && m.MessageType == commitRow {
		if serial, known = c.emptyAcks[m.Epoch]; !known {
			c.emptyRows[m.Epoch] = *m
			return
		}
		delete(c.emptyAcks, m.Epoch)
	} else if serial, known = c.identify(m); !known {
		return
	}
	e := c.open[serial]
	if e != nil && (m.Sender != e.by || (m.MessageType == commitRow) != (e.op != SendMessage) || c.ledger.sum(m.Ciphertext) != e.sum) {
		c.report(Altered, "the row at seq %d (%q by %q) is not what was sent as change %d (%s by %s)",
			m.Seq, m.MessageType, m.Sender, serial, e.op, e.by)
	}
	switch c.outcomes[serial] {
	case stored:
		c.report(Duplicated, "change %d is stored again at seq %d", serial, m.Seq)
	case refused:
		c.report(RefusedButStored, "change %d was refused but is stored at seq %d", serial, m.Seq)
	case acknowledged:
		c.compare(serial, *e.ack, row)
		c.unverified--
		delete(c.open, serial)
	case unknown:
		c.resolved++
		delete(c.open, serial)
	case pending:
		e.row = &row
	}
	c.outcomes[serial] = stored
}

// identify returns the change that the payload of m belongs to, and reports a row that
// belongs to none.
func (c *convoLedger) identify(m *catbird.Message) (serial uint32, known bool) {
	index := c.index
	if n := len(m.Ciphertext) - identityBytes; n >= 0 && bytes.Equal(m.Ciphertext[n:n+8], c.ledger.run[:]) {
		index = binary.BigEndian.Uint32(m.Ciphertext[n+8:])
		serial = binary.BigEndian.Uint32(m.Ciphertext[n+12:])
		known = int(serial) < len(c.outcomes)
	} else {
		serial, known = c.exact[c.ledger.sum(m.Ciphertext)]
	}
	switch {
	case m.ConvoID != c.id || index != c.index:
		c.report(Misplaced, "the row at seq %d belongs to another conversation", m.Seq)
		return 0, false
	case !known:
		c.report(Foreign, "no client sent the row at seq %d", m.Seq)
	}
	return serial, known
}

func (l *Ledger) sum(payload []byte) uint64 {
	if len(payload) == 0 {
		return 0
	}
	return maphash.Bytes(l.seed, payload)
}

func rowAck(m *catbird.Message) ack {
	return ack{id: m.ID, seq: m.Seq, epoch: m.Epoch, at: m.CreatedAt}
}

func (c *convoLedger) compare(serial uint32, a, row ack) {
	c.outcomes[serial] = stored
	if a.epoch != row.epoch {
		c.report(WrongEpoch, "change %d was acknowledged with epoch %d but is stored with epoch %d, at seq %d", serial, a.epoch, row.epoch, row.seq)
	}
	if a.seq != 0 && a.seq != row.seq {
		c.report(Misplaced, "change %d was acknowledged with seq %d but is stored at seq %d", serial, a.seq, row.seq)
	}
	if a.id != "" && a.id != row.id {
		c.report(Misplaced, "change %d was acknowledged with id %q but is stored with id %q", serial, a.id, row.id)
	}
	if !a.at.IsZero() && !a.at.Equal(row.at) {
		c.report(Altered, "change %d was acknowledged with time %v but is stored with time %v", serial, a.at, row.at)
	}
}

// checkEmpty matches the row of a commit without a payload with its request.
func (c *convoLedger) checkEmpty(e *entry, m *catbird.Message) {
	row := rowAck(m)
	e.row = &row
	if m.Sender != e.by {
		c.report(Altered, "the commit at seq %d is by %q, but %q requested it", m.Seq, m.Sender, e.by)
	}
}

// finish reports missing changes after the whole log has been read. It returns how many changes of
// unknown outcome are in the log, and how many are not.
func (c *convoLedger) finish() (found, missing int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for serial, e := range c.open {
		switch c.outcomes[serial] {
		case acknowledged:
			c.report(Lost, "%s, change %d, was acknowledged with %s but is not in the log", e.op, serial, e.ack)
		case unknown:
			missing++
		}
	}
	if n := len(c.emptyRows) - c.emptyUnknown; n > 0 {
		c.report(Foreign, "the log has %d commits without a payload that no client requested", n)
	}
	return c.resolved, missing
}

func (c *convoLedger) report(k FindingKind, format string, args ...any) {
	c.ledger.findings.add(k, c.id, fmt.Sprintf(format, args...))
}

// String returns the position that was acknowledged.
func (a ack) String() string {
	if a.seq == 0 {
		return fmt.Sprintf("epoch %d", a.epoch)
	}
	return fmt.Sprintf("epoch %d and seq %d", a.epoch, a.seq)
}
