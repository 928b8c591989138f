package charttest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"catbird/charts/test/chart"
)

// external lists the objects that must exist before the release.
var external = map[string]bool{
	"Secret catbird-database": true, "Secret catbird-redis": true, "Secret catbird-cluster": true, "Secret catbird-s3": true,
	"Secret mine": true, "Secret accounts": true, "Secret traces": true, "Secret registry": true,
	"Secret tls": true, "Secret chat-example-com": true,
	"ServiceAccount default": true, "ServiceAccount mine": true,
}

// All references between objects are valid. Kubernetes does not check this: it accepts a Service
// that selects no pod, an unknown port name, and a missing Secret.
func TestReferencesAreValid(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *chart.Release) { checkReferences(t, r.Objects) })
}

func checkReferences(t *testing.T, objects []chart.Object) {
	t.Helper()
	for _, problem := range findInvalidReferences(t, objects) {
		t.Error(problem)
	}
}

// findInvalidReferences returns the invalid references.
func findInvalidReferences(t *testing.T, objects []chart.Object) []string {
	t.Helper()
	rc := &referenceChecker{t: t, objects: objects, exists: maps.Clone(external)}
	for _, o := range objects {
		if rc.current = o.ID(); rc.exists[o.ID()] {
			rc.fail("is a duplicate, or has the name of an external object")
		}
		rc.exists[o.ID()] = true
	}
	for _, o := range objects {
		rc.current = o.ID()
		rc.check(o)
	}
	return rc.found
}

// Each entry is one mistake in an object that is otherwise valid.
func TestInvalidReferencesAreDetected(t *testing.T) {
	var text strings.Builder
	for _, o := range render(t, matrix["everything"]).Objects {
		text.WriteString("---\n" + string(o.Text) + "\n")
	}
	for _, mistake := range []struct{ old, new, problem string }{
		{"secretName: tls\n", "secretName: tsl\n", "names Secret tsl"},
		{"        - image: busybox\n", "        - image: busybox\n          env: [{name: A, valueFrom: {secretKeyRef: {name: nowhere, key: k}}}]\n", "names Secret nowhere"},
		{"        - image: busybox\n", "        - image: busybox\n          volumeMounts: [{name: nothing, mountPath: /x}]\n", "mounts nothing, which is not a volume"},
		{"        - image: envoy\n", "        - image: envoy\n          env: [{name: B, valueFrom: {configMapKeyRef: {name: nocm, key: k}}}]\n", "names ConfigMap nocm"},
		{"        - image: envoy\n", "        - image: envoy\n          envFrom: [{secretRef: {name: nowhere}}]\n", "names Secret nowhere"},
		{"key: CLUSTER_SECRET\n", "key: CLUSTER_SECRETS\n", "has no key CLUSTER_SECRETS"},
		{"targetPort: internal\n", "targetPort: http\n", "port internal has the target http"},
		{"port: 8081\n", "port: 9999\n", "port internal is 9999"},
		{"publishNotReadyAddresses: true\n", "publishNotReadyAddresses: false\n", "hides pods that are not ready"},
		{"  type: LoadBalancer\n", "  type: LoadBalancer\n  publishNotReadyAddresses: true\n", "sends clients to pods that are not ready"},
		{"port: gossip-udp\n", "port: gossip\n", "no port gossip of UDP"},
		{"serviceAccountName: chat\n", "serviceAccountName: chit\n", "names ServiceAccount chit"},
	} {
		if !strings.Contains(text.String(), mistake.old) {
			t.Errorf("no object contains %q", mistake.old)
			continue
		}
		objects, err := chart.Decode([]byte(strings.ReplaceAll(text.String(), mistake.old, mistake.new)))
		if err != nil {
			t.Errorf("%q: %v", mistake.new, err)
			continue
		}
		if got := strings.Join(findInvalidReferences(t, objects), "\n"); !strings.Contains(got, mistake.problem) {
			t.Errorf("%q: found %q, want %q", mistake.new, got, mistake.problem)
		}
	}
}

// referenceChecker finds invalid references between the objects of a release.
type referenceChecker struct {
	t       *testing.T
	objects []chart.Object
	exists  map[string]bool
	current string
	found   []string
}

func (rc *referenceChecker) fail(format string, args ...any) {
	rc.found = append(rc.found, fmt.Sprintf("%s: %s", rc.current, fmt.Sprintf(format, args...)))
}

