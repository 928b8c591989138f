package server

import (
	"net"
	"strings"

	"catbird/server/config"
)

// advertisedAddress returns the host:port at which other nodes reach the internal port. The host
// comes from GOSSIP_ADVERTISE or, if that is empty, from the address the port is bound to.
func advertisedAddress(gossip string, s config.Server, internal net.Addr) string {
	_, port, err := net.SplitHostPort(internal.String())
	if err != nil {
		return internal.String()
	}
	host := gossip
	if h, _, err := net.SplitHostPort(gossip); err == nil {
		host = h
	}
	if host == "" {
		host = s.InternalHost
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		host = localIP()
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port)
}

// localIP returns an IP address of this machine that other machines may be able to reach, or the
// loopback address if there is none.
func localIP() string {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return "127.0.0.1"
	}
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			return n.IP.String()
		}
	}
	return "127.0.0.1"
}
