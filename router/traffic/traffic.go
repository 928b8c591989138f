// Package traffic finds the busiest conversations and accounts of a node.
//
// The router reports each request to a [Counter]. Requests are counted only while an operator takes a
// sample, and nothing is kept afterward. A sample has a fixed number of entries. Counts are exact while all
// conversations and accounts fit. Otherwise, each is too low by at most 1/2048 of the node's requests.
package traffic

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxSamples limits the samples that run at the same time, because each adds to the cost of a request.
	maxSamples = 4
	// maxRows is how many conversations, and how many accounts, a report selects by requests, by queue length and by latency.
	maxRows = 100
)

// ErrBusy is returned while too many samples are running.
var ErrBusy = errors.New("too many samples of the traffic are running")

// Source is the conversation and the account of a request. Either is "" if the request has none.
type Source struct{ Convo, Account string }

// Request is a request that has ended.
type Request struct {
	Source
	// Write is true for a change that the conversation orders, such as a message or a commit.
	Write    bool
	Failed   bool
	Duration time.Duration
}

// Counts are the requests that ended during a sample.
type Counts struct {
	Requests int `json:"requests"`
	Writes   int `json:"writes"`
	Errors   int `json:"errors"`
	// Seconds is the sum of their durations, and MaxSeconds the longest.
	Seconds    float64 `json:"seconds"`
	MaxSeconds float64 `json:"maxSeconds"`
}

func (c *Counts) add(r Request) {
	c.Requests++
	c.Seconds += r.Duration.Seconds()
	c.MaxSeconds = max(c.MaxSeconds, r.Duration.Seconds())
	if r.Write {
		c.Writes++
	}
	if r.Failed {
		c.Errors++
	}
}

// Row is the traffic of a conversation, an account or a whole node.
type Row struct {
	ID string `json:"id,omitempty"`
	Counts
	// Queue is the number of writes that were waiting or being stored at the end of the sample.
	Queue int `json:"queue"`
	// Owner is the node with the conversation's actor, or "" on the direct path. [Counter] does not set it.
	Owner string `json:"owner,omitempty"`
}

// Report is the result of a sample. Its lists have the entries with the most requests, the longest queues and the slowest requests.
type Report struct {
	Seconds       float64 `json:"seconds"`
	Total         Row     `json:"total"`
	Conversations []Row   `json:"conversations"`
	Accounts      []Row   `json:"accounts"`
}

// Counter counts the requests of a node. The zero value is ready, and it is safe for concurrent use.
type Counter struct {
	sampling atomic.Bool // lets Count skip the lock

	mu      sync.Mutex
	samples []*sample
	// queued counts the writes in progress. It is also updated while no sample runs, so that a sample finds writes that
	// have been stuck for a while. The limit of requests in flight bounds its size.
	queued map[Source]int
}

type sample struct {
	total            Counts
	convos, accounts tally
}

// Enqueue records that a write has begun. The caller must call [Counter.Dequeue] when it ends.
func (c *Counter) Enqueue(s Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queued == nil {
		c.queued = map[Source]int{}
	}
	c.queued[s]++
}

// Dequeue records that a write has ended.
func (c *Counter) Dequeue(s Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.queued[s]; n > 1 {
		c.queued[s] = n - 1
	} else {
		delete(c.queued, s)
	}
}

// Count adds a request to the running samples.
func (c *Counter) Count(r Request) {
	if !c.sampling.Load() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.samples {
		s.total.add(r)
		s.convos.add(r.Convo, r)
		s.accounts.add(r.Account, r)
	}
}

// Sample counts requests until ctx is done. Its only error is [ErrBusy].
func (c *Counter) Sample(ctx context.Context) (Report, error) {
	s, err := c.begin()
	if err != nil {
		return Report{}, err
	}
	began := time.Now()
	<-ctx.Done()
	convos, accounts, queue := c.end(s)
	return Report{
		Seconds: time.Since(began).Seconds(), Total: Row{Counts: s.total, Queue: queue},
		Conversations: busiest(s.convos, convos), Accounts: busiest(s.accounts, accounts),
	}, nil
}

func (c *Counter) begin() (*sample, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.samples) == maxSamples {
		return nil, ErrBusy
	}
	s := &sample{convos: tally{}, accounts: tally{}}
	c.samples = append(c.samples, s)
	c.sampling.Store(true)
	return s, nil
}

// end stops a sample, and returns the current queues.
func (c *Counter) end(s *sample) (convos, accounts map[string]int, total int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.samples = slices.DeleteFunc(c.samples, func(other *sample) bool { return other == s })
	c.sampling.Store(len(c.samples) > 0)
	convos, accounts = map[string]int{}, map[string]int{}
	for source, n := range c.queued {
		convos[source.Convo] += n
		accounts[source.Account] += n
		total += n
	}
	return convos, accounts, total
}

// busiest returns the maxRows entries with the most requests, and up to maxRows others each with the longest queues
// and the slowest requests.
func busiest(counted tally, queues map[string]int) []Row {
	rows := make([]Row, 0, len(counted)+len(queues))
	for id, e := range counted {
		rows = append(rows, Row{ID: id, Counts: e.Counts, Queue: queues[id]})
	}
	for id, n := range queues {
		if counted[id] == nil {
			rows = append(rows, Row{ID: id, Queue: n})
		}
	}
	slices.SortFunc(rows, func(a, b Row) int { return cmp.Compare(b.Requests, a.Requests) })
	if len(rows) <= maxRows {
		return rows
	}
	others := rows[maxRows:]
	slices.SortFunc(others, func(a, b Row) int { return cmp.Compare(b.Queue, a.Queue) })
	waiting := 0
	for waiting < min(maxRows, len(others)) && others[waiting].Queue > 0 {
		waiting++
	}
	others = slices.DeleteFunc(others[waiting:], func(r Row) bool { return r.Seconds == 0 })
	slices.SortFunc(others, func(a, b Row) int { return cmp.Compare(b.MaxSeconds, a.MaxSeconds) })
	return rows[:maxRows+waiting+min(maxRows, len(others))]
}
