// Package push finds unread messages and invitations, and reports them to the operator's webhook or to
// package webpush.
//
// A message costs one map update. Five seconds later, the [Notifier] of the node that stored it
// reads which members have not read it. It reads a busy conversation at most once in five
// seconds, however many messages arrive. A conversation whose read is slow or fails is set apart,
// so that it does not delay the others.
//
// Each account has at most one waiting notification for each conversation: a newer one replaces it.
// Throttling and a failing webhook therefore delay notifications but do not drop them. They are
// kept in memory. A node sends them immediately when it shuts down. If it is killed, the
// [Recovery] of another node finds them again.
package push

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

const (
	// readDelay is how long members have to read a message before they are reported.
	readDelay = 5 * time.Second
	// accountInterval is the minimum time between two reports of one account.
	accountInterval = 10 * time.Second
	// A report is late by at most periodLength and tick. Each tick costs PostgreSQL several large statements.
	periodLength = 100 * time.Millisecond
	tick         = time.Second
	callTimeout  = 10 * time.Second

	readBatch = 100 // conversations in one query
	sendBatch = 500 // notifications in one request

	// While maxWaiting notifications are waiting, no more conversations are read. While maxConvos
	// conversations are waiting, messages in other conversations are not reported.
	maxWaiting = 1 << 18
	maxConvos  = 1 << 18
)

// Notification reports that an account has not read the message with Seq. Unread is its unread
// count in that conversation. With Invitation, the account has not accepted the conversation, and Seq is
// that of a [persistence.Invitee]. With Request, Unread accounts wait to join by a link of the account.
type Notification struct {
	DID     string `json:"did"`
	ConvoID string `json:"convoId"`
	Seq     int64  `json:"seq"`
	Unread  int64  `json:"unread"`

	Invitation bool `json:"invitation,omitempty"`
	Request    bool `json:"request,omitempty"`
	// Deletion reports instead that a message was deleted, or with Edited that messages were only edited. The webhook
	// gets no such notification. For Repeated, see [Config.RepeatDeletions].
	Deletion, Edited, Repeated bool `json:"-"`
}

// Tag is the same for those notifications of an account that replace each other.
func (n Notification) Tag() string {
	switch {
	case n.Request:
		return "request:" + n.ConvoID
	case n.Deletion:
		return "deletion:" + n.ConvoID
	default:
		return n.ConvoID
	}
}

// Store reads unread counts; see [persistence.Reads].
type Store interface {
	Unread(ctx context.Context, convos []string, seqs []int64) ([]persistence.UnreadCount, error)
}

// Config configures a Notifier. Store, Send and Logger are required.
type Config struct {
	Store      Store
	Send       func(ctx context.Context, id string, batch []Notification) error // see [Webhook.Send]
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// LatestMessages finds out which messages still exist; see [persistence.Deletions].
	LatestMessages func(ctx context.Context, convos []string, seqs []int64) ([][]persistence.RecentMessage, error)
	Invitations    Invitations
	// Settled finds out which notifications are no longer needed; see [persistence.Alerts].
	Settled func(ctx context.Context, recipients []persistence.Recipient) ([]persistence.Recipient, error)
	// Mentioned finds out which mentions pass a mute; see [persistence.Alerts].
	Mentioned func(ctx context.Context, mentions []persistence.Mention) ([]persistence.Mention, error)
	// TakeRetractions finds out whose notifications may show a deleted message; see [persistence.Deletions].
	TakeRetractions func(ctx context.Context, convo string, age time.Duration) ([]string, error)
	// RepeatDeletions, if set, is the time after which a notification with Deletion is passed to Send again, as Repeated.
	RepeatDeletions time.Duration
	// Wanted reports whether anybody can receive a notification. If not, the Notifier reads nothing.
	Wanted func() bool
}

// Notifier finds and reports unread messages. It is safe for concurrent use.
type Notifier struct {
	cfg                   Config
	sent, failed, dropped prometheus.Counter
	cancel                context.CancelFunc
	running               sync.WaitGroup

	mu        sync.Mutex
	convos    map[string]*convo
	mentions  []mention // oldest first
	deletions map[string]deletions
	// waitingSince is the time of the oldest message behind a waiting notification, or earlier.
	waitingSince time.Time
	slowReading  bool // until the result has been taken from slowDone
	slowDone     chan slowRead

	// These fields are used only by run, and by Stop after run has returned.
	waiting     map[recipient]waitingNotification
	throttled   map[string]time.Time // end of the throttling period, by DID
	unconfirmed request              // the request that failed last; its notifications are still waiting
	retractions []Notification       // they are no longer in the database
	repetitions []repetition         // oldest first
}

// request is one call of the webhook. Receivers drop a request whose id they have seen, so a retry
// has the same id and the same notifications.
type request struct {
	id    string
	batch []Notification
}

// recipient has the [Notification.Tag] as convo.
type recipient struct{ did, convo string }

type waitingNotification struct {
	Notification
	since   time.Time // its message is not older
	readAt  time.Time // of its conversation
	mention bool      // it passes a mute
}

