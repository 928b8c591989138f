package workload

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
)

// fakeServer implements sendMessage, getMessages, getEpoch and addMembers in memory. It needs no network, so
// that tests can use a fake clock.
type fakeServer struct {
	mu     sync.Mutex
	logs   map[string][]catbird.Message
	before func(endpoint string) // called before each response; may block
	after  func(page *catbird.Messages)
}

func newFakeServer() *fakeServer {
	return &fakeServer{logs: map[string][]catbird.Message{}, before: func(string) {}, after: func(*catbird.Messages) {}}
}

// config configures a load on the fake.
func (f *fakeServer) config() Config {
	return Config{
		BaseURLs: []string{"http://fake.test"}, HTTP: &http.Client{Transport: f},
		Token:         func(did, _ string) (string, error) { return did, nil },
		ServiceTokens: true,
		Conversations: 1, Members: 1, Mix: Mix{SendMessage: 1}, MessageBytes: 32, Duration: 10 * time.Second, Attempts: 1,
	}
}

// RoundTrip implements [http.RoundTripper].
func (f *fakeServer) RoundTrip(r *http.Request) (*http.Response, error) {
	endpoint := strings.TrimPrefix(r.URL.Path, "/xrpc/"+catbird.Prefix)
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
		_ = r.Body.Close()
	}
	f.before(endpoint)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	out, err := json.Marshal(f.respond(endpoint, r, body))
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(out))}, err
}

func (f *fakeServer) respond(endpoint string, r *http.Request, body []byte) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	q := r.URL.Query()
	switch endpoint {
	case "sendMessage":
		var in catbird.SendMessage
		_ = json.Unmarshal(body, &in)
		log := f.logs[in.ConvoID]
		m := catbird.Message{
			ID: strconv.Itoa(len(log)), ConvoID: in.ConvoID, Sender: strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "),
			Ciphertext: in.Ciphertext, Seq: int64(len(log) + 1), MessageType: "app",
		}
		f.logs[in.ConvoID] = append(log, m)
		return catbird.SendResult{MessageID: m.ID, Seq: m.Seq}
	case "addMembers":
		return map[string]bool{"success": true}
	case "getMessages":
		since, _ := strconv.Atoi(q.Get("sinceSeq"))
		limit, _ := strconv.Atoi(q.Get("limit"))
		log := f.logs[q.Get("convoId")]
		page := catbird.Messages{LastSeq: int64(len(log)), Messages: append([]catbird.Message(nil), log[since:min(since+limit, len(log))]...)}
		f.after(&page)
		return page
	default:
		return struct{}{}
	}
}

// run runs cfg and returns the report and all operations.
func run(t *testing.T, cfg Config) (*Report, []Operation) {
	t.Helper()
	var mu sync.Mutex
	var seen []Operation
	cfg.Observe = func(o Operation) {
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, o)
	}
	e, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r, err := e.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r, seen
}
