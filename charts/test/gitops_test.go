package charttest

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/chart"
)

// databaseSources returns where the migration Job and the nodes get DATABASE_URL from.
func databaseSources(t *testing.T, r *chart.Release) (job, nodes string) {
	t.Helper()
	source := func(pod corev1.PodSpec) (text string) {
		for _, e := range pod.Containers[0].Env {
			if e.Name == "DATABASE_URL" && e.ValueFrom != nil {
				text += e.ValueFrom.SecretKeyRef.Name + "/" + e.ValueFrom.SecretKeyRef.Key
			} else if e.Name == "DATABASE_URL" {
				text += e.Value
			}
		}
		return text
	}
	return source(find[batchv1.Job](t, r.Objects, "catbird-migrate").Spec.Template.Spec),
		source(find[appsv1.StatefulSet](t, r.Objects, "catbird").Spec.Template.Spec)
}

func TestMigrationHasItsOwnSecret(t *testing.T) {
	for _, values := range []string{
		``,
		`database: {url: "postgresql://nodes@db/catbird"}`,
		`extraEnv: [{name: PGAPPNAME, value: a}, {name: DATABASE_URL, value: "postgresql://nodes@db/catbird"}]`,
	} {
		r := render(t, "migration: {job: {enabled: true, databaseSecret: db-owner, databaseSecretKey: uri}}\n"+values)
		if job, nodes := databaseSources(t, r); job != "db-owner/uri" || nodes == "" {
			t.Errorf("%s: the Job uses %q, and the nodes %q", values, job, nodes)
		}
		for _, o := range r.Objects {
			if o.Kind != "Job" && (strings.Contains(string(o.Text), "db-owner") || o.Name == "catbird-migrate") {
				t.Errorf("%s: got %s, want only the Job to be concerned", values, o.ID())
			}
		}
	}
}

// The README's example renders without a cluster, as in Argo CD. It generates nothing, and uses only the Secrets that
// the README names.
func TestGitOpsExample(t *testing.T) {
	_, section, _ := strings.Cut(readFile(t, chart.Dir+"/README.md"), "## Flux or Argo CD")
	_, example, _ := strings.Cut(section, "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	var database, release struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     struct {
			Values chart.Values `json:"values"`
		} `json:"spec"`
	}
	first, second, _ := strings.Cut(example, "---\n")
	if err := yaml.Unmarshal([]byte(first), &database); err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal([]byte(second), &release); err != nil {
		t.Fatal(err)
	}
	var renders [2]*chart.Release
	for i := range renders {
		var err error
		renders[i], err = openChart(t).Render(release.Spec.Values, chart.Options{Release: release.Metadata.Name, Namespace: release.Metadata.Namespace})
		if err != nil {
			t.Fatal(err)
		}
	}
	if asJSON(t, renders[0].Objects) != asJSON(t, renders[1].Objects) {
		t.Error("two renders differ, so the release would never be in sync")
	}
	var text strings.Builder
	for _, o := range renders[0].Objects {
		text.WriteString(string(o.Text))
	}
	if !strings.Contains(text.String(), "S3_BUCKET") || !strings.Contains(text.String(), "S3_SECRET_ACCESS_KEY") {
		t.Error("the example has no bucket, so users cannot send files")
	}
	if !strings.Contains(asJSON(t, find[autoscalingv2.HorizontalPodAutoscaler](t, renders[0].Objects, "catbird").Spec.Metrics), "subscri") {
		t.Error("the example does not scale by subscriptions")
	}
	secret := database.Metadata.Name + "-app" // as CloudNativePG names it
	if job, nodes := databaseSources(t, renders[0]); job != secret+"/uri" || nodes != job || database.Metadata.Namespace != release.Metadata.Namespace {
		t.Errorf("the Job uses %q and the nodes %q, want %s/uri in the same namespace", job, nodes, secret)
	}
	for _, o := range renders[0].Objects {
		if o.Kind == "Secret" {
			t.Errorf("the chart creates %s", o.ID())
		}
	}
	checkReferences(t, append(renders[0].Objects, chart.Object{Kind: "Secret", Name: secret, Typed: &corev1.Secret{Data: map[string][]byte{"uri": []byte("postgresql://app@db/app")}}}))
}

// The guide's values need only the Secrets that it creates.
func TestValuesOfTheGuide(t *testing.T) {
	_, example, _ := strings.Cut(readFile(t, repository+"/docs/kubernetes.md"), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	r := renderWith(t, parseDefaults(t, example), chart.Options{})
	checkReferences(t, r.Objects)
	find[networkingv1.Ingress](t, r.Objects, "catbird")
}