func (rc *referenceChecker) requireObject(kind, name string) {
	rc.t.Helper()
	if !rc.exists[kind+" "+name] {
		rc.fail("names %s %s, which does not exist", kind, name)
	}
}

func (rc *referenceChecker) check(o chart.Object) {
	rc.t.Helper()
	if pod := o.Pod(); pod != nil {
		rc.checkPod(pod)
	}
	switch typed := o.Typed.(type) {
	case *appsv1.StatefulSet:
		rc.checkStatefulSet(typed)
	case *corev1.Service:
		rc.checkService(typed)
	case *policyv1.PodDisruptionBudget:
		rc.selectPods(typed.Spec.Selector, "node")
	case *networkingv1.NetworkPolicy:
		rc.checkNetworkPolicy(typed)
	case *autoscalingv2.HorizontalPodAutoscaler:
		rc.requireObject(typed.Spec.ScaleTargetRef.Kind, typed.Spec.ScaleTargetRef.Name)
	case *networkingv1.Ingress:
		for _, tls := range typed.Spec.TLS {
			rc.requireObject("Secret", tls.SecretName)
		}
		for _, rule := range typed.Spec.Rules {
			for _, p := range rule.HTTP.Paths {
				rc.servicePort(p.Backend.Service.Name, p.Backend.Service.Port.Name, p.Backend.Service.Port.Number)
			}
		}
	case *gatewayv1.HTTPRoute:
		for _, rule := range typed.Spec.Rules {
			for _, b := range rule.BackendRefs {
				rc.servicePort(string(b.Name), "", *b.Port)
			}
		}
	case *monitoringv1.ServiceMonitor:
		rc.checkServiceMonitor(typed)
	case *monitoringv1.PodMonitor:
		for _, pod := range rc.selectPods(&typed.Spec.Selector, "node") {
			for _, e := range typed.Spec.PodMetricsEndpoints {
				rc.portOf(pod, intstr.FromString(*e.Port), corev1.ProtocolTCP)
			}
		}
	}
}

// checkPod checks the references of a pod to other objects.
func (rc *referenceChecker) checkPod(pod *corev1.PodTemplateSpec) {
	rc.t.Helper()
	rc.requireObject("ServiceAccount", pod.Spec.ServiceAccountName)
	for _, s := range pod.Spec.ImagePullSecrets {
		rc.requireObject("Secret", s.Name)
	}
	volumes := map[string]bool{}
	for _, v := range pod.Spec.Volumes {
		volumes[v.Name] = true
		if v.Secret != nil {
			rc.requireObject("Secret", v.Secret.SecretName)
		}
		if v.PersistentVolumeClaim != nil {
			rc.requireObject("PersistentVolumeClaim", v.PersistentVolumeClaim.ClaimName)
		}
		if v.ConfigMap != nil {
			rc.requireObject("ConfigMap", v.ConfigMap.Name)
		}
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, from := range c.EnvFrom {
			if from.ConfigMapRef != nil {
				rc.requireObject("ConfigMap", from.ConfigMapRef.Name)
			}
			if from.SecretRef != nil {
				rc.requireObject("Secret", from.SecretRef.Name)
			}
		}
		seen := map[string]bool{}
		for _, e := range c.Env {
			if seen[e.Name] {
				rc.fail("sets %s twice", e.Name)
			}
			seen[e.Name] = true
			if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
				rc.checkSecretKey(e.ValueFrom.SecretKeyRef)
			}
			if e.ValueFrom != nil && e.ValueFrom.ConfigMapKeyRef != nil {
				rc.requireObject("ConfigMap", e.ValueFrom.ConfigMapKeyRef.Name)
			}
		}
		for _, m := range c.VolumeMounts {
			if !volumes[m.Name] && m.Name != "data" {
				rc.fail("mounts %s, which is not a volume", m.Name)
			}
		}
	}
}

// checkSecretKey checks that a Secret of the release has the key.
func (rc *referenceChecker) checkSecretKey(ref *corev1.SecretKeySelector) {
	rc.t.Helper()
	rc.requireObject("Secret", ref.Name)
	secret, err := chart.Find[corev1.Secret](rc.objects, ref.Name)
	if err == nil && len(secret.Data[ref.Key]) == 0 {
		rc.fail("Secret %s has no key %s", ref.Name, ref.Key)
	}
}

