package webpush

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"catbird/events/push"
	"catbird/persistence"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

// world simulates the database and all push services. Each account has one subscription, whose endpoint is its DID.
type world struct {
	Store
	*Sender
	t   *testing.T
	key persistence.PushKey
	log bytes.Buffer
	// distance is how long each response takes.
	distance time.Duration
	// unanswered is used only by the goroutine of the test.
	unanswered map[string]int
	countErr   error
	// All subscriptions have the MaxSize maxSize, and every message has entries as its tail.
	maxSize, tailReads int
	entries            []persistence.Message

	mu       sync.Mutex
	requests []*http.Request
	deleted  []string
	// respond returns the status and the Retry-After of a request. Status 0 never responds.
	respond func(r *http.Request) (int, string)
}

func newWorld(t *testing.T, guard Guard) *world {
	key, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, key: key, unanswered: map[string]int{}}
	w.Sender = NewSender(Config{Store: w, Guard: guard, Contact: "mailto:admin@example.org", Logger: slog.New(slog.NewTextHandler(&w.log, nil))})
	return w
}

// simulate runs f in virtual time, and without a network.
func simulate(t *testing.T, respond func(*http.Request) (int, string), f func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, Guard{})
		w.respond, w.public = respond, w
		defer w.stopWithin(time.Second)
		f(t, w)
	})
}

func always(status int) func(*http.Request) (int, string) {
	return func(*http.Request) (int, string) { return status, "" }
}

func (w *world) stopWithin(d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	w.Stop(ctx)
}

func (w *world) PushTargets(_ context.Context, dids []string) (out []persistence.PushTarget, _ error) {
	for _, did := range dids {
		s := persistence.PushSubscription{DID: did, Endpoint: did, P256DH: deviceKey, Auth: deviceAuth, ServerKey: w.key.Public, MaxSize: w.maxSize}
		out = append(out, persistence.PushTarget{PushSubscription: s, PrivateKey: w.key.Private, Unanswered: w.unanswered[did]})
	}
	return out, nil
}

func (w *world) CountPushes(_ context.Context, counts []persistence.PushCount) error {
	for _, c := range counts {
		w.unanswered[c.DID] += c.Pushes
	}
	return w.countErr
}

func (*world) Badges(_ context.Context, dids []string) (out []persistence.Badge, _ error) {
	for _, did := range dids {
		out = append(out, persistence.Badge{DID: did, Total: 2, Convos: []persistence.Waiting{{Convo: "a", Count: 1}, {Convo: "b", Count: 1}}})
	}
	return out, nil
}

func (w *world) EndPushSubscription(_ context.Context, _, _, endpoint string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deleted = append(w.deleted, endpoint)
	return nil
}

func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	w.mu.Lock()
	w.requests = append(w.requests, r)
	status, retryAfter := w.respond(r)
	w.mu.Unlock()
	if status == 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	if w.distance > 0 {
		<-time.After(w.distance)
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {retryAfter}}, Body: http.NoBody}, nil
}

func (w *world) notify(endpoint string, convos ...string) {
	w.t.Helper()
	for _, convo := range convos {
		if err := w.Send(w.t.Context(), "", []push.Notification{{DID: endpoint, ConvoID: convo, Seq: 1}}); err != nil {
			w.t.Fatal(err)
		}
	}
}

// after lets virtual time pass, and returns the requests since the last call.
func (w *world) after(d time.Duration) (requests []*http.Request) {
	<-time.After(d)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	requests, w.requests = w.requests, nil
	return requests
}

func (w *world) expect(o outcome, want int) {
	w.t.Helper()
	if got := testutil.ToFloat64(w.outcomes.WithLabelValues(string(o))); got != float64(want) {
		w.t.Errorf("%v pushes were %s, want %d", got, o, want)
	}
}

const endpoint = "https://Push.example:443/secret"

func TestTokensAreValidAndReused(t *testing.T) {
	simulate(t, always(http.StatusCreated), func(t *testing.T, w *world) {
		var headers []string
		for range 3 {
			w.notify(endpoint, "aa")
			header := w.after(0)[0].Header.Get("Authorization")
			signed, key, _ := strings.Cut(strings.TrimPrefix(header, "vapid t="), ", k=")
			_, err := jwt.Parse(signed, func(*jwt.Token) (any, error) {
				return ecdsa.ParseUncompressedPublicKey(elliptic.P256(), fromBase64(key))
			},
				jwt.WithAudience("https://push.example"), jwt.WithSubject("mailto:admin@example.org"), jwt.WithExpirationRequired())
			if err != nil || !bytes.Equal(fromBase64(key), w.key.Public) {
				t.Errorf("%s: %v", header, err)
			}
			headers = append(headers, header)
			w.after(4 * time.Hour)
		}
		if headers[0] != headers[1] || headers[1] == headers[2] {
			t.Errorf("want a new token after 8 hours, but not after 4: %q", headers)
		}
	})
}

