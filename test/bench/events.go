package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/events"
	"catbird/internal/workload"
	"catbird/persistence"
	"catbird/persistence/redis"
	"catbird/test/harness"
	"catbird/test/servers"
)

// fanOut measures P14: memory and deliveries of subscriptions, compared with centrifuge.
func (p *programs) fanOut(ctx context.Context, e Effort) ([]Row, error) {
	program, err := p.buildModule(ctx, "fanout")
	if err != nil {
		return nil, err
	}
	run := func(flags ...string) (result struct{ Bytes, PerSecond float64 }, err error) {
		text, err := output(ctx, "", nil, program, flags...)
		if err == nil {
			err = json.Unmarshal(text, &result)
		}
		return result, err
	}
	deliver := func(flags ...string) side {
		return func(_ context.Context, d time.Duration) (sample, error) {
			result, err := run(append(flags, "-duration="+(d/2).String())...)
			return sample{rate: result.PerSecond}, err
		}
	}
	const centrifuge = "-side=centrifuge"
	ours, ourErr := run("-connections=10000")
	other, otherErr := run("-connections=10000", centrifuge)
	rates, err := alternate(ctx, e,
		deliver("-members=1000", "-burst=32"), deliver("-members=1000", "-burst=32", centrifuge), deliver(), deliver(centrifuge))
	if err := errors.Join(ourErr, otherErr, err); err != nil {
		return nil, err
	}
	return []Row{
		{
			Name: "P14 memory of each of 10,000 idle connections / centrifuge", Ours: fmt.Sprintf("%.0f B", ours.Bytes), Other: fmt.Sprintf("%.0f B", other.Bytes),
			Ratio: ours.Bytes / other.Bytes, Bar: "<= 0.5", Reached: ours.Bytes <= other.Bytes/2,
		},
		compare("P14 deliveries to 1,000 subscribers / centrifuge", 1, rates[0], rates[1]),
		compare("P14 deliveries to 500 pairs / centrifuge", 1, rates[2], rates[3]),
	}, nil
}

// eventLatency measures P15: the time from the response to sendMessage to the event. Node a
// owns the conversations and receives the requests, and the subscribers are at node b.
func (p *programs) eventLatency(ctx context.Context, e Effort) (rows []Row, err error) {
	url, drop, err := p.newDatabase(ctx, "events")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, drop()) }()
	rd, err := servers.StartRedis()
	if err != nil {
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	defer rd.Close()
	bed, err := startTestbed(ctx, p.path("catbird-server"), url, rd.URL(), 5*time.Second, "a")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, bed.close()) }()
	sender := bed.Nodes()[0]
	receiver, err := bed.Start(ctx, harness.NodeConfig{Name: "b", Env: []string{actorsOff}})
	if err != nil {
		return nil, err
	}
	api, err := newClient("http://" + receiver.Clients())
	if err != nil {
		return nil, err
	}
	defer api.Close()
	const warmUp = 15 * time.Second // until the heaps of the nodes have their full size
	var acknowledged, received timestamps
	load, err := workload.New(workload.Config{
		BaseURLs: []string{"http://" + sender.Clients()}, Token: catbird.HS256([]byte(harness.Secret), ""),
		Conversations: 100, Members: 2, Mix: workload.Mix{workload.SendMessage: 1}, Rate: 1000, Duration: warmUp + time.Duration(e.Rounds)*e.For,
		Clients: 64, HTTP: &http.Client{Transport: workload.NewTransport()}, // like catbirdctl load in P1
		Observe: func(o workload.Operation) { acknowledged.add(o.Convo, o.Seq, o.Done) },
	})
	if err != nil {
		return nil, err
	}
	defer load.Close()
	if err := errors.Join(bed.AwaitAgreement(ctx), load.Prepare(ctx)); err != nil {
		return nil, err
	}
	for _, g := range load.Groups() {
		if err := g.Accept(ctx, load.Client()); err != nil { // also creates the sessions
			return nil, err
		}
	}
	var readers sync.WaitGroup
	defer readers.Wait()
	for _, g := range load.Groups() {
		conn, err := api.As(g.Members[1]).OpenEvents(ctx)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		readers.Go(func() {
			for e, err := conn.Next(); err == nil; e, err = conn.Next() {
				if e.Kind == catbird.EventMessage {
					received.add(e.ConvoID, e.Message.Seq, time.Now())
				}
			}
		})
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the clients' collections would count as latency
	from := time.Now().Add(warmUp)
	load.Load(ctx)
	harness.Sleep(ctx, time.Second) // later events count as missing
	delays := received.since(&acknowledged, from)
	rate := float64(len(delays.Latencies)) / (float64(e.Rounds) * e.For.Seconds())
	return []Row{{
		Name: "P15 from the response to the event at another node, 1,000 messages a second", Bar: "p99 < 10 ms",
		Ours:     fmt.Sprintf("p50 %.1f ms, p99 %.1f ms", delays.Quantile(.5).Seconds()*1e3, delays.Quantile(.99).Seconds()*1e3),
		Reached:  rate >= 990 && delays.Errors == 0 && delays.Quantile(.99) < 10*time.Millisecond,
		Comments: fmt.Sprintf("%.0f messages a second, %d missing", rate, delays.Errors),
	}}, nil
}