func (rc *referenceChecker) checkStatefulSet(s *appsv1.StatefulSet) {
	rc.t.Helper()
	rc.requireObject("Service", s.Spec.ServiceName)
	if pods := rc.selectPods(s.Spec.Selector, "node"); len(pods) != 1 {
		rc.fail("selects the pods of %d sets", len(pods))
	}
	headless, err := chart.Find[corev1.Service](rc.objects, s.Spec.ServiceName)
	if err == nil && (headless.Spec.ClusterIP != corev1.ClusterIPNone || !headless.Spec.PublishNotReadyAddresses) {
		rc.fail("%s is not headless, or hides pods that are not ready", s.Spec.ServiceName)
	}
}

// checkService checks that a port of a Service refers to the named port of its pods. A headless
// Service resolves to the pods themselves, so both must have the same number.
func (rc *referenceChecker) checkService(s *corev1.Service) {
	rc.t.Helper()
	headless := s.Spec.ClusterIP == corev1.ClusterIPNone
	if s.Spec.PublishNotReadyAddresses && !headless {
		rc.fail("sends clients to pods that are not ready")
	}
	component := "node"
	if own := s.Labels["app.kubernetes.io/component"]; own == "postgres" || own == "redis" {
		component = own
	}
	for _, pod := range rc.selectPods(&metav1.LabelSelector{MatchLabels: s.Spec.Selector}, component) {
		for _, p := range s.Spec.Ports {
			if p.TargetPort.StrVal != p.Name {
				rc.fail("port %s has the target %s", p.Name, p.TargetPort.String())
			}
			if number := rc.portOf(pod, p.TargetPort, p.Protocol); headless && number != p.Port {
				rc.fail("port %s is %d, and that of the pods %d", p.Name, p.Port, number)
			}
		}
	}
}

func (rc *referenceChecker) checkNetworkPolicy(p *networkingv1.NetworkPolicy) {
	rc.t.Helper()
	for _, pod := range rc.selectPods(&p.Spec.PodSelector, "node") {
		for _, rule := range p.Spec.Ingress {
			for _, port := range rule.Ports {
				rc.portOf(pod, *port.Port, *port.Protocol)
			}
		}
	}
}

func (rc *referenceChecker) checkServiceMonitor(m *monitoringv1.ServiceMonitor) {
	rc.t.Helper()
	selector, err := metav1.LabelSelectorAsSelector(&m.Spec.Selector)
	if err != nil {
		rc.t.Fatal(err)
	}
	found := 0
	for _, o := range rc.objects {
		if s, ok := o.Typed.(*corev1.Service); ok && selector.Matches(labels.Set(s.Labels)) {
			found++
			for _, e := range m.Spec.Endpoints {
				rc.servicePort(s.Name, e.Port, 0)
			}
		}
	}
	if found != 1 {
		rc.fail("selects %d services, so that nodes are scraped several times", found)
	}
}

// selectPods returns the pods that a selector matches. There must be at least one, and all must be
// of one component: clients must not reach the pod of a test.
func (rc *referenceChecker) selectPods(s *metav1.LabelSelector, component string) []*corev1.PodTemplateSpec {
	rc.t.Helper()
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		rc.t.Fatal(err)
	}
	var out []*corev1.PodTemplateSpec
	for _, o := range rc.objects {
		pod := o.Pod()
		if pod == nil || selector.Empty() || !selector.Matches(labels.Set(pod.Labels)) {
			continue
		}
		if pod.Labels["app.kubernetes.io/component"] != component {
			rc.fail("selects the pods of %s", o.ID())
		}
		out = append(out, pod)
	}
	if len(out) == 0 {
		rc.fail("selects no pod")
	}
	return out
}

// portOf returns the number of the pod's port, 0 if there is none.
func (rc *referenceChecker) portOf(pod *corev1.PodTemplateSpec, port intstr.IntOrString, protocol corev1.Protocol) int32 {
	rc.t.Helper()
	for _, p := range pod.Spec.Containers[0].Ports {
		if p.Protocol == protocol && (p.Name == port.StrVal || p.ContainerPort == port.IntVal) {
			return p.ContainerPort
		}
	}
	rc.fail("no port %s of %s", port.String(), protocol)
	return 0
}

func (rc *referenceChecker) servicePort(service, name string, number int32) {
	rc.t.Helper()
	rc.requireObject("Service", service)
	s, err := chart.Find[corev1.Service](rc.objects, service)
	if err != nil {
		return
	}
	for _, p := range s.Spec.Ports {
		if (name != "" && p.Name == name) || (number != 0 && p.Port == number) {
			return
		}
	}
	rc.fail("service %s has no port %s%d", service, name, number)
}
