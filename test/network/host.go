package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
)

// Host is a host of a [Network] on which processes run. Its methods are safe for concurrent
// use.
type Host struct {
	// Addr is the host's IP address.
	Addr string

	ns *namespace
}

// Do calls f on the host, on a thread of its own: sockets that f opens and processes that it
// starts belong to the host.
func (h *Host) Do(f func() error) error { return h.ns.do(f) }

// Listen listens on a free port of the host's loopback interface, so that processes on the host can
// connect to this process.
func (h *Host) Listen() (l net.Listener, err error) {
	err = h.ns.do(func() (err error) {
		l, err = net.Listen("tcp", "127.0.0.1:0")
		return err
	})
	return l, err
}

// DialContext connects to an IP address from the host.
func (h *Host) DialContext(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = h.ns.do(func() (err error) {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// unusedMAC is a hardware address that no host has. Packets to it are dropped.
const unusedMAC = "02:00:00:00:00:ff"

// Block drops all packets from h to the other host until Unblock. Packets in the other
// direction still arrive.
func (h *Host) Block(to *Host) error {
	return h.ns.ip("neigh replace " + to.Addr + " lladdr " + unusedMAC + " dev eth0 nud permanent")
}

// Unblock reverts Block. It does nothing if no packets are dropped.
func (h *Host) Unblock(to *Host) error {
	return h.ns.ip("neigh flush to " + to.Addr + " dev eth0 nud permanent")
}

// errNoThrottle means that this machine cannot limit bandwidth.
var errNoThrottle = errors.New("limiting bandwidth needs the program tc and a kernel with htb and u32")

// Throttle limits the bandwidth from h to the other host until Unthrottle. Packets beyond it are
// queued, and dropped when the queue is full. h can throttle traffic to only one host at a time.
// Throttle returns an error if this machine does not support it.
func (h *Host) Throttle(to *Host, bitsPerSecond int) error {
	if _, err := exec.LookPath("tc"); err != nil {
		return fmt.Errorf("%w: %w", errNoThrottle, err)
	}
	err := h.ns.batch("tc",
		removeQdisc,
		"qdisc replace dev eth0 root handle 1: htb default 1 r2q 1",
		"class add dev eth0 parent 1: classid 1:1 htb rate 10gbit quantum 60000",
		fmt.Sprintf("class add dev eth0 parent 1: classid 1:2 htb rate %dbit quantum 1500", bitsPerSecond),
		"qdisc add dev eth0 parent 1:2 handle 2: pfifo limit 64",
		"filter add dev eth0 parent 1: protocol ip prio 1 u32 match ip dst "+to.Addr+"/32 flowid 1:2",
	)
	if err != nil {
		_ = h.Unthrottle() // some commands may have succeeded
		return fmt.Errorf("%w: %w", errNoThrottle, err)
	}
	return nil
}

const removeQdisc = "qdisc replace dev eth0 root noqueue"

// Unthrottle reverts Throttle. It does nothing if no host is throttled.
func (h *Host) Unthrottle() error { return h.ns.batch("tc", removeQdisc) }
