package push

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestHealthCountsFailuresSinceTheLastSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Health
		refused := errors.New("status 403")
		for i, step := range []struct {
			account    string
			err        error
			failures   int
			widespread bool
		}{{"a", nil, 0, false}, {"b", refused, 1, false}, {"b", refused, 2, false}, {"a", refused, 3, true}, {"a", refused, 4, true}, {"b", nil, 0, false}, {"", refused, 1, true}} {
			h.Record("push.test", step.account, step.err)
			if got := h.Services(); len(got) != 1 || got[0].Failures != step.failures || got[0].Widespread != step.widespread {
				t.Errorf("step %d: got %+v", i, got)
			}
		}
		<-time.After(healthWindow)
		if got := h.Services(); len(got) != 0 {
			t.Errorf("old failures are reported: %+v", got)
		}
		for i := range 2 * maxServices {
			h.Record(strconv.Itoa(i), "a", refused)
		}
		if n := len(h.Services()); n != maxServices {
			t.Errorf("got %d services, want %d", n, maxServices)
		}
	})
}
