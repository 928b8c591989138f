package webpush

import (
	"context"
	"log/slog"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"catbird/events/push"
	"catbird/internal/ctxwait"
	"catbird/persistence"
)

// Store is the part of [persistence.Store] that a Sender uses.
type Store interface {
	persistence.PushSubscriptions
	persistence.Tails
	Badges(ctx context.Context, dids []string) ([]persistence.Badge, error)
}

// Config configures a Sender. Only Contact, Health and Registerer may be empty.
type Config struct {
	Store Store
	Guard Guard
	// Contact is the mailto: or https: URL at which push services can reach the operator.
	Contact string
	// OnSubscribe is called after a subscription was stored.
	OnSubscribe func(ctx context.Context)
	Health      *push.Health
	Logger      *slog.Logger
	Registerer  prometheus.Registerer
}

// Sender stores subscriptions and sends pushes to them. It is safe for concurrent use.
type Sender struct {
	cfg             Config
	public, private http.RoundTripper // only private may reach private addresses; it serves the allowed hosts
	tokens          tokens
	first, retries  *lane
	encrypting      chan struct{} // one element for each push that is being encrypted
	outcomes        *prometheus.CounterVec
	reporter        *reporter
	warnings        rate.Sometimes

	// Cancelling stopping ends the pauses before retries. Cancelling stopped also aborts the running requests.
	stopping, stopped context.Context //nolint:containedctx // the queues outlast the calls of Send
	beginStop, abort  context.CancelFunc
	running           sync.WaitGroup

	mu        sync.Mutex
	queues    map[address]*queue
	queued    int            // the current and the waiting messages of all queues
	queuedFor map[string]int // queued, split by host
}

// message is one push to one subscription.
type message struct {
	push.Notification
	badge                *int64 // nil if the count is unknown
	target               *persistence.PushTarget
	withoutTopic, isTest bool

	contents contents             // has no Log; payload builds the Log from tail
	tail     *tail                // nil if the push carries no entries
	member   *persistence.Waiting // set with tail
}

// NewSender returns a Sender. The caller must call Stop.
func NewSender(cfg Config) *Sender {
	s := &Sender{
		cfg: cfg, public: newTransport(cfg.Guard.checkAddress), private: newTransport(nil), reporter: newReporter(cfg),
		warnings: rate.Sometimes{Interval: time.Minute}, queues: map[address]*queue{}, queuedFor: map[string]int{},
	}
	s.encrypting = make(chan struct{}, encryptingPerCPU*runtime.GOMAXPROCS(0))
	s.stopped, s.abort = context.WithCancel(context.Background())
	s.stopping, s.beginStop = context.WithCancel(s.stopped)
	s.first, s.retries = newLane(totalSlots, &s.running, s.stopping.Done()), newLane(retrySlots, &s.running, s.stopping.Done())
	s.outcomes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "web_push_requests_total",
		Help: "Pushes to subscriptions: sent, gone (the subscription is deleted), failed (it is retried), refused by the push service, " +
			"forbidden because the address is private, or dropped after the last attempt or because too many wait.",
	}, []string{"outcome"})
	for _, o := range []outcome{sent, gone, failed, refused, forbidden, dropped} {
		s.count(o, 0)
	}
	queued := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "web_push_queued", Help: "Pushes that are being sent, or wait for that."}, func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return float64(s.queued)
	})
	if cfg.Registerer != nil {
		cfg.Registerer.MustRegister(s.outcomes, s.reporter.responses, queued)
	}
	return s
}

// Send queues a push for each subscription of the accounts in batch. It waits for the database, but not for
// any push service. It is the Send of a [push.Config].
func (s *Sender) Send(ctx context.Context, _ string, batch []push.Notification) error {
	call, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := s.cfg.Store.PushTargets(call, push.Accounts(batch))
	if err != nil {
		return err
	}
	targets := map[string][]*persistence.PushTarget{}
	for _, t := range found {
		targets[t.DID] = append(targets[t.DID], &t)
	}
	batch = slices.DeleteFunc(slices.Clone(batch), func(n push.Notification) bool {
		return !slices.ContainsFunc(targets[n.DID], func(t *persistence.PushTarget) bool { return isFor(t, n) })
	})
	at := time.Now()
	totals := push.BadgeReader(s.cfg.Store.Badges).Totals(ctx, batch)
	var messages []*message
	for _, n := range batch {
		for _, t := range targets[n.DID] {
			if isFor(t, n) {
				messages = append(messages, &message{Notification: n, badge: totals.Of(n.DID), target: t})
			}
		}
	}
	s.addContents(ctx, messages, totals, at)
	s.dropTopics(ctx, messages)
	for _, m := range messages {
		s.enqueue(m)
	}
	return nil
}

// Stop sends the queued pushes until ctx is done, without retrying those that fail. All calls of Send must have
// returned.
func (s *Sender) Stop(ctx context.Context) {
	s.beginStop()
	_ = ctxwait.Group(ctx, &s.running) // the rest is counted as dropped
	s.abort()
	s.running.Wait()
	for _, transport := range []http.RoundTripper{s.public, s.private} {
		(&http.Client{Transport: transport}).CloseIdleConnections()
	}
}

func (s *Sender) count(o outcome, n int) { s.outcomes.WithLabelValues(string(o)).Add(float64(n)) }
