package server_test

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/otlp"
	"catbird/test/servers"
)

const operationsDoc = "../docs/monitoring.md"

// seriesPattern matches a metric with its labels, such as http_requests_total{op,status}.
var seriesPattern = regexp.MustCompile("`([a-z_]+)(?:\\{([a-z_,]+)\\})?`")

// documentedMetrics returns the type and labels of every metric in the documentation, by section,
// such as "counter op, status".
func documentedMetrics(t *testing.T) map[string]map[string]string {
	t.Helper()
	text, err := os.ReadFile(operationsDoc)
	if err != nil {
		t.Fatal(err)
	}
	_, metrics, _ := strings.Cut(string(text), "\n## Metrics\n")
	metrics, _, _ = strings.Cut(metrics, "\n## ")
	out := map[string]map[string]string{}
	for section := range strings.SplitSeq(metrics, "\n### ") {
		title, table, _ := strings.Cut(section, "\n")
		documented := map[string]string{}
		for line := range strings.Lines(table) {
			if !strings.HasPrefix(line, "| `") {
				continue
			}
			cells := strings.Split(strings.Trim(line, "|\n"), "|")
			if len(cells) != 3 || strings.TrimSpace(cells[2]) == "" {
				t.Fatalf("not a row of three cells: %s", line)
			}
			for _, m := range seriesPattern.FindAllStringSubmatch(cells[0], -1) {
				if documented[m[1]] != "" {
					t.Errorf("%s is documented twice", m[1])
				}
				documented[m[1]] = strings.TrimSpace(strings.TrimSpace(cells[1]) + " " + joinSorted(strings.Split(m[2], ",")))
			}
		}
		if len(documented) > 0 {
			out[title] = documented
		}
	}
	return out
}

func joinSorted(labels []string) string {
	for i := range labels {
		labels[i] = strings.TrimSpace(labels[i])
	}
	slices.Sort(labels)
	return strings.Join(labels, ", ")
}

// scrapeMetrics returns the metrics of a node.
func scrapeMetrics(t *testing.T, n *harness.Node) map[string]*dto.MetricFamily {
	t.Helper()
	status, _, body := harness.Get(t, n.URL+"/metrics")
	if status != 200 {
		t.Fatalf("/metrics returned %d: %s", status, body)
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	return families
}

// exposedMetrics returns the type and labels of the metrics of a node, without those of the Go
// runtime.
func exposedMetrics(t *testing.T, n *harness.Node) map[string]string {
	t.Helper()
	out := map[string]string{}
	for name, f := range scrapeMetrics(t, n) {
		if strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") {
			continue
		}
		out[name] = strings.TrimSpace(strings.ToLower(f.GetType().String()) + " " + joinSorted(labelsOf(f)))
		if f.GetHelp() == "" {
			t.Errorf("%s has no help", name)
		}
	}
	return out
}

func labelsOf(f *dto.MetricFamily) []string {
	var out []string
	for _, l := range f.GetMetric()[0].GetLabel() {
		out = append(out, l.GetName())
	}
	return out
}

// checkDocumented reports metrics that are exposed but not documented, and vice versa.
func checkDocumented(t *testing.T, exposed map[string]string, described ...map[string]string) {
	t.Helper()
	want := map[string]string{}
	for _, d := range described {
		maps.Copy(want, d)
	}
	for name, got := range exposed {
		switch d := want[name]; {
		case d == "":
			t.Errorf("%s, a %s, is not in %s", name, got, operationsDoc)
		case d != got:
			t.Errorf("%s is a %s, but documented as a %s", name, got, d)
		}
	}
	for name := range want {
		if exposed[name] == "" {
			t.Errorf("%s is documented, but the node does not expose it", name)
		}
	}
}

// The documentation lists exactly the metrics that nodes expose.
func TestMetricsAreDocumented(t *testing.T) {
	sections := documentedMetrics(t)
	var always []map[string]string
	for name, s := range sections {
		if !strings.HasPrefix(name, "Only ") {
			always = append(always, s)
		}
	}
	clustered, traced, signed := sections["Only in a cluster"], sections["Only with traces or push notifications"], sections["Only without development tokens"]
	if min(len(always), len(clustered), len(traced), len(signed)) == 0 {
		t.Fatalf("sections are missing: %v", slices.Collect(maps.Keys(sections)))
	}
	alone := harness.Start(t, harness.SQLite(t), harness.Actors(true), withDIDTokens)
	t.Run("alone", func(t *testing.T) {
		checkDocumented(t, exposedMetrics(t, alone), append(always, signed)...)
	})
	t.Run("clustered", func(t *testing.T) {
		database, traces := harness.Postgres(servers.Postgres(t)), tracesTo(otlp.Start(t))
		nodes := harness.StartCluster(t, servers.Redis(t), func(c *config.Config) { database(c); traces(c); pushTo("http://127.0.0.1:1")(c) }, "a", "b")
		c := harness.Client(t, nil, nodes[0].URL)
		g := newGroupOwnedBy(t, nodes[0], c, "b") // metrics about another node exist after the first call
		if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}); err != nil {
			t.Fatal(err)
		}
		checkDocumented(t, exposedMetrics(t, nodes[0]), append(always, clustered, traced, sections["Only with PostgreSQL"])...)
		all := scrapeMetrics(t, alone)
		maps.Copy(all, scrapeMetrics(t, nodes[0]))
		const certificate = "certificate_expiry_timestamp_seconds"
		all[certificate] = scrapeMetrics(t, startSite(t, func(c *config.Config) { c.Site.CA = "https://127.0.0.1:1" }))[certificate]
		checkMetricsList(t, all)
	})
}

// withDIDTokens makes a node accept tokens signed by DIDs, as in production.
func withDIDTokens(c *config.Config) {
	c.Auth = config.Default().Auth
	c.Auth.ServiceDID = "did:web:chat.example.org"
}
