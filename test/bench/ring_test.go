package main

import "testing"

// This is a small version of the ring benchmark, which measures 1,000 nodes.
func TestRingIsBalanced(t *testing.T) {
	t.Parallel()
	r, err := measureRing(30, 300_000)
	if err != nil {
		t.Fatal(err)
	}
	if r.MaxLoad > 1.25 || r.Moved > 1.5 || r.WorstMoved < r.Moved || r.MaxLoad < 1 || r.Moved < 0.5 {
		t.Errorf("got %+v, want MaxLoad in [1, 1.25], Moved in [0.5, 1.5] and WorstMoved >= Moved", r)
	}
}