// timestamps records when something happened to messages.
type timestamps struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (t *timestamps) add(convo string, seq int64, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.at == nil {
		t.at = map[string]time.Time{}
	}
	t.at[fmt.Sprint(convo, " ", seq)] = at
}

// since returns the time from the start of each message to its timestamp in t, for messages after from.
func (t *timestamps) since(start *timestamps, from time.Time) (delays Load) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for message, began := range start.at {
		if at, ok := t.at[message]; !ok {
			delays.Errors++
		} else if began.After(from) {
			delays.Latencies = append(delays.Latencies, max(0, at.Sub(began)))
		}
	}
	slices.Sort(delays.Latencies)
	return delays
}

// publishingCost measures P16: the CPU time that publishing adds to a message without
// subscribers. Appends come as in P1, 32 messages every 5 ms, but store nothing: the noise of a
// database would be larger than the difference.
func publishingCost(ctx context.Context, e Effort) ([]Row, error) {
	server, err := servers.StartRedis()
	if err != nil {
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	defer server.Close()
	client, err := redis.New(redis.Config{URL: server.URL(), Logger: quiet()})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	hub := events.New(events.Config{Channels: redis.NewChannels(client, "bench"), Logger: quiet()})
	hub.Start()
	defer hub.Stop(ctx)
	alone := events.New(events.Config{Logger: quiet()})
	alone.Start()
	defer alone.Stop(ctx)
	batches := make([]*conversation.WriteBatch, 32)
	for i := range batches {
		batches[i] = &conversation.WriteBatch{Convo: convoID(i), Rows: []conversation.Row{{ID: convoID(i), Sender: convoID(i), Ciphertext: make([]byte, 1024)}}}
	}
	defer runtime.KeepAlive(make([]byte, 16<<20)) // an eighth of the ballast with which catbird-server collects garbage less often
	appendTo := func(store persistence.Store) side {
		return func(ctx context.Context, d time.Duration) (sample, error) {
			before, messages := ownCPUTime(), 0
			for start := time.Now(); time.Since(start) < d/2 && harness.Sleep(ctx, 5*time.Millisecond); messages += len(batches) {
				if _, err := store.Append(ctx, batches); err != nil {
					return sample{}, err
				}
			}
			return sample{rate: float64(messages) / (ownCPUTime() - before).Seconds()}, nil
		}
	}
	sides, err := alternate(ctx, e, appendTo(discard{}), appendTo(events.NewStore(discard{}, alone)), appendTo(events.NewStore(discard{}, hub)))
	if err != nil {
		return nil, err
	}
	var rows []Row
	for i, where := range []string{"on a single node", "through Redis"} {
		with, without := 1e6/median(sides[i+1].rates), 1e6/median(sides[0].rates)
		rows = append(rows, Row{
			Name: "P16 CPU time of a message while nobody is subscribed, events " + where + " / none",
			Ours: fmt.Sprintf("%.1f µs", with), Other: fmt.Sprintf("%.1f µs", without),
			Bar: "<= 10 µs more", Reached: with-without <= 10,
		})
	}
	return rows, nil
}

// discard is a store that accepts all appends.
type discard struct{ persistence.Store }

func (discard) Append(_ context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	return slices.Repeat([]persistence.AppendOutcome{persistence.Appended}, len(batches)), nil
}

func ownCPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
