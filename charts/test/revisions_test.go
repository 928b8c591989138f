package charttest

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"catbird/charts/test/chart"
)

// podOf returns a pod of a StatefulSet.
func podOf(t *testing.T, objects []chart.Object, set string) *corev1.Pod {
	template := find[appsv1.StatefulSet](t, objects, set).Spec.Template
	template.Name, template.Namespace = set+"-0", "chat"
	return &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
}

// upgrade renders the chart with the values in text, as an upgrade would. The simulated cluster contains pods, and the
// Secrets from installed.
func upgrade(t *testing.T, installed []chart.Object, text string, pods ...metav1.Object) []chart.Object {
	t.Helper()
	for _, o := range installed {
		if o.Kind == "Secret" {
			pods = append(pods, o.Typed)
		}
	}
	r, err := openChart(t).Render(parseValues(t, text), chart.Options{Cluster: chart.ClusterWith(pods...)})
	if err != nil {
		t.Fatal(err)
	}
	return r.Objects
}

// environment returns the variables with which the server of a pod starts, if the cluster has objects.
func environment(t *testing.T, pod *corev1.Pod, objects []chart.Object) map[string]string {
	t.Helper()
	variables := map[string]string{}
	server := pod.Spec.Containers[0]
	for _, e := range server.Env {
		variables[e.Name] = e.Value
		if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
			ref := e.ValueFrom.SecretKeyRef
			variables[e.Name] = string(find[corev1.Secret](t, objects, ref.Name).Data[ref.Key])
		}
	}
	return variables
}

// revision returns values in which a setting, a flag and a secret depend on n.
func revision(n int) string {
	return fmt.Sprintf(`
config: {CORS_ORIGINS: "https://%[1]d.example.org"}
actors: {rolloutPercent: %[1]d}
canary: {enabled: true, config: {MAX_MEMBERS: 10%[1]d}}
database: {url: "postgresql://db/%[1]d"}
redis: {url: "redis://redis"}`, n)
}

func TestPodKeepsTheSettingsOfItsRevision(t *testing.T) {
	for _, set := range []string{"catbird", "catbird-canary"} {
		first := upgrade(t, nil, revision(1))
		heldBack := podOf(t, first, set)
		want := environment(t, heldBack, first)
		third := upgrade(t, upgrade(t, first, revision(2), heldBack), revision(3), heldBack)
		if got := environment(t, heldBack, third); !maps.Equal(got, want) {
			t.Errorf("a pod of %s that is held back starts with\n%v\nwant\n%v", set, got, want)
		}
		updated := podOf(t, third, set)
		if got := environment(t, updated, third); got["CORS_ORIGINS"] != "https://3.example.org" || got["DATABASE_URL"] != "postgresql://db/3" {
			t.Errorf("an updated pod of %s starts with %v", set, got)
		}
		heldBack.Labels["app.kubernetes.io/instance"] = "another"
		for _, o := range upgrade(t, third, revision(3), heldBack, updated) {
			if secret, ok := o.Typed.(*corev1.Secret); ok && string(secret.Data["DATABASE_URL"]) != "postgresql://db/3" {
				t.Errorf("%s stays although no pod of the release uses it", o.ID())
			}
		}
	}
}

func TestKubernetesDoesNotExpandSettings(t *testing.T) {
	p := renderNodes(t, `config: {OTEL_SERVICE_NAME: "$(NODE_NAME)$$"}`, "catbird")
	if got := p.variables["OTEL_SERVICE_NAME"]; got != "$$(NODE_NAME)$$$$" {
		t.Errorf("OTEL_SERVICE_NAME = %q, want each $ doubled", got)
	}
}

// The overlay of the manifests' README changes a setting. Pods that are held back must not read it.
func TestOverlayGetsItsOwnConfigMap(t *testing.T) {
	dir := t.TempDir()
	example := regexp.MustCompile(`(?m)^    resources:.*\n(    .*\n)*`).FindString(readFile(t, plainDir+"/README.md"))
	if err := os.CopyFS(filepath.Join(dir, "k8s"), os.DirFS(plainDir)); err != nil {
		t.Fatal(err)
	}
	overlay := filepath.Join(dir, "my-overlay")
	if err := os.Mkdir(overlay, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), []byte(example), 0o644); err != nil {
		t.Fatal(err)
	}
	base, patched := decode(t, kustomize(t, plainDir+"/base")), decode(t, kustomize(t, overlay))
	settings := func(objects []chart.Object) *corev1.ConfigMap {
		return find[corev1.ConfigMap](t, objects, podOf(t, objects, "catbird").Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name)
	}
	if got := settings(patched); got.Data["SERVICE_DID"] != "did:web:chat.example.org" || got.Name == settings(base).Name {
		t.Errorf("the pods read %s with %v, want a new ConfigMap with the overlay's SERVICE_DID", got.Name, got.Data)
	}
}

// With this policy, kubectl describe shows the last lines of a container that has failed.
func TestFailedContainersSayWhy(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *chart.Release) {
		for _, o := range r.Objects {
			if pod := o.Pod(); pod != nil && strings.Contains(pod.Spec.Containers[0].Image, "catbird") {
				if got := pod.Spec.Containers[0].TerminationMessagePolicy; got != corev1.TerminationMessageFallbackToLogsOnError {
					t.Errorf("%s has the terminationMessagePolicy %q", o.ID(), got)
				}
			}
		}
	})
}