// convo is a conversation with new messages.
type convo struct {
	recent   []period       // oldest first
	due      newestMessages // messages that are older than readDelay
	lastRead time.Time
	newlyDue time.Time // like due.since, for the messages that became due after dueConvos
	strikes  int       // see readPatience
}

func (c *convo) isDue(now time.Time) bool {
	return !c.due.since.IsZero() && now.Sub(c.lastRead) >= readDelay
}

// period contains the messages of one periodLength.
type period struct {
	end time.Time
	newestMessages
}

// newestMessages identifies the newest message in a set, and the newest message by a different
// sender. An invitation counts as a message with seq 0.
type newestMessages struct {
	sender        string
	seq, otherSeq int64
	since, until  time.Time // of the oldest and the newest message in the set
}

func (l *newestMessages) merge(other newestMessages) {
	if other.seq > l.seq {
		*l, other = other, *l
	}
	l.since, l.until = earliest(l.since, other.since), latest(l.until, other.until)
	l.otherSeq = max(l.otherSeq, other.lastSeqFromOthers(l.sender))
}

// lastSeqFromOthers returns the seq of the newest message that did has not sent, 0 if there is none.
func (l *newestMessages) lastSeqFromOthers(did string) int64 {
	if did == l.sender {
		return l.otherSeq
	}
	return l.seq
}

// age moves the messages that are older than readDelay to c.due.
func (c *convo) age(now time.Time) {
	for len(c.recent) > 0 && now.Sub(c.recent[0].end) >= readDelay {
		c.due.merge(c.recent[0].newestMessages)
		c.newlyDue = earliest(c.newlyDue, c.recent[0].since)
		c.recent = c.recent[1:]
	}
}

// Start returns a running Notifier. The caller must call Stop.
func Start(cfg Config) *Notifier {
	outcomes := promauto.With(cfg.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "push_notifications_total", Help: "Notifications of accounts: sent, failed (they are retried), or dropped because too many wait.",
	}, []string{"outcome"})
	ctx, cancel := context.WithCancel(context.Background())
	n := &Notifier{
		cfg: cfg, cancel: cancel,
		sent: outcomes.WithLabelValues("sent"), failed: outcomes.WithLabelValues("failed"), dropped: outcomes.WithLabelValues("dropped"),
		convos: map[string]*convo{}, waiting: map[recipient]waitingNotification{}, throttled: map[string]time.Time{},
		slowDone: make(chan slowRead, 1), deletions: map[string]deletions{},
	}
	n.running.Go(func() { n.run(ctx) })
	return n
}

// Stop makes one attempt to report everything that is unread, without any delay.
func (n *Notifier) Stop(ctx context.Context) {
	n.cancel()
	n.running.Wait()
	end := time.Now().Add(readDelay + accountInterval)
	if err := errors.Join(n.report(ctx, end), n.reportDeletions(ctx, end.Add(n.cfg.RepeatDeletions))); err != nil {
		n.cfg.Logger.Warn("push notifications left to other nodes at shutdown", "error", err)
	}
}

// Add records a stored application message with the time at. It never waits for the database or the
// webhook.
func (n *Notifier) Add(convoID, sender string, seq int64, at time.Time) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.convos[convoID]
	if c == nil {
		if len(n.convos) >= maxConvos {
			n.dropped.Inc()
			return
		}
		c = &convo{}
		n.convos[convoID] = c
	}
	c.age(now)
	if len(c.recent) == 0 || now.After(c.recent[len(c.recent)-1].end) {
		c.recent = append(c.recent, period{end: now.Add(periodLength)})
	}
	c.recent[len(c.recent)-1].merge(newestMessages{sender: sender, seq: seq, since: at, until: at})
}

// unreportedSince returns a time that no message precedes that may still have to be reported, or the
// zero time if there is no such message.
func (n *Notifier) unreportedSince() time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	since := n.waitingSince
	for _, c := range n.convos {
		since = earliest(since, c.due.since)
		for _, p := range c.recent {
			since = earliest(since, p.since)
		}
	}
	return since
}

func (n *Notifier) waitingConvos() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.convos)
}

func (n *Notifier) run(ctx context.Context) {
	retry := backoff.NewExponentialBackOff() // from half a second to a minute
	for wait := tick; ; {
		if ctxwait.Sleep(ctx, wait); ctx.Err() != nil {
			return
		}
		err := n.report(ctx, time.Now())
		if n.startSlowRead(ctx, time.Now()); err != nil && ctx.Err() == nil {
			wait = retry.NextBackOff()
			n.cfg.Logger.Warn("push notifications delayed", "waiting", len(n.waiting), "retry_in", wait, "error", err)
			continue
		}
		retry.Reset()
		wait = tick
	}
}

