package workload

import (
	"testing"
	"testing/synctest"
	"time"

	catbird "catbird/clients/go"
)

// New rows are read back during the load, so that the ledger stays small.
func TestAuditKeepsTheLedgerSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer()
		cfg := f.config()
		cfg.Rate, cfg.Duration = 1000, 3*time.Second
		e, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		e.backlog = 500
		maxBacklog := 0
		e.cfg.Progress = func(Progress) { maxBacklog = max(maxBacklog, e.convos[0].ledger.backlog()) }
		r, err := e.Run(t.Context())
		if err != nil || !r.OK() || r.Verification.Messages != 3000 {
			t.Fatalf("Run = %+v, %v; want 3000 verified messages", r, err)
		}
		if maxBacklog == 0 || maxBacklog > 2000 {
			t.Errorf("largest backlog = %d, want 1 to 2000", maxBacklog)
		}
	})
}

// Rows must not change after they were read.
func TestRewrittenRows(t *testing.T) {
	for _, test := range []struct {
		name   string
		want   FindingKind
		change func(*catbird.Messages)
	}{
		{"nothing", "", func(*catbird.Messages) {}},
		{"bytes", Rewritten, func(p *catbird.Messages) {
			for i := range p.Messages {
				p.Messages[i].Ciphertext = append(catbird.Bytes{1}, p.Messages[i].Ciphertext[1:]...)
			}
		}},
		{"gone", Rewritten, func(p *catbird.Messages) { p.Messages, p.LastSeq = nil, 0 }},
		{"one gone", Rewritten, func(p *catbird.Messages) {
			if len(p.Messages) > 2 {
				p.Messages = p.Messages[1:]
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newFakeServer()
			e, err := New(f.config())
			if err != nil {
				t.Fatal(err)
			}
			if err := e.Prepare(t.Context()); err != nil {
				t.Fatal(err)
			}
			e.recorder.begin(time.Now())
			send := func() {
				for n := range int64(150) {
					e.operate(t.Context(), n, time.Now())
				}
			}
			send()
			if err := e.convos[0].ledger.catchUp(t.Context(), e.client); err != nil || e.ledger.findings.total() != 0 {
				t.Fatalf("catchUp = %v with findings %+v, want neither", err, e.ledger.findings.list)
			}
			send()
			f.after = test.change
			v := e.ledger.Verify(t.Context(), e.client)
			if (test.want == "") != v.OK() || (test.want != "" && v.Counts[test.want] == 0) {
				t.Errorf("Verify = %+v, want violation %q", v, test.want)
			}
		})
	}
}
