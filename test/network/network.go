package network

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
)

// Network connects hosts by a virtual switch. Hosts reach each other and nothing else. It needs
// Linux, root and the ip command.
//
// The kernel removes a network when this process and all processes on its hosts have ended.
type Network struct {
	hub   *namespace
	hosts []*Host
}

// maxHosts is the number of addresses from 10.7.0.1 to 10.7.0.254.
const maxHosts = 254

// New returns a network of n hosts. The caller must close it.
func New(n int) (*Network, error) {
	if n > maxHosts {
		return nil, fmt.Errorf("a network has at most %d hosts, not %d", maxHosts, n)
	}
	hub, err := newNamespace()
	if err != nil {
		return nil, err
	}
	network := &Network{hub: hub}
	if err := network.build(n); err != nil {
		network.Close()
		return nil, err
	}
	return network, nil
}

func (n *Network) build(hosts int) error {
	if err := n.hub.ip("link add switch type bridge", "link set switch up"); err != nil {
		return err
	}
	for i := range hosts {
		if err := n.add(i + 1); err != nil {
			return err
		}
	}
	return nil
}

// Hosts returns the hosts.
func (n *Network) Hosts() []*Host { return n.hosts }

func (n *Network) add(i int) error {
	ns, err := newNamespace()
	if err != nil {
		return err
	}
	h := &Host{Addr: fmt.Sprintf("10.7.0.%d", i), ns: ns}
	n.hosts = append(n.hosts, h)
	port := fmt.Sprintf("port%d", i)
	err = n.hub.ip(
		"link add "+port+" type veth peer name eth0 netns "+ns.path(),
		"link set "+port+" up master switch",
	)
	if err != nil {
		return err
	}
	return ns.ip("link set lo up", "address add "+h.Addr+"/24 dev eth0", "link set eth0 up")
}

// Close removes the network. Processes that still run on its hosts are disconnected.
func (n *Network) Close() {
	for _, h := range n.hosts {
		h.ns.close()
	}
	n.hub.close()
}

// DialContext connects to an address of a host from the same host, so that faults between hosts do
// not affect the connection.
func (n *Network) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	ip, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	for _, h := range n.hosts {
		if h.Addr == ip {
			return h.DialContext(ctx, network, address)
		}
	}
	return nil, fmt.Errorf("no host of this network has the address %s", ip)
}

// ip runs commands of the ip tool in the namespace.
func (ns *namespace) ip(commands ...string) error { return ns.batch("ip", commands...) }

// batch runs commands of a program that reads them from standard input.
func (ns *namespace) batch(program string, commands ...string) error {
	cmd := exec.Command(program, "-batch", "-")
	var out bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(strings.Join(commands, "\n")+"\n"), &out, &out
	err := ns.do(cmd.Run)
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(commands, "; "), err, strings.TrimSpace(out.String()))
	}
	return nil
}
