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
