package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/internal/workload"
	"catbird/test/harness"
)

// fanOut measures memory per subscriber and deliveries per second, compared with centrifuge.
func (s *suite) fanOut(ctx context.Context) ([]result, error) {
	binary, err := s.buildModule(ctx, "fanout")
	if err != nil {
		return nil, err
	}
	run := func(flags ...string) (result struct{ Bytes, PerSecond float64 }, err error) {
		text, err := commandOutput(ctx, "", nil, binary, flags...)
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
	idle := fmt.Sprint("-connections=", reduced(10_000))
	ours, ourErr := run(idle)
	other, otherErr := run(idle, centrifuge)
	rates, err := s.alternate(ctx,
		deliver("-members=1000", "-burst=32"), deliver("-members=1000", "-burst=32", centrifuge), deliver(), deliver(centrifuge))
	if err := errors.Join(ourErr, otherErr, err); err != nil {
		return nil, err
	}
	return []result{
		{
			Name: "memory of each of 10,000 idle connections / centrifuge", Catbird: fmt.Sprintf("%.0f B", ours.Bytes), Baseline: fmt.Sprintf("%.0f B", other.Bytes),
			Ratio: ours.Bytes / other.Bytes, Target: "<= 0.5", Valid: true, Missed: ours.Bytes > other.Bytes/2,
		},
		compare("deliveries to 1,000 subscribers / centrifuge", 1, rates[0], rates[1]),
		compare("deliveries to 500 pairs / centrifuge", 1, rates[2], rates[3]),
	}, nil
}

// eventLatency measures the time from the response to sendMessage to the event. Node a
// owns the conversations and receives the requests, and the subscribers connect to node b.
func (s *suite) eventLatency(ctx context.Context, bed *testbed) ([]result, error) {
	sender := bed.Nodes()[0]
	receiver, err := bed.Start(ctx, harness.NodeConfig{Name: "b", Env: []string{actorsOff}})
	if err != nil {
		return nil, err
	}
	api, err := catbird.New(catbird.Config{BaseURLs: []string{receiver.URL}, Token: reusableToken})
	if err != nil {
		return nil, err
	}
	defer api.Close()
	settling := shortened(15 * time.Second) // lets the heaps of the nodes reach their full size
	var sent, acknowledged, received timestamps
	load, err := workload.New(workload.Config{
		BaseURLs: []string{"http://" + sender.ClientAddr()}, Token: catbird.HS256([]byte(harness.Secret), ""),
		Conversations: reduced(100), Members: 2, Mix: workload.Mix{workload.SendMessage: 1}, Rate: float64(reduced(1000)), Duration: settling + time.Duration(s.Rounds)*s.For,
		Clients: 64, HTTP: &http.Client{Transport: workload.NewTransport()}, // like catbirdctl load in send-many
		Observe: func(o workload.Operation) {
			sent.add(o.Convo, o.Seq, o.Sent)
			acknowledged.add(o.Convo, o.Seq, o.Done)
		},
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
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // GC pauses in the clients would count as latency
	from := time.Now().Add(settling)
	load.Load(ctx)
	ctxwait.Sleep(ctx, time.Second) // later events count as missing
	delays, missing := received.since(&acknowledged, from)
	latencies, _ := acknowledged.since(&sent, from)
	ratio := quantile(delays, .99) / quantile(latencies, .99)
	rate := float64(len(delays)) / (float64(s.Rounds) * s.For.Seconds())
	return []result{result{
		Name:     "from the response to the event at another node, 1,000 messages a second / the request",
		Ratio:    ratio,
		Baseline: fmt.Sprintf("p50 %.1f ms, p99 %.1f ms", median(latencies), quantile(latencies, .99)),
		Catbird:  fmt.Sprintf("p50 %.1f ms, p99 %.1f ms", median(delays), quantile(delays, .99)),
		Valid:    missing == 0,
		Missed:   rate < 990,
		Notes:    fmt.Sprintf("%.0f messages a second, %d missing", rate, missing),
	}.require(atMost(.4), ratio)}, nil
}

// timestamps records one time for each message. It is safe for concurrent use.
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

// since returns each message's delay from its timestamp in start to its timestamp in t, in
// milliseconds. It omits the delays of messages that started before from. missing is the number of
// messages that are in start but not in t.
func (t *timestamps) since(start *timestamps, from time.Time) (delays []float64, missing int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for message, began := range start.at {
		if at, ok := t.at[message]; !ok {
			missing++
		} else if began.After(from) {
			delays = append(delays, millis(max(0, at.Sub(began))))
		}
	}
	return delays, missing
}
