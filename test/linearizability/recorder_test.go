package linearizability_test

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/test/linearizability"
)

func TestRecorderRecordsHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var disk bytes.Buffer
		r := linearizability.NewRecorder(linearizability.RecorderConfig{Out: &disk})
		r.Start(linearizability.Convo{ID: "c", Creator: alice, Members: []string{alice}})
		<-time.After(time.Second)
		never := r.Invoke(commit(during(0, 0), "k", 7))
		done := r.Invoke(linearizability.Op{Convo: "c", Caller: alice, Kind: linearizability.GetEpoch, Node: "n"})
		<-time.After(time.Second)
		done.Return(linearizability.Output{Outcome: linearizability.Succeeded, Epoch: 3})
		done.Return(linearizability.Lost()) // too late
		r.Serving(linearizability.OwnershipInterval{Convo: "c", Node: "n", Fence: 1, From: 1, To: r.Now()})
		if h := r.History(); len(h.Ops) != 1 {
			t.Errorf("got %d operations while one is pending, want 1", len(h.Ops))
		}
		<-time.After(time.Second)
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		never.Return(linearizability.Output{Outcome: linearizability.Succeeded})
		h := r.History()
		if len(h.Convos) != 1 || len(h.Ops) != 2 || len(h.Ownership) != 1 || h.Ownership[0].To != 2*time.Second {
			t.Fatalf("recorded %+v", h)
		}
		if op := h.Ops[0]; op.ID != 2 || op.Call != time.Second || op.Return != 2*time.Second || op.Output.Epoch != 3 {
			t.Errorf("recorded %+v", op)
		}
		if op := h.Ops[1]; op.ID != 1 || op.Return != 3*time.Second || op.Output.Outcome != linearizability.Unknown || op.Output.Epoch != 0 {
			t.Errorf("recorded %+v", op)
		}
		read, err := linearizability.Read(&disk)
		if err != nil || !reflect.DeepEqual(read, h) {
			t.Errorf("the file has %+v, %v; want %+v", read, err, h)
		}
	})
}

// Each operation of concurrent clients is recorded once, with correct times.
func TestRecorderIsSafeForConcurrentUse(t *testing.T) {
	var disk bytes.Buffer
	r := linearizability.NewRecorder(linearizability.RecorderConfig{Out: &disk})
	var wg sync.WaitGroup
	for c := range 8 {
		wg.Go(func() {
			for range 50 {
				before := r.Now()
				p := r.Invoke(linearizability.Op{Client: c, Kind: linearizability.GetEpoch})
				invoked := r.Now()
				p.Return(linearizability.Output{Outcome: linearizability.Succeeded, Epoch: int64(before), Seq: int64(invoked)})
				_ = r.History()
			}
		})
	}
	wg.Wait()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	h, err := linearizability.Read(&disk)
	if err != nil || len(h.Ops) != 400 {
		t.Fatalf("read %d operations, %v; want 400", len(h.Ops), err)
	}
	ids := map[int64]bool{}
	for _, op := range h.Ops {
		ids[op.ID] = true
		if op.Call < time.Duration(op.Output.Epoch) || op.Call > time.Duration(op.Output.Seq) || op.Return < time.Duration(op.Output.Seq) {
			t.Errorf("called at %d, returned at %d, between %d and %d", op.Call, op.Return, op.Output.Epoch, op.Output.Seq)
		}
	}
	if len(ids) != 400 {
		t.Errorf("got %d distinct ids, want 400", len(ids))
	}
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("no space left") }

func TestWriteErrors(t *testing.T) {
	r := linearizability.NewRecorder(linearizability.RecorderConfig{Out: failingWriter{}})
	r.Start(linearizability.Convo{ID: "c"})
	if err := r.Close(); err == nil || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("Close = %v, want the write error", err)
	}
	if len(r.History().Convos) != 1 {
		t.Error("the history in memory is incomplete")
	}
	if err := linearizability.Write(failingWriter{}, r.History()); err == nil {
		t.Error("no error for a failed write")
	}
}

func TestJSONLinesRoundTrip(t *testing.T) {
	h := historyOf(correctHistories["pages"]...)
	h.Ownership = []linearizability.OwnershipInterval{{Convo: "c", Node: "n", Session: "s", Fence: 4, From: 1, To: 2}}
	var b bytes.Buffer
	if err := linearizability.Write(&b, h); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	if got, err := linearizability.Read(&b); err != nil || !reflect.DeepEqual(got, h) {
		t.Errorf("read %+v, %v; want %+v", got, err, h)
	}
	for _, bad := range []string{"{", "{}", "null"} {
		if _, err := linearizability.Read(strings.NewReader(text + bad)); err == nil || !strings.HasPrefix(err.Error(), "line 10: ") {
			t.Errorf("%q: got error %v, want one for line 10", bad, err)
		}
	}
}

func TestRefusalOutcome(t *testing.T) {
	for code, want := range map[conversation.Code]linearizability.Outcome{
		conversation.NotMember: linearizability.Refused, conversation.EpochMismatch: linearizability.Refused, conversation.IdempotencyConflict: linearizability.Refused,
		conversation.Unavailable: linearizability.Failed, conversation.MailboxFull: linearizability.Failed, conversation.InternalServerError: linearizability.Failed,
		conversation.OutcomeUnknown: linearizability.Unknown, "": linearizability.Unknown,
	} {
		if got := linearizability.Refusal(code, 3); got.Outcome != want || got.Code != code {
			t.Errorf("%s: %+v, want %s", code, got, want)
		}
	}
}
