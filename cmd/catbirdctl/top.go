package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"catbird/router/admin"
	"catbird/router/traffic"
)

const maxTopRows = 100

type topCmd struct {
	Every time.Duration `name:"every" default:"2s" help:"Length of a sample, from 100ms to 1m."`
	Sort  string        `name:"sort" default:"requests" enum:"requests,queue,latency" help:"Order of the rows: requests, queue or latency."`
	Limit int           `name:"limit" default:"10" help:"Maximum number of conversations, and of accounts, up to 100."`
	Once  bool          `name:"once" help:"Print one sample and exit, as with --json or without a terminal."`
	nodeChoice
}

// topRow is the traffic of a conversation, an account or the cluster. Its rates are per second.
type topRow struct {
	ID       string  `json:"id,omitempty"`
	Requests float64 `json:"requests"`
	Writes   float64 `json:"writes"`
	Errors   float64 `json:"errors"`
	Queue    int     `json:"queue"`
	Owner    string  `json:"owner,omitempty"`
	// MeanSeconds and MaxSeconds are the durations of the requests that have ended.
	MeanSeconds float64 `json:"meanSeconds"`
	MaxSeconds  float64 `json:"maxSeconds"`

	timed float64 // the requests in MeanSeconds
}

// topView is the sum of the samples of all nodes.
type topView struct {
	At            time.Time `json:"at"`
	Nodes         []string  `json:"nodes"`    // the nodes whose requests were counted
	Problems      []string  `json:"problems"` // why the other nodes were not counted
	Total         topRow    `json:"total"`
	Conversations []topRow  `json:"conversations"`
	Accounts      []topRow  `json:"accounts"`
}

// Run shows samples until ctx is done or a key is pressed. It fails if no node responds at the start. If nodes stop
// responding later, it keeps trying.
func (c *topCmd) Run(ctx context.Context, t *tool) error {
	if err := checkDuration("--every", c.Every, minWatchInterval, admin.MaxSample); err != nil {
		return err
	}
	if c.Limit < 1 || c.Limit > maxTopRows {
		return fmt.Errorf("--limit: %d is not between 1 and %d", c.Limit, maxTopRows)
	}
	live := !c.Once && !t.json && writesToTerminal(t.out)
	if live {
		fmt.Fprintf(t.err, "Counting requests for %v.\n", c.Every)
	}
	v, err := c.sample(ctx, t)
	if err != nil {
		return err
	}
	if !live {
		return write(t, v, writeTop)
	}
	s, _ := openScreen(t.streams) // the output is known to be a terminal
	defer s.close()
	ctx = s.untilQuit(ctx)
	return refresh(ctx, time.Now(), c.Every, func() error { return s.draw(v.frame) }, func() {
		if v, err = c.sample(ctx, t); err != nil {
			v = topView{At: time.Now(), Problems: []string{err.Error()}}
		}
	})
}

// sample counts the requests on the chosen nodes. It fails only if it cannot list the nodes, or if a node has failed
// and no node has returned a report.
func (c *topCmd) sample(ctx context.Context, t *tool) (topView, error) {
	results, err := onNodes(ctx, t, c.nodeChoice, c.Every+t.timeoutOr(watchTimeout), func(_ admin.Member, node *admin.Client) (traffic.Report, error) {
		return node.Traffic(ctx, c.Every)
	})
	if err != nil {
		return topView{}, err
	}
	v := c.merge(results)
	if len(v.Nodes) == 0 {
		err = failures(results)
	}
	return v, err
}

// merge adds up the nodes' reports. No request is counted twice, because only the node that received a request from the
// client reports it.
func (c *topCmd) merge(results []nodeResult[traffic.Report]) topView {
	v := topView{At: time.Now(), Nodes: []string{}, Problems: []string{}}
	convos, accounts := topRows{}, topRows{}
	for _, r := range results {
		if r.Problem != "" {
			v.Problems = append(v.Problems, r.Problem)
			continue
		}
		v.Nodes = append(v.Nodes, r.Node)
		v.Total.add(r, r.Value.Total)
		convos.add(r, r.Value.Conversations)
		accounts.add(r, r.Value.Accounts)
	}
	v.Conversations, v.Accounts = c.first(convos), c.first(accounts)
	return v
}

type topRows map[string]topRow

func (all topRows) add(from nodeResult[traffic.Report], rows []traffic.Row) {
	for _, row := range rows {
		sum := all[row.ID]
		sum.add(from, row)
		all[row.ID] = sum
	}
}

func (sum *topRow) add(from nodeResult[traffic.Report], row traffic.Row) {
	sum.ID = row.ID
	sum.Queue += row.Queue
	if seconds := from.Value.Seconds; seconds > 0 {
		sum.Requests += float64(row.Requests) / seconds
		sum.Writes += float64(row.Writes) / seconds
		sum.Errors += float64(row.Errors) / seconds
	}
	if row.Seconds > 0 { // nodes of release 0.7 report no durations
		sum.MeanSeconds = (sum.MeanSeconds*sum.timed + row.Seconds) / (sum.timed + float64(row.Requests))
		sum.MaxSeconds, sum.timed = max(sum.MaxSeconds, row.MaxSeconds), sum.timed+float64(row.Requests)
	}
	if sum.Owner == "" || row.Owner == from.Node { // trust the owner itself, because other nodes may have an outdated hint
		sum.Owner = row.Owner
	}
}

// first sorts the rows as --sort requests, and returns at most --limit of them.
func (c *topCmd) first(all topRows) []topRow {
	key := func(r topRow) float64 {
		return map[string]float64{"queue": float64(r.Queue), "latency": r.MaxSeconds}[c.Sort]
	}
	rows := slices.AppendSeq([]topRow{}, maps.Values(all))
	slices.SortFunc(rows, func(a, b topRow) int {
		return cmp.Or(cmp.Compare(key(b), key(a)), cmp.Compare(b.Requests, a.Requests), cmp.Compare(b.Queue, a.Queue), cmp.Compare(a.ID, b.ID))
	})
	return rows[:min(len(rows), c.Limit)]
}

func writeTop(w io.Writer, v topView) error {
	for _, line := range v.lines(unlimited, unlimited, false) {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}
