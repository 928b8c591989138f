package telemetry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// TracesConfig configures Traces. Logger is required.
type TracesConfig struct {
	// URL is the OTLP/HTTP endpoint, including the path. If empty, traces are disabled.
	URL string
	// Service, Version and Node are attributes of every span. Service defaults to the name in
	// OTEL_RESOURCE_ATTRIBUTES, or to "catbird".
	Service, Version, Node string
	// Sampler selects the traces to record. The default follows the caller's decision and records
	// all traces that start on this node.
	Sampler    sdktrace.Sampler
	Logger     *slog.Logger
	Registerer prometheus.Registerer // optional
}

// Traces sends spans to a collector, in batches and in the background. It never delays a request:
// if the queue is full or the collector fails, spans are dropped. The SDK's variables OTEL_BSP_* and
// OTEL_EXPORTER_OTLP_* set the length of the queue (2,048 spans by default), the size of a batch
// (512), and the timeout of an export (10 s).
//
// Its methods may be called from any goroutine.
type Traces struct {
	provider  *sdktrace.TracerProvider // nil if traces are disabled
	processor sdktrace.SpanProcessor
	exporter  *spanExporter
}

// NewTraces creates the exporter without connecting to the collector. The caller must call Stop.
func NewTraces(ctx context.Context, c TracesConfig) (*Traces, error) {
	if c.URL == "" {
		return &Traces{}, nil
	}
	res, err := newResource(ctx, c)
	if err != nil {
		return nil, err
	}
	client, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(c.URL))
	if err != nil {
		return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_ENDPOINT: %w", err)
	}
	sampler := c.Sampler
	if sampler == nil {
		sampler = sdktrace.ParentBased(sdktrace.AlwaysSample())
	}
	t := &Traces{exporter: newSpanExporter(client, c.Logger, c.Registerer)}
	t.processor = &spanCounter{SpanProcessor: sdktrace.NewBatchSpanProcessor(t.exporter), spans: t.exporter.spans}
	t.provider = sdktrace.NewTracerProvider(
		sdktrace.WithSpanProcessor(t.processor), sdktrace.WithResource(res), sdktrace.WithSampler(sampler),
	)
	return t, nil
}

// newResource returns the attributes of all spans. Those of c take precedence over the environment,
// and the environment over the default service name.
func newResource(ctx context.Context, c TracesConfig) (*resource.Resource, error) {
	configured := []attribute.KeyValue{
		attribute.String("service.version", c.Version), attribute.String("service.instance.id", c.Node),
	}
	if c.Service != "" {
		configured = append(configured, attribute.String("service.name", c.Service))
	}
	res, err := resource.New(ctx,
		resource.WithTelemetrySDK(), resource.WithAttributes(attribute.String("service.name", "catbird")),
		resource.WithFromEnv(), resource.WithAttributes(configured...),
	)
	if err != nil {
		return nil, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	return res, nil
}

// Provider returns the tracer provider, or nil if traces are disabled.
func (t *Traces) Provider() trace.TracerProvider {
	if t.provider == nil {
		return nil // not an interface that holds a nil pointer
	}
	return t.provider
}

// Stop exports the queued spans, until ctx is done. It logs how many could not be delivered. Spans
// that end later are dropped. Stop may be called twice.
func (t *Traces) Stop(ctx context.Context) {
	if t.provider == nil {
		return
	}
	stop := context.AfterFunc(ctx, func() { t.exporter.abort(context.Cause(ctx)) })
	defer stop()
	_ = t.processor.Shutdown(ctx) // the exporter has logged the error
	<-t.exporter.done
	_ = t.provider.Shutdown(context.WithoutCancel(ctx)) // disables later spans
}

// ErrSampler reports an unknown sampler.
var ErrSampler = errors.New("must be always_on, always_off, traceidratio, parentbased_always_on, parentbased_always_off or parentbased_traceidratio")

// ParseSampler parses the values of OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG. An empty name
// means parentbased_always_on, an empty ratio 1. Errors name the variable.
func ParseSampler(name, arg string) (sdktrace.Sampler, error) {
	kind, parentBased := strings.CutPrefix(strings.ToLower(strings.TrimSpace(name)), "parentbased_")
	var root sdktrace.Sampler
	switch kind {
	case "":
		if parentBased {
			return nil, fmt.Errorf("OTEL_TRACES_SAMPLER: %q %w", name, ErrSampler)
		}
		root, parentBased = sdktrace.AlwaysSample(), true
	case "always_on":
		root = sdktrace.AlwaysSample()
	case "always_off":
		root = sdktrace.NeverSample()
	case "traceidratio":
		ratio, err := parseRatio(arg)
		if err != nil {
			return nil, err
		}
		root = sdktrace.TraceIDRatioBased(ratio)
	default:
		return nil, fmt.Errorf("OTEL_TRACES_SAMPLER: %q %w", name, ErrSampler)
	}
	if parentBased {
		return sdktrace.ParentBased(root), nil
	}
	return root, nil
}

func parseRatio(arg string) (float64, error) {
	arg = strings.TrimSpace(arg)
	if arg == "" {
		return 1, nil
	}
	ratio, err := strconv.ParseFloat(arg, 64)
	if err != nil || strings.ContainsAny(arg, "xX") || !(ratio >= 0 && ratio <= 1) { // also rejects hexadecimal and NaN
		return 0, fmt.Errorf("OTEL_TRACES_SAMPLER_ARG: %q is not a ratio from 0 to 1", arg)
	}
	return ratio, nil
}

// Traceparent returns the current span of ctx as a W3C traceparent header, or "" if there is none.
func Traceparent(ctx context.Context) string {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		return ""
	}
	header := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, header)
	return header["traceparent"]
}
