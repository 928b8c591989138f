// Package setup checks a machine before and after a node is installed on it: whether its ports are free, whether its
// domain leads to it, and whether it has started.
package setup

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"catbird/server/config"
)

// port is a TCP port on which a node listens.
type port struct {
	setting string
	host    string
	number  int
	advice  string
}

func portsOf(c *config.Config) []port {
	const (
		move  = "set another port"
		proxy = "to keep that program, make it Catbird's proxy with BEHIND_PROXY_PORT: see docs/proxy.md"
	)
	ports := []port{{"SERVER_PORT", c.Server.Host, c.Server.Port, move}, {"INTERNAL_PORT", c.Server.InternalHost, c.Server.InternalPort, move}}
	if c.Site.Directory() != "" {
		ports = append(ports, port{"PUBLIC_HTTP_PORT", c.Site.Host, c.Site.HTTPPort, proxy}, port{"PUBLIC_HTTPS_PORT", c.Site.Host, c.Site.HTTPSPort, proxy})
	} else if c.Site.Domain != "" {
		ports = append(ports, port{"BEHIND_PROXY_PORT", c.Site.Host, c.Site.ProxyPort, move})
	}
	if len(c.Cluster.GossipJoin) > 0 {
		ports = append(ports, port{"GOSSIP_PORT", c.Cluster.GossipHost, c.Cluster.GossipPort, move})
	}
	return ports
}

func listen(ctx context.Context, host string, port int) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
}

// CheckPorts returns an error if a node with these settings could not open a port once the process with the id
// replaced has ended. 0 means no process.
func CheckPorts(ctx context.Context, c *config.Config, replaced int) error {
	for _, p := range portsOf(c) {
		ln, err := listen(ctx, p.host, p.number)
		if err == nil {
			err = ln.Close()
		} else if errors.Is(err, syscall.EADDRINUSE) {
			err = p.conflict(replaced)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.setting, err)
		}
	}
	return nil
}

// conflict names the program that has the port. It returns nil if that is only the replaced process.
func (p port) conflict(replaced int) error {
	name, owners := "another program", p.owners()
	others := slices.DeleteFunc(slices.Clone(owners), func(owner procfs.Proc) bool { return owner.PID == replaced })
	if len(others) > 0 {
		if comm, err := others[0].Comm(); err == nil {
			name = comm
		}
	} else if len(owners) > 0 {
		return nil
	}
	return fmt.Errorf("port %d is in use by %s; %s", p.number, name, p.advice)
}

// owners returns the processes that listen on the port, as far as /proc shows them.
func (p port) owners() (owners []procfs.Proc) {
	all, _ := procfs.AllProcs() // without them, the owner stays unknown
	sockets := p.sockets()
	for _, process := range all {
		files, _ := process.FileDescriptorTargets()
		if slices.ContainsFunc(files, func(file string) bool { return sockets[file] }) {
			owners = append(owners, process)
		}
	}
	return owners
}

// sockets returns the sockets that listen on the port, by the names that their file descriptors link to.
func (p port) sockets() map[string]bool {
	const listening = "0A" // TCP_LISTEN
	found, ip := map[string]bool{}, net.ParseIP(p.host)
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, _ := os.ReadFile(path) // a missing one has no sockets
		for line := range strings.Lines(string(table)) {
			fields := strings.Fields(line)
			if len(fields) < 10 || fields[3] != listening {
				continue
			}
			address, onPort := strings.CutSuffix(fields[1], fmt.Sprintf(":%04X", p.number))
			if local := parseKernelIP(address); onPort && (ip == nil || ip.IsUnspecified() || local.IsUnspecified() || ip.Equal(local)) {
				found["socket:["+fields[9]+"]"] = true
			}
		}
	}
	return found
}

// parseKernelIP decodes an address that is printed as 32-bit words in the machine's byte order.
func parseKernelIP(text string) (ip net.IP) {
	raw, _ := hex.DecodeString(text) // a malformed address matches none
	for ; len(raw) >= 4; raw = raw[4:] {
		ip = binary.NativeEndian.AppendUint32(ip, binary.BigEndian.Uint32(raw))
	}
	return ip
}
