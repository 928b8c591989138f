package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

func printFailures(w io.Writer, failures []nodeFailure) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(t, "node\twas\towned\ttaken over by\tafter\tback after\towns again\trequests\tretried\tfailed\tslowest\tevents\tdelivery p50\tmax\t\n")
	for _, e := range failures {
		fmt.Fprintf(t, "%s\t%s\t%d\t%s\t%s\t%s\t%d of %d\t%d\t%d\t%d\t%s\t%d\t%v\t%s\t\n", e.Node, e.Action, e.Owned, e.newOwners(),
			formatSeconds(e.TakeoverTime), formatSeconds(e.RestartTime), e.Regained, e.Share, e.Requests, e.Retried, e.Failed, formatSeconds(e.Slowest),
			e.Live.count, e.Live.median, formatSeconds(e.Live.slowest))
	}
	return t.Flush()
}

// impact describes the effect on clients.
func (e *nodeFailure) impact() string {
	text := fmt.Sprintf("%d failed, %d had to be retried, the slowest took %s", e.Failed, e.Retried, formatSeconds(e.Slowest))
	if e.Example != nil {
		text += "; for example: " + e.Example.Error()
	}
	return text
}

func formatConversations(n int) string {
	if n == 1 {
		return "1 conversation"
	}
	return fmt.Sprintf("%d conversations", n)
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.2fs", d.Seconds()) }

// newOwners lists how many conversations each node has taken over.
func (e *nodeFailure) newOwners() string {
	var parts []string
	left := e.Owned
	for _, name := range slices.Sorted(maps.Keys(e.NewOwners)) {
		parts = append(parts, fmt.Sprintf("%s %d", name, e.NewOwners[name]))
		left -= e.NewOwners[name]
	}
	if left > 0 {
		parts = append(parts, fmt.Sprintf("none yet %d", left))
	}
	return strings.Join(parts, ", ")
}
