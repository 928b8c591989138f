package security

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server/config"
	"catbird/server/telemetry"
	"catbird/test/harness"
	"catbird/test/servers"
)

// injectionPoint is a place for text in the admin API.
type injectionPoint struct {
	endpoint string // as docs/operations.md names it
	// ask returns a path with query and a body that contain text.
	ask func(text string) (target, body string)
	// wrong checks a successful response; nil: the request must fail.
	wrong func(text string, answer map[string]any) string
}

func inPath(format string) func(string) (string, string) {
	return func(text string) (string, string) { return fmt.Sprintf(format, url.PathEscape(text)), "" }
}

func inQuery(format string) func(string) (string, string) {
	return func(text string) (string, string) { return fmt.Sprintf(format, url.QueryEscape(text)), "" }
}

func inJSON(target, format string) func(string) (string, string) {
	return func(text string) (string, string) {
		quoted, _ := json.Marshal(text) // never fails
		return target, fmt.Sprintf(format, quoted)
	}
}

func ignored(string, map[string]any) string { return "" }

// unowned checks the response for a valid id without a conversation: it has the requested id and no owner.
func unowned(text string, answer map[string]any) string {
	if answer["convoId"] != text || answer["claim"] != nil || answer["lease"] != nil {
		return fmt.Sprintf("comes back as %v", answer)
	}
	return ""
}

// injectionPoints are all places in docs/operations.md, and unexpected ones.
var injectionPoints = []injectionPoint{
	{"GET /conversations/{convoId}", inPath("/conversations/%s"), nil},
	{"GET /cluster/owner", inQuery("/cluster/owner?convoId=%s"), unowned},
	{"GET /actors", inQuery("/actors?limit=%s"), nil},
	{"GET /actors", inQuery("/actors?cursor=%s"), ignored}, // any text is a valid cursor
	{"GET /integrity", inQuery("/integrity?since=%s"), nil},
	{"PUT /flags", inJSON("/flags", `{"actorSystem":%s}`), nil},
	{"PUT /flags", inJSON("/flags", `{"rolloutPercent":%s}`), nil},
	{"PUT /flags", inJSON("/flags", `{%s:0}`), nil},
	{"PUT /flags", func(text string) (string, string) { return "/flags", text }, nil},
	{"GET /flags", inQuery("/flags?%s=x"), ignored},
	{"GET /node", inQuery("/node?x=%s"), ignored},
	{"GET /cluster", inQuery("/cluster?%s"), ignored},
	{"GET /", inPath("/%s"), nil},
	{"PUT /", inPath("/flags/%s"), nil},
}

// drains is separate, because it changes the node.
var drains = injectionPoint{"POST /drain", func(text string) (string, string) { return "/drain?" + url.QueryEscape(text) + "=x", text }, ignored}

// put sends text in one injectionPoint, with the secret. It returns a description of what went wrong, or "".
func (i *injector) put(g injectionPoint, text string) string {
	i.t.Helper()
	verb, _, _ := strings.Cut(g.endpoint, " ")
	target, said := g.ask(text)
	var body io.Reader
	if said != "" {
		body = strings.NewReader(said)
	}
	plain := onOneLine(text)
	status, answer := i.send(verb, "https://"+i.node.Internal()+target, body, http.Header{
		"X-Request-Id": {plain}, "Traceparent": {plain}, "User-Agent": {plain},
	})
	name, _ := answer["error"].(string)
	switch {
	case (status == http.StatusOK || status == http.StatusAccepted) && g.wrong != nil:
		return g.wrong(text, answer)
	case status == http.StatusBadRequest && name != "", status == http.StatusNotFound && name != "":
		return ""
	default:
		return fmt.Sprintf("answered %d %v", status, answer)
	}
}

// fill sends each of texts in a injectionPoint.
func (i *injector) fill(g injectionPoint, texts []string) {
	i.t.Helper()
	for _, text := range texts {
		if wrong := i.put(g, text); wrong != "" {
			target, body := g.ask(text)
			i.t.Errorf("%s as %.80q %.60q: %s", g.endpoint, target, body, wrong)
		}
	}
}

// adminState is everything that the admin API returns about data and flags.
type adminState struct {
	flags    admin.Flags
	overview persistence.Overview
	found    persistence.Integrity
	actors   []string
}

func (i *injector) adminState(convo string) (s adminState) {
	i.t.Helper()
	ctx, cancel := context.WithTimeout(i.t.Context(), harness.DefaultTimeout)
	defer cancel()
	o := i.node.Admin(i.t)
	var page admin.ActorsPage
	for _, look := range []func() error{
		func() (err error) { s.flags, err = o.Flags(ctx); return err },
		func() (err error) { s.overview, err = o.Conversation(ctx, convo); return err },
		func() (err error) { s.found, err = o.Integrity(ctx, ""); return err },
		func() (err error) { page, err = o.Actors(ctx, 1000, ""); return err },
	} {
		if err := look(); err != nil {
			i.t.Fatal(err)
		}
	}
	for _, a := range page.Actors {
		s.actors = append(s.actors, fmt.Sprintf("%s at %d, %d, fence %d", a.Convo, a.Epoch, a.Seq, a.Fence))
	}
	return s
}

// Text in requests to the admin API is only data: it causes no internal error, changes nothing, and cannot add lines to the
// log.
func TestInjectionThroughTheAdminAPI(t *testing.T) {
	harness.Databases(t, func(t *testing.T, where harness.Option) {
		format, clustered := telemetry.FormatJSON, func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret }
		if strings.HasSuffix(t.Name(), "postgres") {
			format, clustered = telemetry.FormatText, harness.InCluster("a", servers.Redis(t)) // leases are looked up, too
		}
		var log journal
		n := harness.StartLogging(t, log.logger(t, format), where, harness.Actors(true), clustered)
		clients, operators := newInjector(t, n), newInjector(t, n)
		canary := clients.fresh()
		before := clients.adminState(canary)
		// The last texts have no spaces, so they could be ids of conversations.
		texts := append(slices.Clone(evil), `'/**/OR/**/'1'='1`, `';DROP/**/TABLE/**/messages;--`, "{convo}*?[a-z]")
		for _, g := range injectionPoints {
			operators.fill(g, texts)
		}
		if after := clients.adminState(canary); !reflect.DeepEqual(before, after) {
			t.Errorf("before %+v, afterwards %+v", before, after)
		}
		clients.checkUnchanged(canary)
		operators.fill(drains, texts)
		log.check(t, format, clients.sent)
		if strings.Contains(log.String(), harness.ClusterSecret) {
			t.Error("the secret is in the log")
		}
	})
}

// The test above covers every endpoint in docs/operations.md.
func TestAdminEndpointsAreCovered(t *testing.T) {
	raw, err := os.ReadFile("../../docs/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	_, described, _ := strings.Cut(string(raw), "\n## Admin API")
	described, _, _ = strings.Cut(described, "\n## ")
	found := 0
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`?]*)").FindAllStringSubmatch(described, -1) {
		name := row[1]
		found++
		if name != drains.endpoint && !slices.ContainsFunc(injectionPoints, func(g injectionPoint) bool { return g.endpoint == name }) {
			t.Errorf("%s is not tested", name)
		}
	}
	if found < 9 {
		t.Errorf("only %d endpoints were found", found)
	}
}
