package network

import (
	"errors"
	"net"
	"testing"
	"time"
)

// connectHosts returns both ends of a connection from a to b.
func connectHosts(t *testing.T, a, b *Host) (atA, atB net.Conn) {
	t.Helper()
	var l net.Listener
	if err := b.ns.do(func() (err error) { l, err = net.Listen("tcp", b.Addr+":0"); return err }); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	atA, err := a.DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { atA.Close() })
	if atB, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { atB.Close() })
	return atA, atB
}

// arrives reports whether data arrives at the other end of a connection in time.
func arrives(t *testing.T, from, to net.Conn, within time.Duration) bool {
	t.Helper()
	if _, err := from.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := to.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	_, err := to.Read(make([]byte, 64))
	return err == nil
}

func TestBlock(t *testing.T) {
	n := newNetwork(t, 3)
	a, b, c := n.Hosts()[0], n.Hosts()[1], n.Hosts()[2]
	atA, atB := connectHosts(t, a, b)
	if !arrives(t, atA, atB, 10*time.Second) {
		t.Fatal("no data arrives")
	}
	if err := a.Block(b); err != nil {
		t.Fatal(err)
	}
	if arrives(t, atA, atB, 300*time.Millisecond) {
		t.Error("data from a to b arrives")
	}
	if !arrives(t, atB, atA, 10*time.Second) {
		t.Error("data from b to a does not arrive")
	}
	if err := tryDial(a.DialContext, listenOn(t, c), successTimeout); err != nil {
		t.Errorf("a cannot connect to c: %v", err)
	}
	for range 2 { // Unblock is idempotent
		if err := a.Unblock(b); err != nil {
			t.Fatal(err)
		}
	}
	if !arrives(t, atA, atB, 10*time.Second) {
		t.Error("data from a to b is still dropped")
	}
}

func TestThrottle(t *testing.T) {
	n := newNetwork(t, 3)
	a, b, c := n.Hosts()[0], n.Hosts()[1], n.Hosts()[2]
	err := a.Throttle(b, 8_000)
	if errors.Is(err, errNoThrottle) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	atA, atB := connectHosts(t, a, b)
	if _, err := atA.Write(make([]byte, 20_000)); err != nil { // takes 20 s at this bandwidth
		t.Fatal(err)
	}
	if receivesBytes(t, atB, 20_000, time.Second) {
		t.Error("b received data too early")
	}
	atA, atC := connectHosts(t, a, c)
	if _, err := atA.Write(make([]byte, 20_000)); err != nil {
		t.Fatal(err)
	}
	if !receivesBytes(t, atC, 20_000, 10*time.Second) {
		t.Error("the connection to c is throttled, too")
	}
	for range 2 {
		if err := a.Unthrottle(); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.Throttle(b, 8_000); err != nil {
		t.Errorf("throttle again: %v", err)
	}
	if err := a.Unthrottle(); err != nil {
		t.Fatal(err)
	}
	atA, atB = connectHosts(t, a, b)
	if _, err := atA.Write(make([]byte, 20_000)); err != nil {
		t.Fatal(err)
	}
	if !receivesBytes(t, atB, 20_000, 10*time.Second) {
		t.Error("the connection to b is still throttled")
	}
}

func receivesBytes(t *testing.T, c net.Conn, want int, within time.Duration) bool {
	t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	for buf := make([]byte, 4096); want > 0; {
		n, err := c.Read(buf)
		if err != nil {
			return false
		}
		want -= n
	}
	return true
}
