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
	// unread is the error that kept the tool from using the settings of the installed node.
	unread error
}

// findTarget returns the node that the operator has named. If the operator has named none, it returns the node on this
// machine. It takes that node's address and secret from the environment, or else from the installed settings.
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

// findSecret returns the secret for the admin API. If none is configured and the node is on this machine, it reads the
// secret that the node has created for itself. It reads the file on every call, because a node that is starting may not
// have created it yet.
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

// explain extends the error of an unreachable node with the settings or the secret that the tool could not read.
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

// loadSettings returns the installed settings. It also adds them to the environment, so that their proxies and
// certificate authorities apply to this process. It leaves out invalid settings and reports the first in invalid,
// because alerts are needed most when the server cannot start.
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
	if installed != nil && invalid == nil { // without installed settings, the node's settings may differ from this command's
		invalid = cmp.Or(settings.Complete(), settings.Check())
	}
	return settings, invalid, nil
}
