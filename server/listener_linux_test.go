package server_test

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"catbird/events"
	"catbird/test/harness"
)

func TestKernelHoldsLittleForASubscriberThatStopsReading(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.SQLite(t))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewAcceptedGroup(t, c, 2)
	stalled, err := c.As(g.Members[1]).OpenEvents(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stalled.Close()
	for range 24 {
		send(t, c, g, strings.Repeat("x", events.MaxCiphertext))
	}
	if queued := queuedInKernel(t, n.ClientAddr()); queued == 0 || queued > 256<<10 {
		t.Errorf("the kernel holds %d KiB for the subscriber, want 1 to 256", queued>>10)
	}
}

// queuedInKernel returns the number of bytes in the send queues of the connections that address has accepted.
func queuedInKernel(t *testing.T, address string) (total int64) {
	t.Helper()
	local, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); strings.HasSuffix(f[1], fmt.Sprintf(":%04X", local.Port)) {
			queued, err := strconv.ParseInt(f[4][:8], 16, 64)
			if err != nil {
				t.Fatal(err)
			}
			total += queued
		}
	}
	return total
}
