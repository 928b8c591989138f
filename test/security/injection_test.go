package security

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/server/telemetry"
	"catbird/test/harness"
)

// hostileInputs are strings that cause damage if they are interpreted as SQL, log lines, terminal
// commands or paths.
var hostileInputs = []string{
	`'; DROP TABLE messages; --`,
	`' OR '1'='1`,
	`"; DELETE FROM members; --`,
	`$1); DROP TABLE conversations; --`,
	`\'; SELECT pg_sleep(60); --`,
	"a\n{\"time\":\"2026-01-01T00:00:00Z\",\"level\":\"INFO\",\"msg\":\"forged\"}\n",
	"a\r\ntime=2026-01-01T00:00:00Z level=INFO msg=forged component=router\r\n",
	"a\x1b[2J\x1b]0;forged\a\u202e\u2028\u0085b",
	"a\x00b",
	"../../../../etc/passwd%00${jndi:ldap://x}{{7*7}}<script>",
	strings.Repeat("%n%s", 1500), // in a path and three headers, it must fit the limit for the head of a request
}

// injector sends requests to one node and counts them.
type injector struct {
	t    *testing.T
	node *harness.Node
	http *http.Client
	sent int
	// convo is an unused conversation, or "" if there is none.
	convo    string
	accepted int // number of inputs that were not refused
}

func newInjector(t *testing.T, n *harness.Node) *injector {
	operator := nodeCredentials(t, harness.ClusterSecret)
	h := &http.Transport{DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return operator.Handshake(ctx, dial(t, address), "", "http/1.1")
	}}
	t.Cleanup(h.CloseIdleConnections)
	return &injector{t: t, node: n, http: &http.Client{Transport: h, Timeout: harness.DefaultTimeout}}
}

// call calls a method as did and returns the status and the response.
func (i *injector) call(did string, m method, in any) (int, map[string]any) {
	i.t.Helper()
	target, body := i.node.URL+"/xrpc/"+catbird.Prefix+m.name, io.Reader(nil)
	if m.verb == http.MethodGet {
		target += "?" + query(in.(map[string]any)).Encode()
	} else {
		raw, err := json.Marshal(in)
		if err != nil {
			i.t.Fatal(err)
		}
		body = bytes.NewReader(raw)
	}
	return i.send(m.verb, target, body, http.Header{"Authorization": {"Bearer " + token(i.t, did, m.name)}})
}

func (i *injector) send(verb, target string, body io.Reader, h http.Header) (int, map[string]any) {
	i.t.Helper()
	req, err := http.NewRequestWithContext(i.t.Context(), verb, target, body)
	if err != nil {
		i.t.Fatal(err)
	}
	req.Header = h
	resp, err := i.http.Do(req)
	if err != nil {
		i.t.Fatal(err)
	}
	defer resp.Body.Close()
	i.sent++
	var out map[string]any
	if err := json.NewDecoder(resp.Body).Decode(&out); err != nil {
		i.t.Fatalf("%s %.100s: status %d, invalid JSON: %v", verb, target, resp.StatusCode, err)
	}
	return resp.StatusCode, out
}

// query encodes a flat input as query parameters.
func query(in map[string]any) url.Values {
	q := url.Values{}
	for name, v := range in {
		list, ok := v.([]any)
		if !ok {
			list = []any{v}
		}
		for _, e := range list {
			q.Add(name, fmt.Sprint(e))
		}
	}
	return q
}

const alice, bob = "did:plc:alice", "did:plc:bob"

// createConvo creates a conversation of alice and bob.
func (i *injector) createConvo() string {
	i.t.Helper()
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	convo := hex.EncodeToString(id[:])
	status, out := i.call(alice, method{name: "createConvo", verb: "POST"}, map[string]any{
		"groupId": convo, "cipherSuite": suite, "initialMembers": []string{bob}, "welcomeMessage": b64("welcome"),
	})
	if status != http.StatusOK {
		i.t.Fatalf("createConvo: %d %v", status, out)
	}
	return convo
}