// report reads the conversations and sends the notifications that are due at now.
func (n *Notifier) report(ctx context.Context, now time.Time) error {
	n.finishSlowRead(now)
	due, byStrikes := n.dueConvos(now)
	var err error
	for strikes := 0; strikes < slowStrikes && err == nil; strikes++ {
		err = n.readBatches(ctx, byStrikes[strikes], batchSizes[strikes], due, now)
	}
	err = errors.Join(err, n.readMentions(ctx, now), n.send(ctx, now), n.reportDeletions(ctx, now))
	var since time.Time
	for _, w := range n.waiting {
		since = earliest(since, w.since)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.waitingSince = since
	return err
}

// dueConvos returns the conversations to read, apart from slow ones, and forgets those without new messages.
func (n *Notifier) dueConvos(now time.Time) (due map[string]newestMessages, byStrikes [slowStrikes][]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	due = map[string]newestMessages{}
	for id, c := range n.convos {
		c.age(now)
		slow := c.strikes == slowStrikes
		if c.due.since.IsZero() && len(c.recent) == 0 && (!slow || now.Sub(c.lastRead) > slowMemory) {
			delete(n.convos, id)
		} else if c.isDue(now) && !slow {
			due[id], c.newlyDue, byStrikes[c.strikes] = c.due, time.Time{}, append(byStrikes[c.strikes], id)
		}
	}
	return due, byStrikes
}

// readBatches reads conversations. After a read that was given up, the rest wait for the next tick.
func (n *Notifier) readBatches(ctx context.Context, convos []string, size int, due map[string]newestMessages, now time.Time) error {
	for ids := range slices.Chunk(convos, size) {
		if len(n.waiting) >= maxWaiting {
			break
		}
		found, err := readQuickly(ctx, func(ctx context.Context) (audience, error) { return n.read(ctx, ids, due) })
		if errors.Is(err, errSlow) {
			n.strike(ids...)
			break
		}
		if err != nil {
			return err
		}
		n.enqueue(ids, due, found, now)
	}
	return nil
}

// enqueue turns the due messages of conversations that were read into waiting notifications.
func (n *Notifier) enqueue(ids []string, due map[string]newestMessages, found audience, now time.Time) {
	for _, u := range found.counts {
		messages := due[u.Convo]
		if seq := messages.lastSeqFromOthers(u.DID); seq > 0 {
			n.wait(Notification{DID: u.DID, ConvoID: u.Convo, Seq: seq, Unread: u.Count}, messages.since, now)
		}
	}
	for _, i := range found.invitees {
		n.wait(Notification{DID: i.DID, ConvoID: i.Convo, Seq: i.Seq, Unread: i.Unread, Invitation: !i.Request, Request: i.Request}, due[i.Convo].since, now)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		n.waitingSince = earliest(n.waitingSince, due[id].since)
		c := n.convos[id]
		if c.lastRead, c.strikes = now, 0; c.newlyDue.IsZero() {
			c.due = newestMessages{}
		} else { // more messages became due during the read
			c.due.since = c.newlyDue
		}
	}
}

// wait replaces the waiting notification of an account and a conversation.
func (n *Notifier) wait(next Notification, since, now time.Time) {
	to := recipient{next.DID, next.Tag()}
	old := n.waiting[to]
	next.Seq = max(next.Seq, old.Seq) // a retry may have added an older message again
	n.waiting[to] = waitingNotification{Notification: next, since: earliest(old.since, since), readAt: now}
}

// send repeats the request that failed, and then sends the waiting notifications of the accounts
// that are not throttled.
func (n *Notifier) send(ctx context.Context, now time.Time) error {
	maps.DeleteFunc(n.throttled, func(_ string, until time.Time) bool { return !until.After(now) })
	var reported []Notification
	defer func() { // not earlier, so that a retry does not delay the newer notifications of its accounts
		for _, sent := range reported {
			n.throttled[sent.DID] = now.Add(accountInterval)
		}
	}()
	if retry := n.unconfirmed; retry.id != "" {
		if err := n.post(ctx, retry); err != nil {
			return err
		}
		reported = retry.batch
	}
	n.dropSettled(ctx, now)
	if err := n.dropWithdrawn(ctx, now); err != nil {
		return err
	}
	for batch := range slices.Chunk(n.unthrottled(), sendBatch) {
		if err := n.post(ctx, request{rand.Text(), batch}); err != nil {
			return err
		}
		reported = append(reported, batch...)
	}
	return nil
}

func (n *Notifier) unthrottled() (ready []Notification) {
	for to, notification := range n.waiting {
		if _, throttled := n.throttled[to.did]; !throttled {
			ready = append(ready, notification.Notification)
		}
	}
	return ready
}

// post calls the webhook. After a success, the notifications no longer wait, unless newer ones have
// replaced them.
func (n *Notifier) post(ctx context.Context, r request) error {
	if err := n.cfg.Send(ctx, r.id, r.batch); err != nil {
		n.failed.Add(float64(len(r.batch)))
		n.unconfirmed = request{r.id, slices.Clone(r.batch)}
		return err
	}
	n.unconfirmed = request{}
	n.sent.Add(float64(len(r.batch)))
	for _, sent := range r.batch {
		if to := (recipient{sent.DID, sent.Tag()}); n.waiting[to].Notification == sent {
			delete(n.waiting, to)
		}
	}
	return nil
}
