package workload

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// testLog is the log of a conversation that a test writes by hand.
type testLog struct {
	ledger    *convoLedger
	rows      []catbird.Message
	responses []func()
}

// request records a change by alice and returns its payload.
func (l *testLog) request(op Op, epoch int64, empty bool, a ack, err error) []byte {
	var payload []byte
	if !empty {
		payload = make([]byte, MinMessageBytes)
	}
	serial, before := l.ledger.begin(op, "alice", epoch, payload, false)
	l.responses = append(l.responses, func() { l.ledger.recordResponse(serial, before, a, err, false) })
	return payload
}

func (l *testLog) store(kind string, seq, epoch int64, payload []byte) *catbird.Message {
	l.rows = append(l.rows, catbird.Message{ConvoID: "c", ID: "id", Sender: "alice", MessageType: kind, Seq: seq, Epoch: epoch, Ciphertext: payload})
	return &l.rows[len(l.rows)-1]
}

var (
	errRefused = &catbird.Error{Name: conversation.NotMember, Status: http.StatusForbidden}
	errUnknown = &catbird.UncertainError{Err: errors.New("no response")}
)

// Every kind of damage to a log is detected.
func TestDamageIsDetected(t *testing.T) {
	const app = "app"
	for _, test := range []struct {
		name   string
		want   []FindingKind
		damage func(l *testLog)
	}{
		{"no damage", nil, func(l *testLog) {
			l.store(app, 1, 0, l.request(SendMessage, 0, false, ack{id: "id", seq: 1}, nil))
			l.store(commitRow, 2, 1, l.request(Commit, 0, false, ack{epoch: 1}, nil))
			l.store(app, 3, 1, l.request(SendMessage, 1, false, ack{}, errUnknown))
			l.request(SendMessage, 1, false, ack{}, errUnknown)
			l.request(SendMessage, 1, false, ack{}, errRefused)
			l.request(LeaveConvo, 1, true, ack{epoch: 2}, nil)
			l.store(commitRow, 4, 2, nil)
			l.request(LeaveConvo, 2, true, ack{}, errUnknown)
			l.store(commitRow, 5, 3, nil)
		}},
		{"an acknowledged message is lost", []FindingKind{Lost}, func(l *testLog) { l.request(SendMessage, 0, false, ack{seq: 1}, nil) }},
		{"an acknowledged commit is lost", []FindingKind{Lost}, func(l *testLog) { l.request(Commit, 0, false, ack{epoch: 1}, nil) }},
		{"an acknowledged commit without payload is lost", []FindingKind{Lost}, func(l *testLog) { l.request(LeaveConvo, 0, true, ack{epoch: 1}, nil) }},
		{"a message is stored twice", []FindingKind{Duplicated}, func(l *testLog) {
			m := l.request(SendMessage, 0, false, ack{seq: 1}, nil)
			l.store(app, 1, 0, m)
			l.store(app, 2, 0, m)
		}},
		{"a refused message is stored", []FindingKind{RefusedButStored}, func(l *testLog) {
			l.store(app, 1, 0, l.request(SendMessage, 0, false, ack{}, errRefused))
		}},
		{"a row that no client sent", []FindingKind{Foreign}, func(l *testLog) { l.store(app, 1, 0, []byte("a message of another origin")) }},
		{"a row of another run", []FindingKind{Foreign}, func(l *testLog) {
			other := &testLog{ledger: NewLedger().convo("c", "alice")}
			l.store(app, 1, 0, other.request(SendMessage, 0, false, ack{seq: 1}, nil))
		}},
		{"a commit without payload that no client sent", []FindingKind{Foreign}, func(l *testLog) { l.store(commitRow, 1, 1, nil) }},
		{"a row of another conversation", []FindingKind{Misplaced}, func(l *testLog) {
			other := &testLog{ledger: l.ledger.ledger.convo("d", "alice")}
			l.store(app, 1, 0, other.request(SendMessage, 0, false, ack{seq: 1}, nil))
		}},
		{"another seq than acknowledged", []FindingKind{Misplaced}, func(l *testLog) {
			l.store(app, 1, 0, l.request(SendMessage, 0, false, ack{seq: 2}, nil))
		}},
		{"another id than acknowledged", []FindingKind{Misplaced}, func(l *testLog) {
			l.store(app, 1, 0, l.request(SendMessage, 0, false, ack{seq: 1, id: "another"}, nil))
		}},
		{"another epoch than acknowledged", []FindingKind{WrongEpoch}, func(l *testLog) {
			l.store(commitRow, 1, 1, l.request(Commit, 0, false, ack{epoch: 2}, nil))
		}},
		{"another time than acknowledged", []FindingKind{Altered}, func(l *testLog) {
			l.store(app, 1, 0, l.request(SendMessage, 0, false, ack{seq: 1, at: time.Unix(1, 0)}, nil))
		}},
		{"another payload", []FindingKind{Altered}, func(l *testLog) {
			m := slices.Clone(l.request(SendMessage, 0, false, ack{seq: 1}, nil))
			m[0]++
			l.store(app, 1, 0, m)
		}},
		{"another sender", []FindingKind{Altered}, func(l *testLog) {
			l.store(app, 1, 0, l.request(SendMessage, 0, false, ack{seq: 1}, nil)).Sender = "bob"
		}},
		{"another sender of a commit without payload", []FindingKind{Altered}, func(l *testLog) {
			l.request(LeaveConvo, 0, true, ack{epoch: 1}, nil)
			l.store(commitRow, 1, 1, nil).Sender = "bob"
		}},
		{"a commit stored as a message", []FindingKind{Altered, WrongEpoch}, func(l *testLog) {
			l.store(app, 1, 0, l.request(Commit, 0, false, ack{epoch: 1}, nil))
		}},
		{"a gap", []FindingKind{Gap}, func(l *testLog) { l.store(app, 2, 0, l.request(SendMessage, 0, false, ack{seq: 2}, nil)) }},
		{"two commits of one epoch", []FindingKind{WrongEpoch}, func(l *testLog) {
			l.store(commitRow, 1, 1, l.request(Commit, 0, false, ack{}, errUnknown))
			l.store(commitRow, 2, 1, l.request(Commit, 0, false, ack{}, errUnknown))
		}},
		{"an epoch without a commit", []FindingKind{WrongEpoch}, func(l *testLog) {
			l.store(app, 1, 1, l.request(SendMessage, 1, false, ack{seq: 1, epoch: 1}, nil))
		}},
	} {
		// A row may be read before or after the response to its request.
		for _, early := range []bool{false, true} {
			t.Run(test.name+map[bool]string{true: ", read early"}[early], func(t *testing.T) {
				l := &testLog{ledger: NewLedger().convo("c", "alice")}
				test.damage(l)
				respond := func() {
					for _, f := range l.responses {
						f()
					}
				}
				if !early {
					respond()
				}
				for i := range l.rows {
					l.ledger.checkNext(&l.ledger.scan, &l.rows[i])
				}
				if early {
					respond()
				}
				l.ledger.finish()
				counts, _ := l.ledger.ledger.findings.all()
				if got := slices.Sorted(maps.Keys(counts)); !slices.Equal(got, test.want) {
					t.Errorf("found %v, want %v", got, test.want)
				}
			})
		}
	}
}
