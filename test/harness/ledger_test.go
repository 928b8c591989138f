package harness

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	catbird "catbird/clients/go"
)

// failureCounter counts failures instead of failing the test.
type failureCounter struct {
	testing.TB
	failures int
}

func (c *failureCounter) Errorf(string, ...any) { c.failures++ }

func TestVerifyFailsAfterUnexpectedErrors(t *testing.T) {
	c := Client(t, nil, Start(t, SQLite(t)).URL)
	g := NewGroup(t, c, 2)
	for _, test := range []struct {
		status   int
		body     string
		failures int
	}{
		{http.StatusForbidden, `{"error":"NotMember"}`, 0},
		{http.StatusInternalServerError, `{"error":"InternalServerError"}`, 1},
		{http.StatusBadRequest, "not an error of the API", 1},
	} {
		faulty := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(test.status)
			fmt.Fprint(w, test.body)
		}))
		defer faulty.Close()
		api := Client(t, func(cfg *catbird.Config) { cfg.ServiceTokens = true }, faulty.URL)
		ledger := NewLedger()
		if _, err := ledger.SendMessage(t.Context(), api, g, g.Members[0], 0); err == nil {
			t.Fatalf("status %d: got no error", test.status)
		}
		counter := &failureCounter{TB: t}
		if ledger.Verify(counter, c); counter.failures != test.failures {
			t.Errorf("status %d: got %d failures, want %d", test.status, counter.failures, test.failures)
		}
	}
}
