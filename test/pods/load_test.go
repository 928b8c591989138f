package pods

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
)

const (
	// noticeWithin is how long a client may take to give up a connection to a lost machine.
	noticeWithin = 15 * time.Second
	// maxLoad bounds the load of one step.
	maxLoad = 15 * time.Minute
)

var token = catbird.HS256([]byte(jwtSecret), "")

// outcome is what the clients saw during a step.
type outcome struct {
	chat   *workload.Report
	people peopleReport
	// slowestAttempt is the longest first attempt of a request in the chat.
	slowestAttempt time.Duration
	visits         int
	failedVisits   []string
}

// peopleReport is the output of people.mjs.
type peopleReport struct {
	Sent, SlowestMs int
	Lost, Doubled   []string
	CarolOfflineAt  time.Time
}

// planned runs a step under load. No request may fail.
func (r *release) planned(t *testing.T, step func()) {
	t.Helper()
	o := r.underLoad(t, "", step)
	if o.chat.Total.Failed > 0 || len(o.failedVisits) > 0 {
		t.Errorf("requests failed. In the chat: %+v\nWithout retries:\n%s", o.chat.Errors, strings.Join(o.failedVisits, "\n"))
	}
}

// underLoad runs a step while clients use the Service. No message may be lost or doubled. carolsPod is a URL, or "".
func (r *release) underLoad(t *testing.T, carolsPod string, step func()) (o outcome) {
	t.Helper()
	service := "http://" + r.get(t, ".spec.clusterIP", "service/catbird")
	func() {
		defer startPeople(t, service, carolsPod, &o)()
		defer startChat(t, service, &o)()
		defer startVisitor(t, service, &o)()
		step()
	}()
	if v := o.chat.Verification; !v.OK() || v.Messages == 0 {
		t.Errorf("the chat's logs are wrong: %+v", v)
	}
	if p := o.people; len(p.Lost)+len(p.Doubled) > 0 || p.Sent == 0 {
		t.Errorf("the TypeScript clients report %+v", p)
	}
	t.Logf("Go: %d operations, %d failed, %d retries, slowest %.1f s. TypeScript: %d messages, slowest %.1f s. Without retries: %d requests, %d failed",
		o.chat.Total.OK+o.chat.Total.Failed, o.chat.Total.Failed, o.chat.Repeated, o.chat.Total.Max/1000,
		o.people.Sent, float64(o.people.SlowestMs)/1000, o.visits, len(o.failedVisits))
	return o
}

// startChat simulates a chat app with the Go client's defaults. stop verifies the logs of its conversations.
func startChat(t *testing.T, service string, o *outcome) (stop func()) {
	const conversations, members = 3, 2 // a few requests a second keep an emulated machine busy
	var mu sync.Mutex
	loading := make(chan struct{})
	started := sync.OnceFunc(func() { close(loading) })
	engine, err := workload.New(workload.Config{
		BaseURLs: []string{service}, Token: token, Chat: true, Rate: 0.5, Duration: maxLoad, Timeout: 2 * time.Minute,
		Conversations: conversations, Members: members, DIDs: workload.SimulatedAccounts(conversations, members),
		Observe: func(workload.Operation) { started() },
		ObserveAttempt: func(a catbird.Observation) {
			mu.Lock()
			defer mu.Unlock()
			if a.Attempt == 1 {
				o.slowestAttempt = max(o.slowestAttempt, a.Duration)
			}
		},
	})
	check(t, err)
	ended := make(chan error, 1)
	go func() {
		var err error
		o.chat, err = engine.Run(t.Context())
		ended <- err
	}()
	select {
	case <-loading:
	case err := <-ended:
		t.Fatalf("the chat did not start: %v", err)
	}
	return func() {
		engine.Stop()
		check(t, <-ended)
	}
}

// startVisitor sends one request a second, each on a new connection and without a retry, as a simple proxy would.
func startVisitor(t *testing.T, service string, o *outcome) (stop func()) {
	transport := &http.Transport{DisableKeepAlives: true}
	client, err := catbird.New(catbird.Config{
		BaseURLs: []string{service}, Token: token, ServiceTokens: true, Attempts: 1, AttemptTimeout: 10 * time.Second,
		HTTP: &http.Client{Transport: transport},
	})
	check(t, err)
	var mu sync.Mutex
	visit := func() {
		sent := time.Now()
		_, err := client.As("did:plc:visitor").GetConvos(t.Context(), 1, "")
		mu.Lock()
		defer mu.Unlock()
		o.visits++
		if err != nil {
			o.failedVisits = append(o.failedVisits, fmt.Sprint(sent.Format(time.TimeOnly), " ", err))
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), maxLoad)
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			running.Go(visit)
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
		transport.CloseIdleConnections() // also ends the dials that hang
	}
}

// startPeople runs people.mjs. stop waits until its messages have arrived.
func startPeople(t *testing.T, service, carolsPod string, o *outcome) (stop func()) {
	ctx, cancel := context.WithTimeout(t.Context(), maxLoad)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Getenv("TEST_NODE"), "testdata/people.mjs", service, carolsPod)
	cmd.Env, cmd.Stderr = append(os.Environ(), "JWT_SECRET="+jwtSecret), t.Output()
	input, err := cmd.StdinPipe()
	check(t, err)
	output, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	lines := bufio.NewScanner(output)
	if !lines.Scan() {
		t.Fatalf("people.mjs did not start: %v", cmd.Wait())
	}
	return func() {
		check(t, input.Close())
		lines.Scan()
		check(t, cmd.Wait())
		check(t, json.Unmarshal(lines.Bytes(), &o.people))
	}
}