// validValues returns a function that supplies a valid value for a field.
func validValues(convo string) func(name string, s *schema) any {
	return func(name string, s *schema) any {
		switch {
		case name == "convoId":
			return convo
		case name == "groupId":
			return hex.EncodeToString([]byte(rand.Text()))
		case name == "cipherSuite":
			return suite
		case name == "didList" || name == "dids":
			return "did:plc:carol"
		case name == "notifications":
			return "1:" + convo
		case name == "kind":
			return "deletion"
		case name == "did":
			return bob
		case s.Format == "date-time":
			return time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		case s.Type == "boolean":
			return true
		case name == "seqs":
			return 1
		case s.Type == "integer":
			return 0
		case name == "linkKey":
			return b64(strings.Repeat("k", 32))
		case name == "hash" || name == "sha256":
			return strings.Repeat("00", 32)
		default:
			return b64("bytes of " + name)
		}
	}
}

// inject sends text in one field of a method. It returns a description of what went wrong, or "".
func (i *injector) inject(m method, at []string, text string) string {
	i.t.Helper()
	if i.convo == "" {
		i.convo = i.createConvo()
	}
	convo := i.convo
	in := m.input.value(at, text, "", validValues(convo))
	status, out := i.call(alice, m, in)
	name, _ := out["error"].(string)
	switch {
	case status == http.StatusOK:
	case status >= 400 && status < 500 && name != "":
		return "" // refused with a proper error
	default:
		return fmt.Sprintf("got %d %v", status, out)
	}
	// The field must have exactly the sent value.
	i.accepted++
	i.convo = ""
	field := at[len(at)-1]
	if !isReturnedVerbatim(field) {
		return ""
	}
	views := []any{out}
	for _, read := range []string{"getMessages", "getConvos"} {
		in := map[string]any{"convoId": convo}
		if read == "getConvos" {
			in = map[string]any{}
		}
		status, out := i.call(bob, method{name: read, verb: "GET"}, in)
		if status != http.StatusOK {
			return fmt.Sprintf("the next %s returned %d %v", read, status, out)
		}
		views = append(views, firstEntry(out))
	}
	seen := 0
	for _, v := range views {
		got, found := find(v, field)
		if found && got != text {
			return fmt.Sprintf("was returned as %q", got)
		}
		if found {
			seen++
		}
	}
	if seen == 0 {
		return "is missing from later responses"
	}
	return ""
}

// isReturnedVerbatim reports whether responses contain the field as it was sent. Ids are converted
// to lower case, and the base64 of MLS objects is normalized.
func isReturnedVerbatim(field string) bool {
	switch field {
	case "name", "description", "embedUri", "embedType":
		return true
	default:
		return false
	}
}

// firstEntry returns the newest conversation or message of a page.
func firstEntry(page map[string]any) any {
	for _, list := range []string{"conversations", "messages"} {
		if l, ok := page[list].([]any); ok && len(l) > 0 {
			return l[0]
		}
	}
	return nil
}

// find returns the first string called field in v.
func find(v any, field string) (string, bool) {
	object, ok := v.(map[string]any)
	if !ok {
		return "", false
	}
	if s, ok := object[field].(string); ok {
		return s, true
	}
	for _, inner := range object {
		if s, ok := find(inner, field); ok {
			return s, true
		}
	}
	return "", false
}

// Text in any field of any method is only data: it is stored unchanged or refused, it damages no
// table, and it cannot add lines to the log.
func TestInjectionThroughEveryField(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		format := telemetry.FormatJSON
		if strings.HasSuffix(t.Name(), "postgres") {
			format = telemetry.FormatText
		}
		var log syncBuffer
		n := harness.StartWithLogger(t, log.logger(t, format), database, harness.Actors(true))
		i := newInjector(t, n)
		canary := i.createConvo()
		fields := 0
		for _, m := range methods(t) {
			for _, at := range m.input.stringPaths([]string{}) {
				fields++
				for _, text := range hostileInputs {
					if problem := i.inject(m, at, text); problem != "" {
						t.Errorf("%s %s = %.60q: %s", m.name, strings.Join(at, "."), text, problem)
					}
				}
			}
		}
		if fields < 40 || i.accepted < 30 {
			t.Errorf("only %d fields were tested, and %d texts accepted", fields, i.accepted)
		}
		i.injectOutsideFields()
		i.checkUnchanged(canary)
		log.checkLog(t, format, i.sent)
		t.Logf("%d requests through %d fields, %d texts accepted", i.sent, fields, i.accepted)
	})
}

