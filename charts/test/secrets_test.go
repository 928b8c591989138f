package charttest

import (
	"encoding/base64"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"catbird/charts/test/chart"
)

// checksum returns the annotation that makes Kubernetes replace the pods when a secret changes.
func checksum(t *testing.T, r *chart.Release) string {
	t.Helper()
	return find[appsv1.StatefulSet](t, r.Objects, "catbird").Spec.Template.Annotations["checksum/secret"]
}

func TestGeneratedSecretsSurviveAnUpgrade(t *testing.T) {
	first := render(t, "")
	secret := find[corev1.Secret](t, first.Objects, "catbird")
	for _, name := range []string{"CLUSTER_SECRET", "GOSSIP_KEY"} {
		if key, err := base64.StdEncoding.DecodeString(string(secret.Data[name])); err != nil || len(key) != 32 {
			t.Errorf("%s has %d bytes (%v)", name, len(key), err)
		}
	}
	upgraded, err := openChart(t).Render(parseValues(t, ""), chart.Options{Cluster: chart.ClusterWith(secret)})
	if err != nil {
		t.Fatal(err)
	}
	kept := find[corev1.Secret](t, upgraded.Objects, "catbird")
	for name, value := range secret.Data {
		if string(kept.Data[name]) != string(value) {
			t.Errorf("an upgrade changes %s", name)
		}
	}
	if checksum(t, first) == "" || checksum(t, first) != checksum(t, upgraded) {
		t.Error("an upgrade without changes restarts the pods")
	}
	again := render(t, "")
	if string(find[corev1.Secret](t, again.Objects, "catbird").Data["CLUSTER_SECRET"]) == string(secret.Data["CLUSTER_SECRET"]) {
		t.Error("two releases have the same secret")
	}
	if checksum(t, again) == checksum(t, first) {
		t.Error("pods are not restarted when their secret changes")
	}
}

func TestPodsAreReplacedWhenSettingsChange(t *testing.T) {
	sum := func(text string) string { return renderNodes(t, matrix["named secrets"]+text, "catbird").revision }
	if a, b := sum(""), sum("\nconfig: {LEASE_TTL: 6s}"); a == b || a != sum("") {
		t.Errorf("revisions = %q and %q, want two different ones that do not change by themselves", a, b)
	}
}

// Secret values occur only in Secrets, not in other objects or in the notes.
func TestSecretValuesOccurOnlyInSecrets(t *testing.T) {
	r := render(t, `
database: {url: "postgresql://u:hunter2@db/x"}
redis: {url: "redis://:hunter2@r"}
clusterSecret: {value: hunter2hunter2hunter2hunter2hunter2hunter2hunter2}
jwtSecret: {value: hunter2 hunter2 hunter2 hunter2 hunter2}
migration: {job: {enabled: true}}`)
	for _, o := range r.Objects {
		if o.Kind != "Secret" && strings.Contains(string(o.Text), "hunter2") {
			t.Errorf("%s contains a secret", o.ID())
		}
	}
	if strings.Contains(r.Notes, "hunter2") {
		t.Error("the notes contain a secret")
	}
	data := find[corev1.Secret](t, r.Objects, "catbird").Data
	if string(data["DATABASE_URL"]) != "postgresql://u:hunter2@db/x" || string(data["JWT_SECRET"]) != "hunter2 hunter2 hunter2 hunter2 hunter2" {
		t.Error("the Secret does not contain the given values")
	}
}

func TestNotesListMissingSettings(t *testing.T) {
	for text, want := range map[string]string{
		"":                                      "your Secret `catbird-database`",
		"jwtSecret: {existingSecret: a}":        "For development only",
		"tests: {enabled: false}":               "Generated: clusterSecret and gossipKey",
		"networkPolicy: {enabled: false}":       "restrict access to port 8081",
		"updateStrategy: {partition: 2}":        "catbird-0 to catbird-1 are not updated",
		"config: {REQUEST_TIMEOUT: 1m30s}":      "A request may take 1m30s (config.REQUEST_TIMEOUT), but a stopping node waits for at most 35 s",
		"config: {BACKUP_DAYS: 90d}":            "do nothing: BACKUP_DAYS.",
		"extraEnv: [{name: HEARTBEAT_URL}]":     "do nothing: HEARTBEAT_URL.",
		"config: {REQUEST_TIMEOUT: 2 minutes}":  "A request may take 2 minutes",
		"check: {enabled: false}":               "CatbirdDuplicateEpochs cannot fire",
		"canary: {enabled: true, partition: 1}": "catbird-canary-0 to catbird-canary-0 are not updated",
		"canary: {enabled: true, replicas: 2}":  "rollout status statefulset/catbird-canary",
		"canary: {enabled: true}":               "3 nodes and 1 of the canary in chat",
	} {
		if notes := render(t, text).Notes; !strings.Contains(notes, want) {
			t.Errorf("%q: the notes do not contain %q:\n%s", text, want, notes)
		}
	}
}
