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

// injectionPoint is a part of an admin API request that can carry arbitrary text.
type injectionPoint struct {
	endpoint string // as docs/admin.md names it
	// request returns a path with query and a body that contain text.
	request func(text string) (target, body string)
	// check describes what is wrong with a successful response, or returns "". If check is nil, the
	// request must fail.
	check func(text string, response map[string]any) string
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

func acceptAny(string, map[string]any) string { return "" }

// checkUnowned checks the response for a valid id without a conversation: it has the requested id
// and no owner.
func checkUnowned(text string, response map[string]any) string {
	if response["convoId"] != text || response["claim"] != nil || response["lease"] != nil {
		return fmt.Sprintf("was returned as %v", response)
	}
	return ""
}

// injectionPoints covers every input in docs/admin.md, and some undocumented ones.
var injectionPoints = []injectionPoint{
	{"GET /conversations/{convoId}", inPath("/conversations/%s"), nil},
	{"GET /cluster/owner", inQuery("/cluster/owner?convoId=%s"), checkUnowned},
	{"GET /actors", inQuery("/actors?limit=%s"), nil},
	{"GET /actors", inQuery("/actors?cursor=%s"), acceptAny}, // any text is a valid cursor
	{"GET /traffic", inQuery("/traffic?duration=%s"), nil},
	{"GET /settings", inQuery("/settings?%s"), acceptAny},
	{"GET /jobs", inQuery("/jobs?%s"), acceptAny},
	{"GET /log-level", inQuery("/log-level?%s"), acceptAny},
	{"PUT /log-level", inJSON("/log-level", `{"level":%s}`), nil},
	{"GET /profiles/{name}", inPath("/profiles/%s"), nil},
	{"GET /readiness", inQuery("/readiness?%s"), acceptAny},
	{"GET /metrics", inPath("/metrics/%s"), nil}, // it has no input, and its response is not JSON
	{"GET /integrity", inQuery("/integrity?since=%s"), nil},
	{"PUT /flags", inJSON("/flags", `{"actorSystem":%s}`), nil},
	{"PUT /flags", inJSON("/flags", `{"rolloutPercent":%s}`), nil},
	{"PUT /flags", inJSON("/flags", `{%s:0}`), nil},
	{"PUT /flags", func(text string) (string, string) { return "/flags", text }, nil},
	{"PUT /flags", func(text string) (string, string) { return "/flags?all=" + url.QueryEscape(text), "{}" }, acceptAny},
	{"GET /rollout", inQuery("/rollout?%s"), acceptAny},
	{"POST /rollout", inJSON("/rollout", `{"action":%s}`), nil},
	{"POST /rollout", inJSON("/rollout", `{"action":"start","steps":%s,"other":0}`), nil},
	{"DELETE /drain", inQuery("/drain?%s"), acceptAny},
	{"GET /decisions", inQuery("/decisions?%s"), acceptAny},
	{"GET /files", inQuery("/files?%s"), acceptAny},
	{"GET /growth", inQuery("/growth?%s"), acceptAny},
	{"GET /service", inQuery("/service?%s"), acceptAny},
	{"POST /files/take", inJSON("/files/take", `{"force":%s}`), nil},
	{"POST /decisions", inJSON("/decisions", `{"repeat":%s}`), nil},
	{"POST /decisions", inJSON("/decisions", `{"discard":%s}`), nil},
	{"POST /files/sweep", inJSON("/files/sweep", `{"delete":%s}`), nil},
	{"GET /flags", inQuery("/flags?%s=x"), acceptAny},
	{"GET /node", inQuery("/node?x=%s"), acceptAny},
	{"GET /cluster", inQuery("/cluster?%s"), acceptAny},
	{"GET /reports", inQuery("/reports?cursor=%s"), acceptAny},
	{"GET /reports/{id}", inPath("/reports/%s"), nil},
	{"GET /reports/{id}/files/{number}", inPath("/reports/0123456789abcdef/files/%s"), nil},
	{"POST /reports/{id}/close", inJSON("/reports/0123456789abcdef/close", `{"note":%s}`), nil},
	{"GET /allowed", inQuery("/allowed?cursor=%s"), acceptAny},
	{"GET /handles", inQuery("/handles?did=%s"), acceptAny},
	{"PUT /allowed/{account}", inPath("/allowed/%s"), acceptAny},
	{"PUT /allowed/{account}", inQuery("/allowed/did:plc:spammer?mayInvite=%s"), acceptAny},
	{"DELETE /allowed/{account}", inPath("/allowed/%s"), acceptAny},
	{"GET /bans", inQuery("/bans?cursor=%s"), acceptAny},
	{"PUT /bans/{account}", inJSON("/bans/did:plc:spammer", `{"note":%s}`), acceptAny},
	{"DELETE /bans/{account}", inPath("/bans/%s"), acceptAny},
	{"DELETE /cluster/nodes/{name}", inPath("/cluster/nodes/%s"), nil},
	{"GET /accounts/{did}", inPath("/accounts/%s"), acceptAny},
	{"GET /accounts/{did}", inQuery("/accounts/did:plc:nobody?convoId=%s"), acceptAny},
	{"GET /accounts/{did}/activity", inPath("/accounts/%s/activity"), acceptAny},
	{"GET /exports/{did}", inPath("/exports/%s"), acceptAny},
	{"GET /exports/{did}", inQuery("/exports/did:plc:nobody?cursor=%s"), acceptAny},
	{"PUT /erasures/{did}", inPath("/erasures/%s"), acceptAny},
	{"GET /erasures/{did}", inPath("/erasures/%s"), acceptAny},
	{"GET /", inPath("/%s"), nil},
	{"PUT /", inPath("/flags/%s"), nil},
}

// drainInjectionPoint is separate, because it changes the node.
var drainInjectionPoint = injectionPoint{"POST /drain", func(text string) (string, string) { return "/drain?force=true&" + url.QueryEscape(text) + "=x", text }, acceptAny}

// injectAdmin sends text at one injection point, with valid credentials. It returns a description
// of what went wrong, or "".
func (i *injector) injectAdmin(point injectionPoint, text string) string {
	i.t.Helper()
	verb, _, _ := strings.Cut(point.endpoint, " ")
	target, content := point.request(text)
	var body io.Reader
	if content != "" {
		body = strings.NewReader(content)
	}
	plain := headerSafe(text)
	status, response := i.send(verb, "https://"+i.node.InternalAddr()+target, body, http.Header{
		"X-Request-Id": {plain}, "Traceparent": {plain}, "User-Agent": {plain},
	})
	name, _ := response["error"].(string)
	switch {
	case (status == http.StatusOK || status == http.StatusAccepted) && point.check != nil:
		return point.check(text, response)
	case status == http.StatusBadRequest && name != "", status == http.StatusNotFound && name != "":
		return ""
	default:
		return fmt.Sprintf("got %d %v", status, response)
	}
}

// injectAll sends each of texts at one injection point.
func (i *injector) injectAll(point injectionPoint, texts []string) {
	i.t.Helper()
	for _, text := range texts {
		if problem := i.injectAdmin(point, text); problem != "" {
			target, body := point.request(text)
			i.t.Errorf("%s as %.80q %.60q: %s", point.endpoint, target, body, problem)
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
	for _, read := range []func() error{
		func() (err error) { s.flags, err = o.Flags(ctx); return err },
		func() (err error) { s.overview, err = o.Conversation(ctx, convo); return err },
		func() (err error) { s.found, err = o.Integrity(ctx, ""); return err },
		func() (err error) { page, err = o.Actors(ctx, 1000, ""); return err },
	} {
		if err := read(); err != nil {
			i.t.Fatal(err)
		}
	}
	for _, a := range page.Actors {
		s.actors = append(s.actors, fmt.Sprintf("%s at %d, %d, fence %d", a.Convo, a.Epoch, a.Seq, a.Fence))
	}
	return s
}

// Text in requests to the admin API is only data: it causes no internal error, changes nothing, and
// cannot add lines to the log.
func TestInjectionThroughTheAdminAPI(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		format, clustered := telemetry.FormatJSON, func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret }
		if strings.HasSuffix(t.Name(), "postgres") {
			format, clustered = telemetry.FormatText, harness.InCluster("a", servers.Redis(t)) // leases are looked up, too
		}
		var log syncBuffer
		n := harness.StartWithLogger(t, log.logger(t, format), database, harness.Actors(true), clustered)
		clients, operators := newInjector(t, n), newInjector(t, n)
		canary := clients.createConvo()
		before := clients.adminState(canary)
		// The last texts have no spaces, so they could be ids of conversations.
		texts := append(slices.Clone(hostileInputs), `'/**/OR/**/'1'='1`, `';DROP/**/TABLE/**/messages;--`, "{convo}*?[a-z]")
		for _, point := range injectionPoints {
			operators.injectAll(point, texts)
		}
		if after := clients.adminState(canary); !reflect.DeepEqual(before, after) {
			t.Errorf("the state changed from %+v to %+v", before, after)
		}
		clients.checkUnchanged(canary)
		operators.injectAll(drainInjectionPoint, texts)
		log.checkLog(t, format, clients.sent)
		if strings.Contains(log.String(), harness.ClusterSecret) {
			t.Error("the secret is in the log")
		}
	})
}

// The test above covers every endpoint in docs/admin.md.
func TestAdminEndpointsAreCovered(t *testing.T) {
	raw, err := os.ReadFile("../../docs/admin.md")
	if err != nil {
		t.Fatal(err)
	}
	_, described, _ := strings.Cut(string(raw), "\n## Admin API")
	described, _, _ = strings.Cut(described, "\n## ")
	found := 0
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`?]*)").FindAllStringSubmatch(described, -1) {
		name := row[1]
		found++
		if name != drainInjectionPoint.endpoint && !slices.ContainsFunc(injectionPoints, func(point injectionPoint) bool { return point.endpoint == name }) {
			t.Errorf("%s is not tested", name)
		}
	}
	if found < 9 {
		t.Errorf("only %d endpoints were found", found)
	}
}