func TestResponses(t *testing.T) {
	for _, c := range []struct {
		status   int
		outcome  outcome
		requests int
	}{
		{200, sent, 1},
		{201, sent, 1},
		{404, gone, 1},
		{410, gone, 1},
		{301, refused, 1},
		{401, refused, 1},
		{403, refused, 1},
		{429, failed, maxAttempts},
		{503, failed, maxAttempts},
		{0, failed, maxAttempts},
	} {
		t.Run(fmt.Sprint(c.status), func(t *testing.T) {
			simulate(t, always(c.status), func(t *testing.T, w *world) {
				w.notify(endpoint, "aa")
				requests := w.after(time.Hour)
				w.expect(c.outcome, c.requests)
				if len(requests) != c.requests || slices.Contains(w.deleted, endpoint) != (c.outcome == gone) {
					t.Errorf("%d requests, and deleted %v", len(requests), w.deleted)
				}
				if left := w.queued + len(w.queuedFor) + len(w.queues) + len(w.first.hosts) + len(w.retries.hosts); left > 0 || strings.Contains(w.log.String(), "secret") {
					t.Errorf("%d entries are left, and the log is %s", left, &w.log)
				}
			})
		})
	}
}

func TestRetryAfterHoldsBackABoundedQueue(t *testing.T) {
	for _, header := range []string{"600", "Sat, 01 Jan 2000 00:10:00 GMT"} {
		status := http.StatusTooManyRequests
		simulate(t, func(*http.Request) (int, string) { return status, header }, func(t *testing.T, w *world) {
			w.notify(endpoint, "first")
			w.after(0)
			status = http.StatusCreated
			for i := range 100 {
				w.notify(endpoint, fmt.Sprint(i), "first", "busy")
			}
			if early := w.after(599 * time.Second); len(early) > 0 {
				t.Errorf("%d requests before Retry-After: %s", len(early), header)
			}
			var topics []string
			for _, r := range w.after(time.Second) {
				topics = append(topics, r.Header.Get("Topic"))
			}
			slices.Sort(topics)
			if len(topics) != maxPerQueue || !slices.Contains(topics, topic("99", deviceAuth)) || len(slices.Compact(topics)) != maxPerQueue {
				t.Errorf("want one push for each of the newest %d conversations, got %v", maxPerQueue, topics)
			}
		})
	}
}

func TestEndpointsThatHangDelayNobody(t *testing.T) {
	respond := func(r *http.Request) (int, string) {
		if r.URL.Path == "/secret" {
			return http.StatusCreated, ""
		}
		return 0, ""
	}
	simulate(t, respond, func(t *testing.T, w *world) {
		w.notify("https://push.example/hangs", "aa", "bb")
		w.notify(endpoint, "aa")
		w.after(0)
		w.expect(sent, 1)

		for i := range 2 * hostSlots {
			w.notify(fmt.Sprint("https://slow.example/", i), "aa")
		}
		if open := len(w.after(0)); open != hostSlots {
			t.Errorf("%d requests to one host have started, want %d", open, hostSlots)
		}
		w.notify(endpoint, "aa")
		w.after(0)
		w.expect(sent, 2)
		for i := range 30 { // the slow host's pushes are retried during this time
			w.after(time.Second)
			w.notify(endpoint, "aa")
			w.after(0)
			w.expect(sent, 3+i)
		}
	})
}

func TestStopSendsWhatItCan(t *testing.T) {
	statuses := map[string]int{"/secret": http.StatusCreated, "/fails": http.StatusBadGateway}
	simulate(t, func(r *http.Request) (int, string) { return statuses[r.URL.Path], "" }, func(_ *testing.T, w *world) {
		for path := range strings.FieldsSeq("secret fails hangs") {
			w.notify("https://push.example/"+path, "aa", "bb")
		}
		w.stopWithin(time.Second)
		w.expect(sent, 2)
		w.expect(dropped, 4)
	})
}
