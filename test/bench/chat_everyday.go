package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/internal/workload"
)

const (
	// everydayWindow is the shortest measurement. It is the time between two pings of a subscription.
	everydayWindow = 25 * time.Second
	// heartbeatPeriod is the time over which idle subscriptions are opened, so that their heartbeats are spread.
	heartbeatPeriod = 10 * time.Second
	// idlePerAccount is the number of idle subscriptions per account. It is below a node's limit for one account.
	idlePerAccount = 30

	// These constants size the large installation of the benchmark growth-chat.
	largeCrowd    = 4
	largeMessages = 5_000_000
)

// everyday is a cluster under the load of people who are mostly away; see [workload.EverydayMix].
type everyday struct {
	chatCluster
	chatSide
	dir      string // the directory with the server's binary
	layout   layout
	attempts int     // attempts per request; 0 means the default
	rate     float64 // messages a second in runEveryday; 0 means --rate
	crowd    int     // multiplies the number of accounts that share the load; 0 means 1
	stored   int     // messages in other conversations

	pushes  *pushService
	idle    []*catbird.Events
	readers sync.WaitGroup
}

// chatOn returns a benchmark that compares the cost of a message in this layout with that in the last release.
func chatOn(l layout) func(*suite, context.Context) ([]result, error) {
	return func(s *suite, ctx context.Context) ([]result, error) {
		base, baseDir, err := s.baseline(ctx)
		if err != nil {
			return nil, err
		}
		now := &everyday{name: "now", dir: s.dir, layout: l}
		old := &everyday{name: base, dir: baseDir, layout: now.layout}
		results, err := s.runEveryday(ctx, now, old)
		if err != nil {
			return results, err
		}
		cpu := now.mustKeep(atMost(.8), &old.chatSide, "µs per message in the nodes, PostgreSQL and Redis", totalCPU)
		return append(results, cpu.aim(atMost(.5), cpu.Ratio)), nil
	}
}

// growChat compares the cost of a message in a large and a small installation.
func (s *suite) growChat(ctx context.Context) ([]result, error) {
	stored := reduced(largeMessages/storedConvos) * reduced(storedConvos)
	if err := checkFreeSpace(stored * storedBytes); err != nil {
		return nil, err
	}
	large := &everyday{name: "large", dir: s.dir, layout: layout{nodes: 1}, crowd: largeCrowd, stored: stored}
	small := &everyday{name: "small", dir: s.dir, layout: layout{nodes: 1}}
	results, err := s.runEveryday(ctx, large, small)
	if err != nil {
		return nil, err
	}
	return append(results,
		large.mustKeep(atMost(1.5), &small.chatSide, "PostgreSQL's µs per message", databaseCPU),
		large.mustKeep(atMost(1.5), &small.chatSide, "the node's µs per message", nodeCPU),
	), nil
}

// runEveryday measures the sides in turn. It returns their figures, and for the first side also the sizes of a commit,
// a stored group and a node's memory.
func (s *suite) runEveryday(ctx context.Context, sides ...*everyday) (results []result, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	var setup errgroup.Group
	for _, side := range sides {
		defer func() { err = errors.Join(err, side.close()) }()
		side.rate = cmp.Or(side.rate, s.Rate)
		setup.Go(func() error {
			if err := side.start(ctx); err != nil {
				return err
			}
			if err := side.grow(ctx, side.rate); err != nil {
				return err
			}
			return side.openIdle(ctx, reduced(workload.Subscriptions(side.rate)-len(side.engines)*cohortConversations/workload.ConnectedOneIn))
		})
	}
	if err := setup.Wait(); err != nil {
		return nil, err
	}
	for range min(s.Rounds, maxClusterRounds) {
		for _, side := range sides {
			fmt.Fprintln(os.Stderr, " ", side.name)
			if err := side.measure(ctx, side.rate, s.window(everydayWindow)); err != nil {
				return nil, err
			}
		}
	}
	for _, side := range sides {
		r := side.result()
		if side.median(perSecond) < .9*side.rate {
			r.Missed, r.Notes = true, r.Notes+"; this machine needs a lower --rate"
		}
		answers := side.median(func(s chatSample) float64 { return s.Pushes / max(s.Messages, 1) })
		backups := side.median(func(s chatSample) float64 { return s.Backups / max(s.Messages, 1) })
		results = append(results, r, result{
			Name: side.name + ", answered pushes and backups per message", Catbird: fmt.Sprintf("%.1f and %.2f", answers, backups),
			Target: "none", Valid: brief || answers > 0 && backups > 0,
		})
	}
	var sizes []result
	if !sides[0].layout.embedded { // the sizes are read from PostgreSQL
		sizes, err = sides[0].sizes(ctx)
	}
	return append(results, sizes...), errors.Join(err, sides[0].verify(ctx))
}

