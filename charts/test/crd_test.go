package charttest

import (
	"os/exec"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"catbird/charts/test/chart"
	"catbird/charts/test/crd"
)

// crdRules returns the validation rules of the custom resources that the chart can create.
func crdRules(t *testing.T) *crd.Rules {
	t.Helper()
	directories := map[string]string{
		"github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1": "",
		"sigs.k8s.io/gateway-api/apis/v1":                                           "",
	}
	for pkg := range directories {
		dir, err := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.Dir}}", pkg).Output()
		if err != nil {
			t.Fatal(err)
		}
		directories[pkg] = strings.TrimSpace(string(dir))
	}
	d, err := crd.Read(directories)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// The custom resources of the chart are valid, so a cluster with their definitions accepts
// them.
func TestCustomResourcesAreValid(t *testing.T) {
	d, kinds := crdRules(t), map[string]bool{}
	eachRelease(t, func(t *testing.T, r *chart.Release) {
		for _, o := range r.Objects {
			switch o.Typed.(type) {
			case *monitoringv1.ServiceMonitor, *monitoringv1.PodMonitor, *monitoringv1.PrometheusRule, *gatewayv1.HTTPRoute:
				kinds[o.Kind] = true
				if err := d.Check(o.Typed); err != nil {
					t.Error(err)
				}
			}
		}
	})
	if len(kinds) != 4 {
		t.Errorf("only %v were checked", kinds)
	}
}

// Invalid custom resources are detected.
func TestInvalidCustomResourcesAreDetected(t *testing.T) {
	d := crdRules(t)
	for text, want := range map[string]string{
		`{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: a}, spec: {selector: {}, endpoints: [{port: http, interval: 1 minute}]}}`:  `ServiceMonitor.spec.endpoints[0].interval: "1 minute"`,
		`{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: a}, spec: {selector: {}}}`:                                                 `ServiceMonitor.spec.endpoints is missing`,
		`{apiVersion: monitoring.coreos.com/v1, kind: PodMonitor, metadata: {name: a}, spec: {podMetricsEndpoints: [{portNumber: 70000}]}}`:                       `portNumber: "70000"`,
		`{apiVersion: monitoring.coreos.com/v1, kind: PodMonitor, metadata: {name: a}, spec: {podMetricsEndpoints: [{relabelings: [{action: erase}]}]}}`:          `relabelings[0].action: "erase"`,
		`{apiVersion: monitoring.coreos.com/v1, kind: PrometheusRule, metadata: {name: a}, spec: {groups: [{name: g, rules: [{alert: A, expr: up, for: 5 m}]}]}}`: `rules[0].for: "5 m"`,
		`{apiVersion: monitoring.coreos.com/v1, kind: PrometheusRule, metadata: {name: a}, spec: {groups: [{rules: []}]}}`:                                        `groups[0].name is missing`,
		`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a}, spec: {hostnames: ["Chat_x"]}}`:                                         `hostnames[0]: "Chat_x"`,
		`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a}, spec: {rules: [{matches: [{path: {type: Begin, value: /}}]}]}}`:         `path.type: "Begin"`,
		`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a}, spec: {rules: [{timeouts: {request: 1d}}]}}`:                            `timeouts.request: "1d"`,
		`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a}, spec: {rules: [{backendRefs: [{name: s, port: 0}]}]}}`:                  `port: "0"`,
		`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: a}, spec: {parentRefs: [{name: ""}]}}`:                                      `parentRefs[0].name`,
	} {
		objects, err := chart.Decode([]byte(text))
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if err := d.Check(objects[0].Typed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", text, err, want)
		}
	}
}
