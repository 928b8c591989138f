package server_test

import (
	"maps"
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
	"catbird/test/manual"
	"catbird/test/otlp"
	"catbird/test/servers"
)

// metricSection is a table in docs/monitoring.md, with a pattern for the start of its metrics' names.
type metricSection struct{ title, names string }

// A metric belongs to the first section that matches. The titles of those that not every node exposes begin with "Only".
var metricSections = []metricSection{
	{"Client requests", "http_|auth_token|delivery_|replay_"},
	{"Actors", "actor_|journal_"},
	{"Database", "db_pool_|integrity_|file_store_|storage_|restore_|housekeeping_"},
	{"Background jobs", "background_job_"},
	{"Node", "node_|session_|handoff_|catbird_"},
	{"Events", "events_"},
	{"Web Push", "web_push_"},
	{"Only without development tokens", "auth_"},
	{"Only with an automatic certificate", "certificate_"},
	{"Only with PostgreSQL", "db_"},
	{"Only in a cluster", "cluster_|peer_|lease_|redis_"},
	{"Only with traces or the push webhook", "trace_|push_"},
}

// sectionOf returns the title of a metric's section, or "" for a metric of the Go runtime.
func sectionOf(t *testing.T, name string) string {
	t.Helper()
	for _, s := range metricSections {
		if regexp.MustCompile("^(" + s.names + ")").MatchString(name) {
			return s.title
		}
	}
	if !strings.HasPrefix(name, "go_") && !strings.HasPrefix(name, "process_") {
		t.Errorf("%s belongs to no section", name)
	}
	return ""
}

// metricsTables describes the metrics with their help texts.
func metricsTables(t *testing.T, families map[string]*dto.MetricFamily) string {
	t.Helper()
	rows := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(families)) {
		f := families[name]
		if f.GetHelp() == "" {
			t.Errorf("%s has no help", name)
		}
		rows[sectionOf(t, name)] += manual.Row("`"+name+"`", strings.ToLower(f.GetType().String()), manual.Text(f.GetHelp())+describeLabels(f))
	}
	var b strings.Builder
	for _, s := range metricSections {
		b.WriteString("\n### " + s.title + "\n" + manual.Header("metric", "type", "meaning and labels") + rows[s.title])
	}
	return b.String()
}

// describeLabels names a metric's labels, with their values if they are few and known in advance.
func describeLabels(f *dto.MetricFamily) (text string) {
	const maxValues = 12
	for _, label := range strings.Fields(formatMetric(f))[2:] {
		name, values, _ := strings.Cut(label, "=")
		switch {
		case name == "le" || name == "quantile":
		case values == "*" || strings.Count(values, ",") >= maxValues:
			text += " Label `" + name + "`."
		default:
			text += " Label `" + name + "`: " + strings.ReplaceAll(values, ",", ", ") + "."
		}
	}
	return text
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

// checkExposed checks that a node exposes the metrics of the sections for every node and of the given ones, and no others.
func checkExposed(t *testing.T, all, exposed map[string]*dto.MetricFamily, optional ...string) {
	t.Helper()
	for name := range all {
		section := sectionOf(t, name)
		if want := !strings.HasPrefix(section, "Only ") || slices.Contains(optional, section); want != (exposed[name] != nil) {
			t.Errorf("%s is in the section %q; exposed by a node with %q: %v", name, section, optional, !want)
		}
	}
}

// The documentation lists exactly the metrics that nodes expose.
func TestMetricsAreDocumented(t *testing.T) {
	alone := scrapeMetrics(t, harness.Start(t, harness.SQLite(t), harness.Actors(true), withDIDTokens))

	database, traces := harness.Postgres(servers.Postgres(t)), tracesTo(otlp.Start(t))
	nodes := harness.StartCluster(t, servers.Redis(t), func(c *config.Config) { database(c); traces(c); pushTo("http://127.0.0.1:1")(c) }, "a", "b")
	c := harness.Client(t, nil, nodes[0].URL)
	g := newGroupOwnedBy(t, nodes[0], c, "b") // metrics about another node exist after the first call
	if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}); err != nil {
		t.Fatal(err)
	}
	clustered := scrapeMetrics(t, nodes[0])

	all := maps.Clone(alone)
	maps.Copy(all, clustered)
	const certificate = "certificate_expiry_timestamp_seconds"
	all[certificate] = scrapeMetrics(t, startSite(t, func(c *config.Config) { c.Site.CA = "https://127.0.0.1:1" }))[certificate]

	checkExposed(t, all, alone, "Only without development tokens")
	checkExposed(t, all, clustered, "Only with PostgreSQL", "Only in a cluster", "Only with traces or the push webhook")
	checkMetricsList(t, all)
	manual.Check(t, "server", "monitoring.md", metricsTables(t, all))
}

// withDIDTokens makes a node accept tokens signed by DIDs, as in production.
func withDIDTokens(c *config.Config) {
	c.Auth = config.Default().Auth
	c.Auth.ServiceDID = "did:web:chat.example.org"
}
