package charttest

import (
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
)

// loadCompose returns docker-compose.yml as Docker Compose reads it, without any variables set.
func loadCompose(t *testing.T) *types.Project {
	t.Helper()
	dir, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	project, err := loader.LoadWithContext(t.Context(), types.ConfigDetails{
		WorkingDir: dir, ConfigFiles: []types.ConfigFile{{Filename: filepath.Join(dir, "docker-compose.yml")}}, Environment: types.Mapping{},
	})
	if err != nil {
		t.Fatal(err)
	}
	return project
}

// nodeServices returns the services that run the server.
func nodeServices(p *types.Project) types.Services {
	out := types.Services{}
	for name, s := range p.Services {
		if s.Build != nil {
			out[name] = s
		}
	}
	return out
}

func TestComposeStartsACluster(t *testing.T) {
	p := loadCompose(t)
	all := nodeServices(p)
	if len(all) != 3 {
		t.Fatalf("got %d nodes, want 3", len(all))
	}
	known := serverSettings(t)
	for name, s := range all {
		if got := *s.Environment["NODE_NAME"]; got != name || !strings.Contains(*s.Environment["GOSSIP_JOIN"], name+":7946") {
			t.Errorf("%s has NODE_NAME %s and GOSSIP_JOIN %s", name, got, *s.Environment["GOSSIP_JOIN"])
		}
		for variable := range s.Environment {
			if !slices.Contains(known, variable) {
				t.Errorf("%s has the variable %s, which is not a setting", name, variable)
			}
		}
		grace := parseDuration(t, *s.Environment["DRAIN_DELAY"]) + parseDuration(t, *s.Environment["DRAIN_TIMEOUT"])
		if s.StopGracePeriod == nil || time.Duration(*s.StopGracePeriod) <= grace {
			t.Errorf("%s would be killed during its shutdown, which can take %v", name, grace)
		}
		if len(s.Ports) > 0 || !s.ReadOnly || !slices.Contains(s.CapDrop, "ALL") {
			t.Errorf("%s has too many privileges, or publishes ports: %+v", name, s.Ports)
		}
	}
	for name, s := range p.Services {
		for _, port := range s.Ports {
			if port.HostIP != "127.0.0.1" {
				t.Errorf("%s is published to %q", name, port.HostIP)
			}
		}
	}
}

func TestComposeForOneNode(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/.env", []byte("MESSAGE_RETENTION=1 year\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := loader.LoadWithContext(t.Context(), types.ConfigDetails{
		WorkingDir: dir, ConfigFiles: []types.ConfigFile{{Filename: repository + "/deploy/compose/compose.yaml"}},
		Environment: types.Mapping{"SERVICE_DOMAIN": "chat.test"},
	})
	if err != nil {
		t.Fatal(err)
	}
	s, image, known := p.Services["catbird"], readFile(t, repository+"/Dockerfile"), serverSettings(t)
	for variable := range s.Environment {
		if !slices.Contains(known, variable) && variable != "CATBIRD_CHECK_NAMES" {
			t.Errorf("%s is not a setting", variable)
		}
	}
	if s.Command != nil || s.Restart == "" || *s.Environment["MESSAGE_RETENTION"] != "1 year" {
		t.Errorf("the node lacks its jobs, its restarts or the settings of .env: %+v", s)
	}
	if n := p.Networks["default"]; n.EnableIPv6 == nil || !*n.EnableIPv6 || len(n.Ipam.Config) != 1 || !netip.MustParsePrefix(n.Ipam.Config[0].Subnet).Addr().IsPrivate() {
		t.Errorf("IPv6 clients would lose their addresses in the network %+v", n)
	}
	if want := "DATA_DIR=" + s.Volumes[0].Target + " BACKUP_DIR=" + s.Volumes[1].Target + " "; !strings.Contains(image, want) {
		t.Errorf("the image does not set %s", want)
	}
}

func parseDuration(t *testing.T, text string) time.Duration {
	t.Helper()
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// The load balancer has all nodes as backends, checks their readiness, and removes a node that
// shuts down before the node stops accepting connections.
func TestBalancerMatchesTheNodes(t *testing.T) {
	config := readFile(t, repository+"/deploy/compose/haproxy.cfg")
	all := nodeServices(loadCompose(t))
	servers := regexp.MustCompile(`(?m)^    server (\S+) (\S+):8080$`).FindAllStringSubmatch(config, -1)
	if len(servers) != len(all) {
		t.Errorf("the load balancer has %d servers, want %d", len(servers), len(all))
	}
	for _, s := range servers {
		if _, ok := all[s[2]]; !ok {
			t.Errorf("%s is not a service", s[2])
			continue
		}
		if rule := "use-server " + s[1] + " if { req.hdr(Catbird-Owner) -m str " + *all[s[2]].Environment["NODE_NAME"] + " }"; !strings.Contains(config, rule) {
			t.Errorf("the load balancer lacks the rule %q", rule)
		}
	}
	if !strings.Contains(config, "http-request set-header X-Forwarded-For %[src]") {
		t.Error("the load balancer does not replace X-Forwarded-For with the client's address")
	}
	check := regexp.MustCompile(`check inter (\S+) fall (\d)`).FindStringSubmatch(config)
	if check == nil || !strings.Contains(config, "uri /health/ready") {
		t.Fatal("the load balancer does not poll /health/ready")
	}
	removalTime := parseDuration(t, check[1]) * time.Duration(check[2][0]-'0')
	for name, s := range all {
		if delay := parseDuration(t, *s.Environment["DRAIN_DELAY"]); delay <= removalTime {
			t.Errorf("%s closes its port after %v, but the load balancer removes it after %v", name, delay, removalTime)
		}
	}
	for _, mode := range regexp.MustCompile(`(?m)^\s+retry-on (.*)$`).FindAllStringSubmatch(config, -1) {
		if mode[1] != "conn-failure" {
			t.Errorf("requests that a node may have received are retried: %s", mode[1])
		}
	}
}
