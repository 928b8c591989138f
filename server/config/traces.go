package config

import (
	"cmp"
	"net/url"
	"strings"

	"catbird/server/telemetry"
)

// Traces configures trace export, using the standard OpenTelemetry variables. The OpenTelemetry SDK
// reads other variables itself, such as OTEL_EXPORTER_OTLP_HEADERS.
type Traces struct {
	Endpoint       string `name:"otel-exporter-otlp-endpoint" env:"OTEL_EXPORTER_OTLP_ENDPOINT" help:"URL of an OpenTelemetry collector that accepts OTLP over HTTP, usually on port 4318. If empty, traces are off."`
	TracesEndpoint string `name:"otel-exporter-otlp-traces-endpoint" env:"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" help:"URL for traces including the path. If empty, OTEL_EXPORTER_OTLP_ENDPOINT with /v1/traces."`
	ServiceName    string `name:"otel-service-name" env:"OTEL_SERVICE_NAME" help:"Name of the service in traces. If empty, catbird."`
	Sampler        string `name:"otel-traces-sampler" env:"OTEL_TRACES_SAMPLER" default:"parentbased_always_on" help:"Which requests are traced: always_on, always_off or traceidratio. With the prefix parentbased_, the decision of the client takes precedence."`
	SamplerArg     string `name:"otel-traces-sampler-arg" env:"OTEL_TRACES_SAMPLER_ARG" help:"Share of requests for traceidratio, 0 to 1. If empty, 1."`
	SDKDisabled    string `name:"otel-sdk-disabled" env:"OTEL_SDK_DISABLED" default:"false" help:"true turns traces off, whatever the other settings are. Any other value has no effect. Logs and /metrics stay on."`
}

// disabled reads OTEL_SDK_DISABLED as OpenTelemetry specifies: only "true", in any case, is true.
func (t Traces) disabled() bool { return strings.EqualFold(t.SDKDisabled, "true") }

// SDKDisabledIsInvalid reports whether OTEL_SDK_DISABLED is neither true, false nor empty.
// OpenTelemetry specifies a warning for such a value, not an error.
func (t Traces) SDKDisabledIsInvalid() bool {
	return t.SDKDisabled != "" && !t.disabled() && !strings.EqualFold(t.SDKDisabled, "false")
}

// URL returns the URL that receives the traces, or "" if traces are disabled.
func (t Traces) URL() string {
	if t.disabled() {
		return ""
	}
	if t.TracesEndpoint != "" {
		return t.TracesEndpoint
	}
	if t.Endpoint == "" {
		return ""
	}
	u, err := url.JoinPath(t.Endpoint, "v1", "traces")
	if err != nil {
		return t.Endpoint // rejected by Check
	}
	return u
}

// validateTraces checks the settings only if traces are enabled, because other programs use the
// same variables.
func (c *Config) validateTraces() error {
	t := c.Traces
	if t.URL() == "" {
		return nil
	}
	if _, err := telemetry.ParseSampler(t.Sampler, t.SamplerArg); err != nil {
		return err
	}
	return cmp.Or(
		checkHTTPURL("OTEL_EXPORTER_OTLP_ENDPOINT", t.Endpoint),
		checkHTTPURL("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", t.TracesEndpoint),
		checkTraceHeaders(),
	)
}
