package server

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/persistence"
	"catbird/router/admin"
)

// fakeIntegrity is a store whose integrity check returns result and err.
type fakeIntegrity struct {
	admin.Store
	result persistence.Integrity
	err    error
}

func (f *fakeIntegrity) Integrity(context.Context, time.Time) (persistence.Integrity, error) {
	return f.result, f.err
}

// The result of an integrity check stays in the metrics until the next check succeeds.
func TestIntegrityMetrics(t *testing.T) {
	db := &fakeIntegrity{}
	db.result.DuplicateEpochs.Count, db.result.MissingEpochs.Count = 1, 2
	db.result.SequenceGaps.Count, db.result.EpochMismatches.Count = 3, 4
	s, err := newIntegrityMetrics(db, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	values := func() (all [5]float64) {
		for i, kind := range []string{"duplicate_epochs", "missing_epochs", "sequence_gaps", "epoch_mismatches"} {
			all[i] = testutil.ToFloat64(s.findings.WithLabelValues(kind))
		}
		all[4] = min(1, testutil.ToFloat64(s.checked))
		return all
	}
	for _, check := range []struct {
		name string
		err  error
		want [5]float64
	}{
		{"a failed check", errors.New("no database"), [5]float64{}},
		{"a check that finds violations", nil, [5]float64{1, 2, 3, 4, 1}},
		{"another failed check", errors.New("no database"), [5]float64{1, 2, 3, 4, 1}},
	} {
		db.err = check.err
		if _, err := s.Integrity(t.Context(), time.Time{}); !errors.Is(err, check.err) {
			t.Errorf("%s: %v", check.name, err)
		}
		if got := values(); got != check.want {
			t.Errorf("after %s the metrics are %v, want %v", check.name, got, check.want)
		}
	}
	db.result, db.err = persistence.Integrity{}, nil
	if _, err := s.Integrity(t.Context(), time.Time{}); err != nil || values() != [5]float64{4: 1} {
		t.Errorf("after a check without findings the metrics are %v: %v", values(), err)
	}
}
