package verdict

import (
	"testing"
	"time"
)

func TestPausesAreProbedOftenOnlyAfterADelay(t *testing.T) {
	var p pauseMeter
	now := time.Now()
	for _, step := range []struct{ after, late, want time.Duration }{
		{0, time.Millisecond, calmProbe},
		{calmProbe, pauseProbe, pauseProbe},
		{pauseWindow, 0, pauseProbe},
		{pauseProbe, 0, calmProbe},
	} {
		now = now.Add(step.after)
		if got := p.observe(now, step.late); got != step.want {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}
