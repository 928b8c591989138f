package main

import "time"

// brief is set by --brief, before the first benchmark starts. Each benchmark then takes all its steps, but with little
// data and for a moment, so its figures mean nothing.
var brief bool

const (
	briefRound = 2 * time.Second
	briefRate  = 40 // messages a second
	briefCount = 50
)

// shortened returns d, or in a brief run at most a second.
func shortened(d time.Duration) time.Duration {
	if brief {
		return min(d, time.Second)
	}
	return d
}

// reduced returns n, or in a brief run at most briefCount.
func reduced(n int) int {
	if brief {
		return min(n, briefCount)
	}
	return n
}

// rateLimit returns the setting RATE_LIMIT_RPS with its default value. In a brief run, it turns the limit off, because
// the few accounts would exceed it.
func rateLimit() string {
	if brief {
		return "RATE_LIMIT_RPS=0"
	}
	return "RATE_LIMIT_RPS=50"
}

// window returns the duration of a round. least is the shortest duration that gives the benchmark a steady figure.
func (o *options) window(least time.Duration) time.Duration { return max(o.For, shortened(least)) }
