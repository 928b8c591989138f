package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"time"

	"golang.org/x/sync/errgroup"

	"catbird/internal/workload"
)

// chatTail is how long a node works on a message after it was sent: the push query follows after 5 s,
// and the update of unread counts after 10 s.
const chatTail = 12 * time.Second

// chatOnline measures conversations in which everybody is online and reads, at full load; see [workload.Config.Chat].
func (s *suite) chatOnline(ctx context.Context) (results []result, err error) {
	base, baseDir, err := s.baseline(ctx)
	if err != nil {
		return nil, err
	}
	binary, err := s.buildModule(ctx, "jetstream")
	if err != nil {
		return nil, err
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	var clusters [4]chatCluster
	var streams [2]jetStreamChat
	var setup errgroup.Group
	setup.SetLimit(2) // JetStream waits for the disk while the clusters start in turn
	for i, positions := range []string{"file", "memory"} {
		defer func() { err = errors.Join(err, streams[i].close()) }()
		setup.Go(func() error { return streams[i].start(ctx, binary, positions) })
	}
	for i, dir := range []string{s.dir, s.dir, baseDir, baseDir} {
		defer func() { err = errors.Join(err, clusters[i].close()) }()
		setup.Go(func() error { return clusters[i].startOnline(ctx, dir, 1+i%2*2) })
	}
	if err := setup.Wait(); err != nil {
		return nil, err
	}
	one, three := &chatSide{name: "one node", system: &clusters[0]}, &chatSide{name: "three nodes", system: &clusters[1]}
	old, oldThree := &chatSide{name: "one node of " + base, system: &clusters[2]}, &chatSide{name: "three nodes of " + base, system: &clusters[3]}
	files, memory := &chatSide{name: "JetStream, positions in files", system: &streams[0]}, &chatSide{name: "JetStream, positions in memory", system: &streams[1]}
	sides := []*chatSide{one, old, three, oldThree, files, memory}
	var order []*chatSide
	for range min(s.Rounds, maxClusterRounds) {
		order = append(order, sides...)
	}
	if err := runOnlineRounds(ctx, order, s.window(chatTail)); err != nil {
		return nil, err
	}
	if err := errors.Join(clusters[0].verify(ctx), clusters[1].verify(ctx)); err != nil {
		return nil, err
	}
	for _, side := range sides {
		results = append(results, side.result())
	}
	const rate = "messages per second"
	scaling := three.against(one, rate, perSecond)
	return append(results,
		one.mustKeep(atLeast(keptShare), old, rate, perSecond), three.mustKeep(atLeast(keptShare), oldThree, rate, perSecond),
		scaling.aim(atLeast(.8), scaling.Ratio), one.against(files, rate, perSecond), one.against(memory, rate, perSecond),
	), nil
}

// startOnline starts a cluster with a bucket and a push webhook, and subscribes all its accounts.
func (c *chatCluster) startOnline(ctx context.Context, dir string, nodes int) error {
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	c.closers, c.transport, c.notifications = append(c.closers, webhook.Close), workload.NewTransport(), "push_notifications_total"
	settings := append(c.startBucket(), "PUSH_WEBHOOK_URL="+webhook.URL, "PUSH_WEBHOOK_SECRET="+base64.StdEncoding.EncodeToString(make([]byte, 32)))
	if err := c.start(ctx, dir, layout{nodes: nodes, settings: settings}); err != nil {
		return err
	}
	conversations := reduced(chatConversations)
	if err := c.addEngine(ctx, workload.Config{Conversations: conversations, DIDs: workload.SimulatedAccounts(conversations, chatMembers), Clients: 64}); err != nil {
		return err
	}
	return c.settle(ctx)
}

// runOnlineRounds runs one round of each side. The cost of a round is read after the next round, so that it includes
// the work that follows its last messages. Consecutive sides must therefore use different systems, and the last side
// must do no work after its last message.
func runOnlineRounds(ctx context.Context, order []*chatSide, d time.Duration) error {
	finishPrevious := func() error { return nil }
	for _, side := range order {
		fmt.Fprintln(os.Stderr, " ", side.name)
		before, err := side.system.used(ctx)
		if err != nil {
			return err
		}
		sample, err := side.system.load(ctx, chatRound{duration: d})
		if err := errors.Join(err, finishPrevious()); err != nil {
			return err
		}
		finishPrevious = func() error {
			after, err := side.system.used(ctx)
			sample.cost = after.per(before, sample.Messages)
			side.samples = append(side.samples, sample)
			return err
		}
	}
	return finishPrevious()
}
