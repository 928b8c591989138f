package config

import (
	"strings"
	"testing"
)

func TestTracesURL(t *testing.T) {
	for _, c := range []struct{ endpoint, traces, want string }{
		{"", "", ""},
		{"http://collector:4318", "", "http://collector:4318/v1/traces"},
		{"https://collector/otlp/", "", "https://collector/otlp/v1/traces"},
		{"http://collector:4318", "http://other/here", "http://other/here"},
		{"", "http://other/here", "http://other/here"},
	} {
		if got := (Traces{Endpoint: c.endpoint, TracesEndpoint: c.traces}).URL(); got != c.want {
			t.Errorf("URL() with endpoints %q and %q = %q, want %q", c.endpoint, c.traces, got, c.want)
		}
	}
}

func TestSamplerIsCheckedOnlyWithTraces(t *testing.T) {
	for env, v := range map[string]string{"OTEL_TRACES_SAMPLER": "jaeger_remote", "OTEL_TRACES_SAMPLER_ARG": "2"} {
		t.Run(env, func(t *testing.T) {
			t.Setenv("OTEL_TRACES_SAMPLER", "traceidratio")
			t.Setenv(env, v)
			if _, err := load(t); err != nil {
				t.Errorf("with traces disabled: err = %v, want nil", err)
			}
			if _, err := load(t, "--otel-exporter-otlp-endpoint=http://h:4318"); err == nil || !strings.HasPrefix(err.Error(), env+":") {
				t.Errorf("err = %v, want one that names %s", err, env)
			}
		})
	}
}

func TestSDKDisabled(t *testing.T) {
	for _, c := range []struct {
		value             string
		disabled, ignored bool
	}{{"true", true, false}, {"TRUE", true, false}, {"False", false, false}, {"", false, false}, {"1", false, true}, {"yes", false, true}} {
		t.Setenv("OTEL_SDK_DISABLED", c.value)
		cfg, err := load(t, "--otel-exporter-otlp-endpoint=http://127.0.0.1:4318")
		if err != nil || (cfg.Traces.URL() == "") != c.disabled || cfg.Traces.SDKDisabledIsInvalid() != c.ignored {
			t.Errorf("%q: URL %q, invalid %v, %v", c.value, cfg.Traces.URL(), cfg.Traces.SDKDisabledIsInvalid(), err)
		}
	}
	t.Setenv("OTEL_SDK_DISABLED", "true")
	if _, err := load(t, "--otel-exporter-otlp-endpoint=collector:4317", "--otel-traces-sampler=xray"); err != nil {
		t.Errorf("the other settings are checked although the SDK is disabled: %v", err)
	}
}
