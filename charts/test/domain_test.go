package charttest

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// With a domain, routes lead only to the public port, which has no metrics.
func TestDomainServesTheApp(t *testing.T) {
	const domain = "domain: chat.test\nconfig: {SERVICE_DID: ''}\n"
	const embedded = "replicas: 1\nredis: {enabled: false}\ndatabase: {embedded: {enabled: true}}\n"
	const routes = "ingress: {enabled: true, hosts: [chat.test]}\nhttpRoute: {enabled: true, parentRefs: [{name: a}]}\n"
	for _, text := range []string{domain + routes, domain + routes + embedded} {
		if v := renderNodes(t, text, "catbird").variables; v["SERVICE_DOMAIN"] != "chat.test" || v["BEHIND_PROXY_PORT"] != "8082" || v["SERVICE_DID"] != "" {
			t.Errorf("got the variables %v", v)
		}
		objects := render(t, text).Objects
		paths := find[networkingv1.Ingress](t, objects, "catbird").Spec.Rules[0].HTTP.Paths
		if len(paths) != 1 || paths[0].Path != "/" || paths[0].Backend.Service.Port.Name != "public" {
			t.Errorf("the Ingress has %s", asJSON(t, paths))
		}
		if ports := asJSON(t, find[corev1.Service](t, objects, "catbird").Spec.Ports); !strings.Contains(ports, `"port":8082,"targetPort":"public"`) {
			t.Errorf("the Service has %s", ports)
		}
		if rule := asJSON(t, find[networkingv1.NetworkPolicy](t, objects, "catbird").Spec.Ingress[0]); !strings.Contains(rule, `"public"`) {
			t.Errorf("the NetworkPolicy has %s", rule)
		}
		for _, o := range objects {
			route := string(o.Text)
			if strings.Contains(route, "kind: HTTPRoute") && (!strings.Contains(route, "value: /\n") || strings.Count(route, "port: ") != strings.Count(route, "port: 8082")) {
				t.Errorf("got %s", route)
			}
		}
	}
}

func TestDomainMustFitTheRoutesAndTheService(t *testing.T) {
	route := func(hosts string) string {
		return "httpRoute: {enabled: true, parentRefs: [{name: a}], hostnames: [" + hosts + "]}\n"
	}
	ingress := func(hosts string) string { return "ingress: {enabled: true, hosts: [" + hosts + "]}\n" }
	for _, test := range []struct{ values, refusal string }{
		{route("other.test"), "httpRoute.hostnames"},
		{route("'*.chat.example.test'"), "httpRoute.hostnames"},
		{route("'*.ample.test'"), "httpRoute.hostnames"},
		{route("other.test, chat.example.test"), ""},
		{route("'*.test'"), ""},
		{route(""), ""},
		{ingress("other.test"), "ingress.hosts"},
		{ingress("'*.test'"), "ingress.hosts"},
		{ingress("'*.example.test'"), ""},
		{ingress("''"), ""},
		{ingress("other.test") + route("chat.example.test"), ""},
		{ingress("chat.example.test") + route("other.test"), ""},
		{"httpRoute: {hostnames: [other.test]}", ""},
		{"service: {port: 8082}", "service.port"},
	} {
		checkRefusal(t, "domain: chat.example.test\n"+test.values, test.refusal)
	}
	checkRefusal(t, "service: {port: 8082}", "")
}

func TestDomainKeepsMetricsInsideTheCluster(t *testing.T) {
	for _, kind := range []string{"NodePort", "LoadBalancer"} {
		for domain, want := range map[string]string{"chat.test": "public", "''": "http"} {
			objects := render(t, "domain: "+domain+"\nservice: {type: "+kind+"}").Objects
			smoke := asJSON(t, find[corev1.Pod](t, objects, "catbird-test-smoke").Spec.Containers[0].Args)
			if strings.Contains(smoke, "--without-health") != (want == "public") {
				t.Errorf("the smoke test of the port %s has the arguments %s", want, smoke)
			}
			for _, port := range find[corev1.Service](t, objects, "catbird").Spec.Ports {
				if port.TargetPort.StrVal != want {
					t.Errorf("%s with the domain %s publishes %s", kind, domain, asJSON(t, port))
				}
			}
		}
	}
}
