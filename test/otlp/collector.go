// Package otlp provides an OpenTelemetry collector for tests. It receives traces
// by OTLP over HTTP and returns them as [Span] values. It can also hang or refuse
// requests, to test what a node does without a working collector.
package otlp

import (
	"compress/gzip"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	traces "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a received span.
type Span struct {
	Name                   string
	Kind                   string // server, client or internal
	TraceID, ID, ParentID  string
	Service, Node, Version string // of the process
	Failed                 bool
	Attributes             map[string]any
	Events                 []string // their names, in order
	EventAttributes        []map[string]any
}

// Collector receives spans. It is safe for concurrent use.
type Collector struct {
	server *httptest.Server
	called chan struct{} // closed when the first request arrives

	once  sync.Once
	mu    sync.Mutex
	spans []Span
}

// Start starts a collector. The test's cleanup stops it.
func Start(t testing.TB) *Collector {
	c := &Collector{called: make(chan struct{})}
	c.start(t, func(w http.ResponseWriter, r *http.Request) { c.serve(t, w, r) })
	return c
}

// StartHanging starts a collector that does not respond to requests until the sender closes the
// connection or the test ends.
func StartHanging(t testing.TB) *Collector {
	c := &Collector{called: make(chan struct{})}
	ended := make(chan struct{})
	c.start(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the server detects a closed connection only after the body is read
		select {
		case <-r.Context().Done():
		case <-ended:
		}
	})
	t.Cleanup(func() { close(ended) }) // runs before the server is closed
	return c
}

// StartRefusing starts a collector that responds to every request with status.
func StartRefusing(t testing.TB, status int) *Collector {
	c := &Collector{called: make(chan struct{})}
	c.start(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	return c
}

func (c *Collector) start(t testing.TB, h http.HandlerFunc) {
	c.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.once.Do(func() { close(c.called) })
		h(w, r)
	}))
	t.Cleanup(c.server.Close)
}

// URL returns the collector's URL for OTEL_EXPORTER_OTLP_ENDPOINT.
func (c *Collector) URL() string { return c.server.URL }

// Called returns a channel that is closed when the first request arrives.
func (c *Collector) Called() <-chan struct{} { return c.called }

// Spans returns the spans received so far.
func (c *Collector) Spans() []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

func (c *Collector) serve(t testing.TB, w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost || r.URL.Path != "/v1/traces" {
		t.Errorf("unexpected request to the collector: %s %s", r.Method, r.URL.Path)
		w.WriteHeader(http.StatusNotFound)
		return
	}
	req, err := decodeRequest(r)
	if err != nil {
		t.Errorf("the collector received an invalid request: %v", err)
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, process := range req.GetResourceSpans() {
		resource := attributes(process.GetResource().GetAttributes())
		for _, scope := range process.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				c.spans = append(c.spans, spanOf(resource, s))
			}
		}
	}
}

func decodeRequest(r *http.Request) (*collector.ExportTraceServiceRequest, error) {
	body := io.Reader(r.Body)
	if r.Header.Get("Content-Encoding") == "gzip" {
		z, err := gzip.NewReader(r.Body)
		if err != nil {
			return nil, err
		}
		body = z
	}
	b, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	req := &collector.ExportTraceServiceRequest{}
	return req, proto.Unmarshal(b, req)
}

var kinds = map[traces.Span_SpanKind]string{
	traces.Span_SPAN_KIND_SERVER: "server", traces.Span_SPAN_KIND_CLIENT: "client", traces.Span_SPAN_KIND_INTERNAL: "internal",
}

func spanOf(resource map[string]any, s *traces.Span) Span {
	text := func(key string) string { v, _ := resource[key].(string); return v }
	out := Span{
		Name: s.GetName(), Kind: kinds[s.GetKind()], TraceID: hex.EncodeToString(s.GetTraceId()),
		ID: hex.EncodeToString(s.GetSpanId()), ParentID: hex.EncodeToString(s.GetParentSpanId()),
		Service: text("service.name"), Node: text("service.instance.id"), Version: text("service.version"),
		Failed:     s.GetStatus().GetCode() == traces.Status_STATUS_CODE_ERROR,
		Attributes: attributes(s.GetAttributes()),
	}
	for _, e := range s.GetEvents() {
		out.Events = append(out.Events, e.GetName())
		out.EventAttributes = append(out.EventAttributes, attributes(e.GetAttributes()))
	}
	return out
}

func attributes(list []*common.KeyValue) map[string]any {
	out := map[string]any{}
	for _, kv := range list {
		switch v := kv.GetValue().GetValue().(type) {
		case *common.AnyValue_StringValue:
			out[kv.GetKey()] = v.StringValue
		case *common.AnyValue_IntValue:
			out[kv.GetKey()] = v.IntValue
		case *common.AnyValue_BoolValue:
			out[kv.GetKey()] = v.BoolValue
		case *common.AnyValue_DoubleValue:
			out[kv.GetKey()] = v.DoubleValue
		default:
			out[kv.GetKey()] = kv.GetValue().String()
		}
	}
	return out
}
