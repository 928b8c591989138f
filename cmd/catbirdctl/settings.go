package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"catbird/router/admin"
	"catbird/server/config"
)

// target is the node that a command connects to.
type target struct {
	nodes  []string
	secret config.Secret
	named  bool
	// dataDir is where a node on this machine keeps its own secret.
	dataDir string
	// unread is why the settings of the installed node could not be used.
	unread error
}

// findTarget returns the node that the operator has named. Otherwise it returns the one on this machine, with the
// address and the secret in the environment, or else in the installed settings.
func findTarget(c *cli, command *kong.Context) target {
	installed, err := config.InstalledSettings()
	dataDir := cmp.Or(os.Getenv("DATA_DIR"), installed["DATA_DIR"])
	if installed != nil {
		dataDir = cmp.Or(dataDir, config.InstalledDataDir)
	}
	dataDir = cmp.Or(dataDir, config.Default().Database.DataDir)
	_, named := os.LookupEnv("CATBIRD_NODE")
	if named || slices.ContainsFunc(command.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "node" }) {
		return target{nodes: c.Node, secret: c.Cluster, named: true, dataDir: dataDir}
	}
	setting := func(name string) string { return strings.TrimSpace(cmp.Or(os.Getenv(name), installed[name])) }
	secret, host := cmp.Or(c.Cluster, config.Secret(installed["CLUSTER_SECRET"])), setting("INTERNAL_HOST")
	if secret != "" {
		host = cmp.Or(host, setting("SERVER_HOST"))
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	node := "https://" + net.JoinHostPort(host, cmp.Or(setting("INTERNAL_PORT"), "8081"))
	return target{nodes: []string{node}, secret: secret, dataDir: dataDir, unread: explainUnread(err)}
}

// findSecret reads a local node's own secret each time, because a node that is starting may not have created it yet.
func (t target) findSecret() (config.Secret, error) {
	if t.secret != "" || !t.isLocal() {
		return t.secret, nil
	}
	return config.ReadOwnSecret(t.dataDir)
}

// connect returns a client of the first node that responds.
func (t target) connect(ctx context.Context, timeout time.Duration) (*admin.Client, error) {
	secret, _ := t.findSecret() // explain reports the error, unless the node is down anyway
	cfg, err := config.AdminClient(secret.Reveal(), timeout)
	if err != nil {
		return nil, err
	}
	return admin.FirstReachable(ctx, cfg, t.nodes)
}

// explain adds to the error of an unreachable node what the tool could not read.
func (t target) explain(err error) error {
	if _, unread := t.findSecret(); t.unread == nil && unread != nil && errors.Is(err, admin.ErrOtherSecret) {
		return fmt.Errorf("%w; for a node without CLUSTER_SECRET, run this command as root or as the node's user, with its DATA_DIR: %w", err, unread)
	}
	return errors.Join(err, t.unread)
}

func explainUnread(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("the settings were not read, so run this command as root: %w", err)
	}
	return err
}

// isLocal reports whether the node runs on this machine, as far as its address shows.
func (t target) isLocal() bool {
	return !t.named || slices.ContainsFunc(t.nodes, func(node string) bool {
		u, err := url.Parse(strings.TrimSpace(node))
		return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
	})
}

// loadSettings adds the installed settings to the environment, for their proxies and certificate authorities too, and
// returns them. It leaves out those that are invalid: an alert must be sent most of all when the server cannot start.
func loadSettings() (settings config.Config, invalid, err error) {
	installed, err := config.InstalledSettings()
	if err != nil {
		return settings, nil, explainUnread(err)
	}
	config.SetDefaults(installed)
	invalid = config.CheckInstalled()
	vars := map[string]string{}
	if installed != nil {
		vars["DATA_DIR"] = config.InstalledDataDir
	}
	for _, name := range config.Vars() {
		if value := os.Getenv(name); value != "" {
			if _, err := config.FromVars(map[string]string{name: value}); err != nil {
				invalid = cmp.Or(invalid, err)
				continue
			}
			vars[name] = value
		}
	}
	if settings, err = config.FromVars(vars); err != nil {
		return settings, nil, err
	}
	invalid = cmp.Or(invalid, settings.Alerts.Check(), settings.Backups.Check(settings.Attachments))
	if installed != nil && invalid == nil { // otherwise, the node has other settings than this command
		invalid = cmp.Or(settings.Complete(), settings.Check())
	}
	return settings, invalid, nil
}
