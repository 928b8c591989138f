package charttest

import (
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"

	"catbird/charts/test/chart"
)

// An autoscaler with a metric that nothing provides never removes a node.
func TestDefaultAutoscalerNeedsNoAdapter(t *testing.T) {
	scaler := find[autoscalingv2.HorizontalPodAutoscaler](t, render(t, `autoscaling: {enabled: true}`).Objects, "catbird")
	if m := scaler.Spec.Metrics; len(m) != 1 || m[0].Resource == nil || m[0].Resource.Name != "cpu" {
		t.Errorf("the metrics are %s, want only the CPU", asJSON(t, m))
	}
}

func TestHigherLimitsAllowMoreSubscriptions(t *testing.T) {
	for _, limit := range []string{
		`config: {MAX_CONNECTIONS: 2000000}`, `extraEnv: [{name: MAX_CONNECTIONS, value: "2000000"}]`, `extraArgs: [--max-connections=2000000]`,
	} {
		values := parseValues(t, "autoscaling: {enabled: true, cpuUtilization: 0, subscriptions: 1000000}\n"+limit)
		if _, err := openChart(t).Render(values, chart.Options{}); err != nil {
			t.Errorf("%s: %v", limit, err)
		}
	}
}