// injectOutsideFields tests paths, queries, headers and claims.
func (i *injector) injectOutsideFields() {
	i.t.Helper()
	for _, text := range hostileInputs {
		for _, target := range []string{"/xrpc/" + url.PathEscape(text), "/xrpc/" + catbird.Prefix + "getConvos?" + url.QueryEscape(text) + "=x", "/" + url.PathEscape(text)} {
			if status, out := i.send("GET", i.node.URL+target, nil, http.Header{}); status < 400 || status >= 500 {
				i.t.Errorf("%s: %d %v", target, status, out)
			}
		}
		plain := headerSafe(text)
		h := http.Header{"X-Request-Id": {plain}, "Traceparent": {plain}, "User-Agent": {plain}, "Authorization": {"Bearer " + plain}, "X-Forwarded-For": {plain}}
		if status, out := i.send("GET", i.node.URL+"/xrpc/"+catbird.Prefix+"getConvos", nil, h); status != 401 {
			i.t.Errorf("headers of %.40q: %d %v", plain, status, out)
		}
		if status, out := i.call("did:plc:a"+text, method{name: "getConvos", verb: "GET"}, map[string]any{}); status != 401 {
			i.t.Errorf("iss of %.40q: %d %v", text, status, out)
		}
	}
}

// headerSafe returns the characters of text that a header can contain.
func headerSafe(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
}

// checkUnchanged checks that existing data has not changed.
func (i *injector) checkUnchanged(canary string) {
	i.t.Helper()
	status, out := i.call(bob, method{name: "getEpoch", verb: "GET"}, map[string]any{"convoId": canary})
	if status != 200 || out["convoId"] != canary {
		i.t.Errorf("the existing conversation: %d %v", status, out)
	}
	ctx, cancel := context.WithTimeout(i.t.Context(), harness.DefaultTimeout)
	defer cancel()
	v, err := i.node.Admin(i.t).Integrity(ctx, "")
	if err != nil {
		i.t.Fatal(err)
	}
	if n := v.DuplicateEpochs.Count + v.MissingEpochs.Count + v.SequenceGaps.Count + v.EpochMismatches.Count; n != 0 {
		i.t.Errorf("the data is damaged: %+v", v)
	}
}

var (
	textLine = regexp.MustCompile(`^time=\S+ level=[A-Z]+ msg=`)
	control  = regexp.MustCompile(`[\x00-\x09\x0b-\x1f\x7f]|\x{0085}|\x{2028}|\x{202e}`)
)

// checkLog checks that the log has no forged lines, and one line for each request.
func (s *syncBuffer) checkLog(t *testing.T, format string, requests int) {
	t.Helper()
	found := 0
	for line := range strings.Lines(s.String()) {
		line = strings.TrimSuffix(line, "\n")
		if format == telemetry.FormatText {
			if !textLine.MatchString(line) || control.MatchString(line) {
				t.Errorf("a line that the node did not write: %.300q", line)
			}
			if strings.Contains(line, " msg=request ") {
				found++
			}
			if strings.Contains(line, " msg=forged ") && !strings.Contains(line, `\n`) {
				t.Errorf("a forged line: %.300q", line)
			}
			continue
		}
		var m map[string]any
		if err := json.Unmarshal([]byte(line), &m); err != nil || m["msg"] == "forged" || m["level"] == nil || m["time"] == nil {
			t.Errorf("a line that the node did not write: %.300q", line)
		}
		if m["msg"] == "request" {
			found++
		}
	}
	if found != requests {
		t.Errorf("%d requests were sent, but %d are in the log", requests, found)
	}
}
