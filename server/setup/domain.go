package setup

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"catbird/server/config"
)

const (
	lookupTimeout = 15 * time.Second
	probeTimeout  = 3 * time.Second
)

// CheckDomain returns an error if SERVICE_DOMAIN has no address, or one that does not seem to lead to this machine.
// Behind a proxy, or while a node has the public ports, every address is accepted.
func CheckDomain(ctx context.Context, site config.Site) error {
	if site.Domain == "" {
		return nil
	}
	lookup, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupNetIP(lookup, "ip", site.Domain)
	if err != nil {
		return fmt.Errorf("%s has no address: give it an A record with the public address of this machine, and wait until it is visible (%w)", site.Domain, err)
	}
	if site.Directory() == "" {
		return nil
	}
	for _, address := range addresses {
		address = address.Unmap()
		if !isLocal(address) && !mayArrive(ctx, netip.AddrPortFrom(address, 443), site.Host, site.HTTPSPort) {
			record := "A"
			if address.Is6() {
				record = "AAAA"
			}
			return fmt.Errorf("%s leads to %s, whose port 443 does not seem to be this machine: correct the %s record, or the router or firewall at that address",
				site.Domain, address, record)
		}
	}
	return nil
}

func isLocal(address netip.Addr) bool {
	own, _ := net.InterfaceAddrs() // without them, the probe decides
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(address.AsSlice())
	})
}

// mayArrive reports whether a connection to public arrives at a local port, as it does through the address translation
// of a cloud or a router. It also reports true if it cannot open that port to find out.
func mayArrive(ctx context.Context, public netip.AddrPort, host string, port int) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	ln, err := listen(ctx, host, port)
	if err != nil {
		return true
	}
	token, done := rand.Text(), make(chan struct{})
	go func() {
		defer close(done)
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			fmt.Fprint(conn, token)
			conn.Close()
		}
	}()
	defer func() {
		ln.Close()
		<-done
	}()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", public.String())
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	received := make([]byte, len(token))
	_, err = io.ReadFull(conn, received)
	return err == nil && string(received) == token
}
