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

func printEvents(w io.Writer, events []event) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(t, "node\twas\towned\ttaken over by\tafter\tback after\towns again\trequests\tretried\tfailed\tslowest\tevents\tdelivery p50\tmax\t\n")
	for _, e := range events {
		fmt.Fprintf(t, "%s\t%s\t%d\t%s\t%s\t%s\t%d of %d\t%d\t%d\t%d\t%s\t%d\t%v\t%s\t\n", e.Node, e.What, e.Owned, e.newOwners(),
			seconds(e.Took), seconds(e.Back), e.Regained, e.Share, e.Requests, e.Retried, e.Failed, seconds(e.Slowest),
			e.Live.count, e.Live.median, seconds(e.Live.slowest))
	}
	return t.Flush()
}

// impact says what clients noticed.
func (e *event) impact() string {
	text := fmt.Sprintf("%d failed, %d had to be retried, the slowest took %s", e.Failed, e.Retried, seconds(e.Slowest))
	if e.Example != nil {
		text += "; for example: " + e.Example.Error()
	}
	return text
}

func conversations(n int) string {
	if n == 1 {
		return "1 conversation"
	}
	return fmt.Sprintf("%d conversations", n)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2fs", d.Seconds()) }

// newOwners lists how many conversations each node has taken over.
func (e *event) newOwners() string {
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
