package main

import (
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"catbird/server/config"
	"catbird/test/harness"
)

// unitFile is the systemd unit that runs a check every night.
const unitFile = "../../deploy/systemd/catbird-check.service"

// unitValues returns the values of a setting in unitFile.
func unitValues(t *testing.T, name string) (all []string) {
	t.Helper()
	text, err := os.ReadFile(unitFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), name+"="); ok {
			all = append(all, value)
		}
	}
	if len(all) == 0 {
		t.Fatalf("%s has no %s", unitFile, name)
	}
	return all
}

// Alerts use the metrics of the node that checks the data. So the nightly check must run on
// the node, even if the environment contains DATABASE_URL, as in the unit and in the pods.
func TestNightlyCheckUpdatesMetrics(t *testing.T) {
	for name, args := range map[string]func(host, port string) []string{
		"systemd": func(host, port string) []string {
			for _, variables := range unitValues(t, "UnsetEnvironment") {
				for v := range strings.FieldsSeq(variables) {
					t.Setenv(v, "") // restores it after the test
					if err := os.Unsetenv(v); err != nil {
						t.Fatal(err)
					}
				}
			}
			words := strings.Fields(strings.NewReplacer("${INTERNAL_HOST}", host, "${INTERNAL_PORT}", port).Replace(unitValues(t, "ExecStart")[0]))
			if words[0] != "/usr/local/bin/catbirdctl" {
				t.Errorf("the unit runs %s", words[0])
			}
			return words[1:]
		},
		"pod": func(host, port string) []string {
			t.Setenv("CATBIRD_NODE", "https://"+net.JoinHostPort(host, port))
			return []string{"check", "--database=", "--since", "48h"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := harness.Start(t, harness.SQLite(t), harness.Actors(true), func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret })
			harness.NewGroup(t, harness.Client(t, nil, n.URL), 2)
			t.Setenv("CLUSTER_SECRET", harness.ClusterSecret)
			t.Setenv("DATABASE_URL", "postgresql://nobody@127.0.0.1:1/nowhere")
			host, port, err := net.SplitHostPort(n.InternalAddr())
			if err != nil {
				t.Fatal(err)
			}
			if code, _, stderr := runTool(t, args(host, port)...); code != exitOK {
				t.Fatalf("exit code %d, stderr %s", code, stderr)
			}
			_, _, body := harness.Get(t, n.URL+"/metrics")
			m := regexp.MustCompile(`(?m)^integrity_checked_timestamp_seconds (\S+)$`).FindStringSubmatch(body)
			if m == nil {
				t.Fatal("the node does not export the time of the check")
			}
			if at, err := strconv.ParseFloat(m[1], 64); err != nil || at == 0 {
				t.Errorf("the time of the check is %s", m[1])
			}
		})
	}
}
