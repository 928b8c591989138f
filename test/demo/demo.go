package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"sync"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/internal/workload/transcripts"
	"catbird/test/harness"
)

// demo replays groups, runs the scenario and prints what happens.
type demo struct {
	cluster *cluster
	groups  []*transcripts.Transcript // the first one leads the scenario

	mu  sync.Mutex
	out io.Writer
}

func newDemo(out io.Writer, c *cluster) *demo {
	return &demo{out: out, cluster: c, groups: []*transcripts.Transcript{transcripts.Large().Unique(), transcripts.Small().Unique()}}
}

func (s *demo) printLine(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintln(s.out, line)
}

// play replays the recorded groups. In a cluster of several nodes the scenario runs
// at the same time.
func (s *demo) play(ctx context.Context) error {
	s.printLine(fmt.Sprintf("%d nodes run in this process, with an embedded database and an embedded Redis:", len(s.cluster.names)))
	for _, name := range s.cluster.names {
		a := s.cluster.addresses[name]
		s.printLine(fmt.Sprintf("  %s  clients %s  admin %s", name, a.clients, a.internal))
	}
	if len(s.cluster.names) == 1 {
		return s.replay(ctx, nil)
	}
	sc, err := newScenario(ctx, s.cluster, []string{s.groups[0].GroupID, s.groups[1].GroupID}, s.printLine)
	if err != nil {
		return err
	}
	var failures []nodeFailure
	g, both := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		failures, err = sc.run(both)
		return err
	})
	g.Go(func() error { return s.replay(both, sc) })
	if err := g.Wait(); err != nil {
		return err
	}
	if err := printFailures(s.out, failures); err != nil {
		return err
	}
	if err := s.cluster.checkIntegrity(ctx); err != nil {
		return err
	}
	s.printLine("\nevery epoch has one commit, and no log has a gap")
	return nil
}

// replay replays the groups, in step with the scenario if there is one, and reads
// them back as every member.
func (s *demo) replay(ctx context.Context, sc *scenario) error {
	cfg := catbird.Config{
		BaseURLs: []string{"http://cluster"}, Token: s.cluster.token(), HTTP: s.cluster.httpClient(),
		Attempts: clientAttempts, AttemptTimeout: clientAttemptTimeout,
	}
	beforeStep := func(context.Context, string, int, int) error { return nil }
	if sc != nil {
		cfg.Observe, beforeStep = sc.meter.observe, sc.beforeStep
	}
	api, err := catbird.New(cfg)
	if err != nil {
		return err
	}
	defer api.Close()
	ledger := workload.NewLedger()
	g, each := errgroup.WithContext(ctx)
	for _, t := range s.groups {
		g.Go(func() error {
			s.printLine(fmt.Sprintf("%s: %d steps of a recorded group of %d MLS clients", t.Name, len(t.Steps), len(t.Accounts)))
			r := workload.NewReplay(ledger, api, t)
			err := r.Play(each, func(ctx context.Context, step, total int) error { return beforeStep(ctx, t.GroupID, step, total) })
			if err != nil {
				return err
			}
			s.printLine(t.Name + ": replayed, and verified as every member")
			return r.Verify(each, api)
		})
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("replaying the recorded groups: %w", err)
	}
	v := ledger.Verify(ctx, api)
	if !v.OK() {
		return fmt.Errorf("replaying the recorded groups: %s %+v", v.Summary(), v.Findings)
	}
	s.printLine("recorded groups: " + v.Summary())
	return nil
}

// httpClient sends requests through the load balancer.
func (c *cluster) httpClient() *http.Client { return &http.Client{Transport: c.Balancer} }

func (c *cluster) token() catbird.TokenSource { return catbird.HS256([]byte(c.tokenKey), "") }

// printHints prints requests that work when they are pasted into a shell, each addressed to a
// different node.
func (s *demo) printHints() error {
	group := s.groups[1]
	member, epoch := group.Steps[0].By, int64(0)
	for _, step := range group.Steps {
		epoch = max(epoch, step.EpochAfter)
	}
	token, err := harness.Token(s.cluster.tokenKey, member)
	if err != nil {
		return err
	}
	names := s.cluster.names
	node := func(i int) addresses { return s.cluster.addresses[names[i%len(names)]] }
	api := func(i int) string { return node(i).clients + "/xrpc/" + catbird.Prefix }
	text := base64.StdEncoding.EncodeToString([]byte("only its members could read this"))
	const tool = "bin/catbirdctl" // make run builds it
	fmt.Fprintf(s.out, `
Requests to try in another terminal. As a member of one of the groups:

  curl -H 'Authorization: Bearer %s' '%sgetConvos'

  curl -H 'Authorization: Bearer %s' '%sgetMessages?convoId=%s&limit=2'

  curl -H 'Authorization: Bearer %s' -H 'Content-Type: application/json' -d '{"convoId":"%s","epoch":%d,"ciphertext":{"$bytes":"%s"}}' '%ssendMessage'

With a token for any other account:

  JWT_SECRET=%s %s token --url=%s did:plc:alice

As an operator:

  curl %s/health
`, token, api(0), token, api(1), group.GroupID, token, group.GroupID, epoch, text, api(2), s.cluster.tokenKey, tool, node(0).clients, node(0).clients)
	if len(names) == 1 {
		fmt.Fprintf(s.out, "  CLUSTER_SECRET=%s %s --node=%s actors\n", s.cluster.adminKey, tool, node(0).internal)
	} else {
		fmt.Fprintf(s.out, "\n  export CATBIRD_NODE=%s CLUSTER_SECRET=%s\n  %s nodes\n  %s owner %s\n  %s watch\n",
			node(0).internal, s.cluster.adminKey, tool, tool, group.GroupID, tool)
	}
	s.printLine("\nPress Ctrl-C to stop the cluster.")
	return nil
}
