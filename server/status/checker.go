package status

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"time"

	"catbird/internal/ctxwait"
	"catbird/router/admin"
	"catbird/server/config"
)

// Checker runs the checks. Only Node and Timeout are required.
type Checker struct {
	// Node connects to the admin API.
	Node func(context.Context) (*admin.Client, error)
	// Timeout limits each request, and Patience the wait for a node that is starting.
	Timeout, Patience time.Duration
	// Machine is nil if the node runs on another machine.
	Machine  *Machine
	Platform Platform
	// Urgent selects only the checks that are cheap, and whose problems cannot wait for the next morning.
	Urgent bool

	// LookupHost, Dial and Roots replace those of the system.
	LookupHost func(ctx context.Context, host string) ([]string, error)
	Dial       func(ctx context.Context, network, address string) (net.Conn, error)
	Roots      *x509.CertPool
}

// Machine describes the machine of a node.
type Machine struct {
	Settings config.Config
	// Invalid lists the settings that could not be read.
	Invalid error
	// Unit returns the properties of a systemd unit. It is nil in a container.
	Unit func(ctx context.Context, name string) map[string]string
}

// Run returns the findings of all checks that can run.
func (c *Checker) Run(ctx context.Context) (r Report) {
	node, state, err := c.awaitNode(ctx)
	var service admin.Service
	if err == nil {
		service, err = node.Service(ctx)
	}
	var cluster []Finding
	var serving bool
	if err == nil && state.Checks.Redis != "not configured" {
		cluster, serving = checkCluster(ctx, node, state)
	} else if err == nil {
		v, _ := node.Cluster(ctx) // the verdict of a single node has only notes
		cluster = verdictFindings(v.Findings)
	}
	var refusal *admin.Error
	switch {
	case errors.As(err, &refusal) && refusal.Status == http.StatusNotFound:
		r.add(problem("server", "The server runs %s, which is older than this command.", state.Version).advise("Upgrade or restart it."))
	case errors.Is(err, admin.ErrOtherSecret), errors.Is(err, config.ErrWeakSecret):
		r.add(problem("server", "This command cannot authenticate to the server: %v.", err).
			advise("Give it the server's CLUSTER_SECRET, or run it as root on the server's machine, without that variable."))
	case err != nil:
		r.add(problem("server", "The server does not respond: %v.", err).
			advise("See why with: {log}. Then start it with: {restart}"))
	case state.State == "leaving" && serving:
		r.add(note("server", "This node is drained, and the other nodes serve its users."))
	case state.State != "ready":
		r.add(problem("server", "The server is %s, and does not serve users.", state.State).
			advise("If that lasts, see why with: {log}"))
	default:
		r.add(ok("server", "Catbird %s is running.", state.Version))
		r.add(checkHealth(state.Checks)...)
		r.add(checkReports(ctx, node))
		r.add(checkRollout(ctx, node)...)
		r.add(checkEvictions(service.EvictedAt)...) // This check is urgent, because a restart erases the time.
		if c.Urgent {
			break
		}
		r.add(c.checkPublic(ctx, service)...)
		r.add(checkDisk(service.Disk)...)
		r.add(checkPush(service.Push), checkAccess(state.Private, service.Allowed, c.Machine))
		r.add(checkRetention(service.RetentionSeconds, service.Evictable)...)
		r.add(checkGrowth(ctx, node, service.RetentionSeconds))
	}
	r.add(cluster...)
	if c.Machine != nil {
		r.add(c.Machine.checkCrashes(time.Now())...)
	}
	switch {
	case c.Urgent:
	case c.Machine == nil:
		r.add(note("backup", "Backups were not checked.").advise("Run this command on the server's machine."))
	case err != nil && c.Machine.databaseUnknown():
		r.add(c.Machine.checkSettings()...)
	default:
		r.add(c.Machine.check(ctx, c.Platform, service.Embedded || err != nil && c.Machine.Settings.Embedded())...)
	}
	return c.Platform.fill(r)
}

// awaitNode returns the state of the node when it is ready, or after c.Patience.
func (c *Checker) awaitNode(ctx context.Context) (node *admin.Client, state admin.Status, err error) {
	for deadline := time.Now().Add(c.Patience); ; {
		if node, err = c.Node(ctx); err == nil {
			state, err = node.Node(ctx)
		}
		if err == nil && state.State == "ready" || !time.Now().Before(deadline) || !ctxwait.Sleep(ctx, min(time.Second, c.Patience)) {
			return node, state, err
		}
	}
}
