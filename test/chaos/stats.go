package main

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/internal/workload"
	"catbird/test/faults"
	"catbird/test/linearizability"
)

// isConclusive reports whether an attempt got a conclusive response: success, or a refusal
// according to the API.
func isConclusive(op linearizability.Op) bool {
	return op.Output.Outcome == linearizability.Succeeded || op.Output.Outcome == linearizability.Refused
}

// responseCode returns the response of an attempt; "" is success.
func responseCode(op linearizability.Op) conversation.Code {
	if op.Output.Outcome == linearizability.Unknown && op.Output.Code == "" {
		return noResponse
	}
	return op.Output.Code
}

// noResponse is the code of attempts without a response, because the connection broke or the client
// timed out.
const noResponse conversation.Code = "no response"

// countResponses counts attempts by response, the most frequent first.
func countResponses(ops []linearizability.Op) (out []ResponseCount) {
	n := map[conversation.Code]int{}
	for _, op := range ops {
		n[responseCode(op)]++
	}
	for _, c := range slices.Sorted(maps.Keys(n)) {
		out = append(out, ResponseCount{c, n[c]})
	}
	slices.SortStableFunc(out, func(a, b ResponseCount) int { return b.Count - a.Count })
	return out
}

// countEndpoints counts the conclusive attempts by node or load balancer.
func countEndpoints(ops []linearizability.Op) map[string]int {
	n := map[string]int{}
	for _, op := range ops {
		if isConclusive(op) {
			n[op.Node]++
		}
	}
	return n
}

// latencies returns the latency of the conclusive attempts.
func latencies(ops []linearizability.Op) Latency {
	var all []time.Duration
	for _, op := range ops {
		if isConclusive(op) {
			all = append(all, op.Return-op.Call)
		}
	}
	if len(all) == 0 {
		return Latency{}
	}
	slices.Sort(all)
	at := func(q float64) time.Duration { return all[min(int(q*float64(len(all))), len(all)-1)] }
	return Latency{Count: len(all), P50: at(.5), P99: at(.99), Max: all[len(all)-1]}
}

// splitByFaults separates the attempts that overlap a fault from those that do not.
func splitByFaults(ops []linearizability.Op, windows []faults.Window) (without, during []linearizability.Op) {
	for _, op := range ops {
		if slices.ContainsFunc(windows, func(w faults.Window) bool { return overlaps(w, op.Call, op.Return) }) {
			during = append(during, op)
		} else {
			without = append(without, op)
		}
	}
	return without, during
}

// overlaps reports whether the time from a to b overlaps with the fault.
func overlaps(w faults.Window, a, b time.Duration) bool { return a < w.To && w.From < b }

// gap is the time from one response to a client to the next.
type gap struct {
	from, to time.Duration
	nodes    []string // of the attempts in the gap
}

// clientGaps returns the gaps of every client, including the short pauses between requests. It
// ignores the second copies of requests that clients send twice, which have higher client numbers.
func clientGaps(ops []linearizability.Op) (out []gap) {
	byClient := map[int][]linearizability.Op{}
	for _, op := range ops {
		if op.Client < workload.MaxClients {
			byClient[op.Client] = append(byClient[op.Client], op)
		}
	}
	for _, list := range byClient {
		slices.SortFunc(list, func(a, b linearizability.Op) int { return cmp.Compare(a.Call, b.Call) })
		g := gap{from: list[0].Call}
		for _, op := range list {
			g.nodes = append(g.nodes, op.Node)
			if isConclusive(op) {
				g.to = op.Return
				out = append(out, g)
				g = gap{from: op.Return}
			}
		}
	}
	return out
}

// faultRows summarizes the effect of each kind of fault.
func faultRows(ops []linearizability.Op, windows []faults.Window) (out []FaultRow) {
	all := clientGaps(ops)
	for _, kind := range kindsOf(windows) {
		row := FaultRow{Kind: kind}
		var during, earlier []linearizability.Op
		for _, w := range windows {
			if w.Kind != kind {
				continue
			}
			row.Count++
			earlier = append(earlier, opsBefore(ops, windows, w)...)
			for _, g := range all {
				row.add(w, g)
			}
			for _, op := range ops {
				if overlaps(w, op.Call, op.Return) {
					during = append(during, op)
				}
			}
		}
		row.Requests, row.Before, row.Latency = len(during), latencies(earlier), latencies(during)
		for _, op := range during {
			if !isConclusive(op) {
				row.Failed++
			}
		}
		out = append(out, row)
	}
	return out
}

// add adds a gap that overlaps with the fault. It counts as affected if the client used the faulty
// node.
func (r *FaultRow) add(w faults.Window, g gap) {
	if !overlaps(w, g.from, g.to) {
		return
	}
	if w.Node != "" && slices.ContainsFunc(g.nodes, func(n string) bool { return n == w.Node || n == w.Peer }) {
		r.Affected = max(r.Affected, g.to-g.from)
		return
	}
	r.Unaffected = max(r.Unaffected, g.to-g.from)
}

// kindsOf returns the kinds of faults: first those of [faults.Kinds] in that order, then the others.
func kindsOf(windows []faults.Window) (out []faults.Kind) {
	for _, k := range faults.Kinds {
		if slices.ContainsFunc(windows, func(w faults.Window) bool { return w.Kind == k }) {
			out = append(out, k)
		}
	}
	for _, w := range windows {
		if !slices.Contains(out, w.Kind) {
			out = append(out, w.Kind)
		}
	}
	return out
}

// opsBefore returns the attempts between the previous faults and w.
func opsBefore(ops []linearizability.Op, windows []faults.Window, w faults.Window) (out []linearizability.Op) {
	since := time.Duration(0)
	for _, other := range windows {
		if other.To <= w.From {
			since = max(since, other.To)
		}
	}
	for _, op := range ops {
		if op.Call >= since && op.Return <= w.From {
			out = append(out, op)
		}
	}
	return out
}
