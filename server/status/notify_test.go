package status

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"catbird/router/admin"
	"catbird/server/config"
)

// newNotifier returns a Notifier whose requests arrive in the channel, unless respond returns an error status.
func newNotifier(t *testing.T, respond func(*http.Request) int) (*Notifier, chan string) {
	received := make(chan string, 16)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := respond(r)
		if body, _ := io.ReadAll(r.Body); status == http.StatusOK {
			received <- r.Method + " " + string(body)
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	}))
	t.Cleanup(service.Close)
	target := config.Secret(service.URL + "/hunter2")
	return &Notifier{
		Alerts: config.Alerts{URL: target, Heartbeat: target}, Name: "chat.test",
		StateFile: filepath.Join(t.TempDir(), "new", "sent.json"), Timeout: time.Minute, Pause: time.Millisecond,
	}, received
}

func drain(received chan string) string {
	var all []string
	for len(received) > 0 {
		all = append(all, strings.ReplaceAll(strings.Replace(<-received, "Catbird at chat.test\n\n", "", 1), "\n\n", " | "))
	}
	return strings.TrimSpace(strings.Join(all, ", "))
}

func TestEachProblemAndItsEndAreSentOnce(t *testing.T) {
	var status atomic.Int64
	n, received := newNotifier(t, func(*http.Request) int { return int(status.Load()) })
	up, down, renewed := ok("server", "Up."), problem("server", "Down.").advise("Start it."), ok("certificate", "Valid.")
	reports := func(newest int64) []Finding {
		return []Finding{{Check: "reports", State: Problem, Text: "Reports.", latest: time.Unix(newest, 0)}}
	}
	health := func(problems string) []Finding { return checkHealth(admin.Checks{Problems: problems}) }
	for i, step := range []struct {
		found  []Finding
		status int
		want   string
	}{
		{[]Finding{up, renewed, note("access", "Public.")}, 200, "GET"},
		{[]Finding{up, problem("certificate", "13 days.")}, 200, "POST Problem: 13 days."},
		{[]Finding{up, problem("certificate", "12 days.")}, 200, ""},
		{[]Finding{down}, 503, ""},
		{[]Finding{down}, 302, ""},
		{[]Finding{down}, 200, "POST Problem: Down. Start it."}, // the certificate was not checked
		{[]Finding{down}, 200, ""},
		{[]Finding{up, renewed}, 200, `POST Resolved: "Down" no longer applies. | Resolved: "13 days" no longer applies., GET`},
		{[]Finding{up, renewed}, 200, "GET"},
		{reports(2), 200, "POST Problem: Reports."},
		{reports(1), 200, ""}, // the newest one was closed
		{reports(3), 200, "POST Problem: Reports."},
		{health("disk 1: x"), 200, "POST Problem: The server reports: disk 1: x."},
		{health("disk 2: y\nRedis"), 200, "POST Problem: The server reports: Redis."},
		{health("Redis"), 200, `POST Resolved: "The server reports: disk 1: x" no longer applies.`},
	} {
		status.Store(int64(step.status))
		err := n.Notify(t.Context(), Report{step.found})
		if got := drain(received); got != step.want || (err == nil) != (step.status == http.StatusOK) || err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("step %d: got %q, %v; want %q", i, got, err, step.want)
		}
	}
}

func TestWebhookThatNeedsJSON(t *testing.T) {
	var requests atomic.Int64
	n, received := newNotifier(t, func(r *http.Request) int {
		if requests.Add(1) == 1 {
			return http.StatusBadGateway
		} else if r.Header.Get("Content-Type") != "application/json" {
			return http.StatusBadRequest
		}
		return http.StatusOK
	})
	check(t, n.Send(t.Context(), `"`+strings.Repeat("ü", 3000)))
	var message struct{ Text, Content string }
	check(t, json.Unmarshal([]byte(strings.TrimPrefix(<-received, "POST ")), &message))
	if message.Text != message.Content || len(message.Text) > 2000 || !strings.Contains(message.Text, `"üü`) {
		t.Errorf("got %+v", message)
	}
}

func TestOpenReportStopsTheHeartbeatOnlyWithoutAnAlert(t *testing.T) {
	var refused atomic.Bool
	n, received := newNotifier(t, func(r *http.Request) int {
		if r.Method == http.MethodPost && !refused.Swap(true) {
			return http.StatusNotFound
		}
		return http.StatusOK
	})
	open := Report{[]Finding{{Check: "reports", State: Problem, Text: "Reports.", routine: true}}}
	for i, want := range []string{"", "POST Problem: Reports., GET", "GET", ""} {
		if i == 3 {
			n.Alerts.URL = ""
		}
		err := n.Notify(t.Context(), open)
		if got := drain(received); got != want {
			t.Errorf("step %d: got %q, %v; want %q", i, got, err, want)
		}
	}
}