// start starts the servers as in production. A single node serves HTTPS. The nodes of a cluster cannot, so their clients
// connect like a load balancer that has ended TLS. The caller must call close, also after an error.
func (e *everyday) start(ctx context.Context) error {
	data, dataErr := os.MkdirTemp(e.dir, "data-") // removed with the binaries
	site, siteErr := newCredentials()
	trusted := data + ".pem"
	if err := cmp.Or(dataErr, siteErr); err != nil {
		return err
	}
	e.pushes = startPushService(site.certificate, func(err error) { e.observe(workload.Operation{Op: workload.AnswerPush, Err: err}) })
	e.closers, e.notifications = append(e.closers, e.pushes.Close), "web_push_notifications_total"
	var settings []string
	isSite := e.layout.nodes == 1 && !e.layout.clustered
	if isSite {
		settings, siteErr = site.siteSettings(data, e.pushes.URL+"/acme")
	} else {
		settings = e.startBucket()
	}
	if err := cmp.Or(siteErr, os.WriteFile(trusted, site.public, 0o600)); err != nil {
		return err
	}
	l := e.layout
	l.settings = slices.Concat(settings, []string{
		"WEB_PUSH_ALLOW_HOSTS=" + e.pushes.Listener.Addr().String(), "SSL_CERT_FILE=" + trusted, "ENFORCE_LXM=true", "ENFORCE_JTI=true",
	}, l.settings)
	if err := e.chatCluster.start(ctx, e.dir, l); err != nil {
		return err
	}
	if isSite {
		e.urls, e.audience, e.transport = []string{"https://" + siteDomain}, "did:web:"+siteDomain, site.siteTransport(e.bed.Nodes()[0].PublicAddr())
	} else if e.transport == nil {
		e.transport = catbird.NewTransport()
	}
	if e.stored == 0 {
		return nil
	}
	return storeMessages(ctx, e.bed.postgres.URL(), e.stored)
}

// openIdle opens subscriptions that receive only heartbeats. Real users would need more accounts to send as much as the
// load does, and these subscriptions stand for the connections of those additional accounts.
func (e *everyday) openIdle(ctx context.Context, n int) error {
	start := time.Now()
	for i := range n {
		ctxwait.Sleep(ctx, time.Until(start.Add(shortened(heartbeatPeriod)*time.Duration(i)/time.Duration(n))))
		conn, err := e.engines[0].Client().As("did:plc:idle"+strconv.Itoa(i/idlePerAccount)).OpenEvents(ctx, catbird.WithHeartbeat)
		if err != nil {
			return fmt.Errorf("open idle subscription %d of %d: %w", i+1, n, err)
		}
		e.idle = append(e.idle, conn)
		e.readers.Go(func() {
			for _, err := conn.Next(); err == nil; _, err = conn.Next() {
			}
		})
	}
	return nil
}

// measure warms up, measures one round, and prints the most expensive statements.
func (e *everyday) measure(ctx context.Context, rate float64, d time.Duration) error {
	defer e.throttle(ctx)()
	var load sync.WaitGroup
	load.Go(func() { runCohorts(ctx, e.engines, rate, shortened(warmUp)+d+time.Second) })
	defer load.Wait()
	ctxwait.Sleep(ctx, shortened(warmUp))
	if _, err := e.db.Exec(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
		return fmt.Errorf("reset the statistics: %w", err)
	}
	before, err := e.used(ctx)
	if err != nil {
		return err
	}
	early, start := e.takeSample(0), time.Now()
	ctxwait.Sleep(ctx, d)
	sample := e.takeSample(time.Since(start))
	after, err := e.used(ctx)
	sample.cost = after.per(before, sample.Messages)
	sample.Failed, sample.Error = sample.Failed+early.Failed, cmp.Or(early.Error, sample.Error)
	e.samples = append(e.samples, sample)
	return errors.Join(err, e.printStatements(ctx, sample.Messages))
}

func (e *everyday) close() error {
	for _, conn := range e.idle {
		conn.Close()
	}
	e.readers.Wait()
	return e.chatCluster.close()
}
