package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"
)

const nsid = "/xrpc/blue.catbird.mls."

// Effort is how long and how often each side of a comparison is measured.
type Effort struct {
	Rounds int
	For    time.Duration
}

// side is one side of a comparison. It runs its load for d.
type side func(ctx context.Context, d time.Duration) (sample, error)

// sample is the result of one run of a side.
type sample struct {
	rate, p99 float64 // per second, milliseconds
	errors    int
	firstErr  string
}

// samples are the results of all rounds of a side.
type samples struct {
	rates, p99 []float64
	errors     int
	firstErr   string
}

// String returns the medians, and the lowest and the highest rate.
func (s samples) String() string {
	text := fmt.Sprintf("%.0f/s (%.0f to %.0f)", median(s.rates), slices.Min(s.rates), slices.Max(s.rates))
	if p99 := median(s.p99); p99 > 0 {
		text += fmt.Sprintf(", p99 %.1f ms", p99)
	}
	return text
}

// alternate runs the sides in turn, so that other load on the machine affects all of them. The
// first round is a short warm-up.
func alternate(ctx context.Context, e Effort, sides ...side) ([]samples, error) {
	all := make([]samples, len(sides))
	for round := range e.Rounds + 1 {
		for i, run := range sides {
			d := e.For
			if round == 0 {
				d = e.For / 3
			}
			one, err := run(ctx, d)
			if err != nil {
				return nil, err
			}
			s := &all[i]
			s.errors += one.errors
			s.firstErr = cmp.Or(s.firstErr, one.firstErr)
			if round > 0 {
				s.rates, s.p99 = append(s.rates, one.rate), append(s.p99, one.p99)
			}
		}
	}
	return all, nil
}

// compare returns a row with the ratio of the rates. It must be at least bar; 0: there is no bar.
func compare(name string, bar float64, ours, other samples) Row {
	r := Row{
		Name: name, Ours: ours.String(), Other: other.String(), Ratio: median(ours.rates) / median(other.rates),
		Bar: "none", Comments: fmt.Sprintf("errors %d and %d %s%s", ours.errors, other.errors, ours.firstErr, other.firstErr),
	}
	if bar > 0 {
		r.Bar = fmt.Sprintf(">= %g", bar)
	}
	r.Reached = r.Ratio >= bar && ours.errors == 0
	return r
}

// epochOverHTTP measures P5: getEpoch compared with a gin handler that only returns the same
// response.
func epochOverHTTP(ctx context.Context, n *node, e Effort, g group) (Row, error) {
	path := nsid + "getEpoch?convoId=" + g.id
	answer, err := json.Marshal(map[string]any{"convoId": g.id, "currentEpoch": 0})
	if err != nil {
		return Row{}, err
	}
	gin.SetMode(gin.ReleaseMode)
	engine := gin.New()
	engine.GET(nsid+"getEpoch", func(c *gin.Context) { c.Data(http.StatusOK, "application/json", answer) })
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return Row{}, err
	}
	empty := &http.Server{Handler: engine, ReadHeaderTimeout: 5 * time.Second}
	done := make(chan error, 1)
	go func() { done <- empty.Serve(ln) }()
	defer func() {
		empty.Close()
		<-done
	}()
	next := func(buf *bytes.Buffer, c, _ int) { writeGet(buf, path, g.tokens[c%len(g.tokens)]) }
	all, err := alternate(ctx, e,
		Plan{Address: n.address, Connections: 64, Next: next}.side,
		Plan{Address: ln.Addr().String(), Connections: 64, Next: next}.side)
	if err != nil {
		return Row{}, fmt.Errorf("P5: %w", err)
	}
	return compare("P5 getEpoch over HTTP / empty gin handler", .8, all[0], all[1]), nil
}
