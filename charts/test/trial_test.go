package charttest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"catbird/charts/test/chart"
)

var trial = chart.Values{"trial": chart.Values{"enabled": true}}

func renderWith(t *testing.T, values chart.Values, o chart.Options) *chart.Release {
	t.Helper()
	r, err := openChart(t).Render(values, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTrialNeedsOneValue(t *testing.T) {
	first := renderWith(t, trial, chart.Options{})
	secret := find[corev1.Secret](t, first.Objects, "catbird")
	for _, o := range first.Objects {
		if pod := o.Pod(); pod != nil {
			for _, e := range pod.Spec.Containers[0].Env {
				if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
					find[corev1.Secret](t, first.Objects, e.ValueFrom.SecretKeyRef.Name)
				}
			}
		}
	}
	if n := *find[appsv1.StatefulSet](t, first.Objects, "catbird").Spec.Replicas; n != 3 || !strings.Contains(first.Notes, "not for production") {
		t.Errorf("%d nodes, and the notes:\n%s", n, first.Notes)
	}
	other := find[corev1.Secret](t, renderWith(t, trial, chart.Options{}).Objects, "catbird")
	installed := chart.ClusterWith(secret, find[appsv1.StatefulSet](t, first.Objects, "catbird"), find[corev1.Service](t, first.Objects, "catbird-postgres"))
	upgraded := find[corev1.Secret](t, renderWith(t, trial, chart.Options{Cluster: installed, Upgrade: true}).Objects, "catbird")
	for _, key := range []string{"JWT_SECRET", "TRIAL_PASSWORD", "DATABASE_URL", "REDIS_URL"} {
		if value := string(secret.Data[key]); value == string(other.Data[key]) || value != string(upgraded.Data[key]) {
			t.Errorf("%s is not random, or an upgrade changes it", key)
		}
	}
}

func TestTrialDoesNotReplaceAnInstallation(t *testing.T) {
	running := chart.ClusterWith(&appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "catbird", Namespace: "chat"}})
	if _, err := openChart(t).Render(trial, chart.Options{Cluster: running, Upgrade: true}); err == nil || !strings.Contains(err.Error(), "already installed") {
		t.Errorf("got %v", err)
	}
}

func TestTrialWithADomainHasNoDevelopmentTokens(t *testing.T) {
	nodes := renderNodes(t, `{trial: {enabled: true}, domain: chat.example.com, config: {SERVICE_DID: ""}}`, "catbird")
	if nodes.variables["DEV_TOKENS"] != "" || nodes.from["JWT_SECRET"] != "" {
		t.Errorf("got %v and %v", nodes.variables, nodes.from)
	}
}

func TestGlobalImageRegistry(t *testing.T) {
	r := render(t, `{global: {imageRegistry: mirror.example.com/}, image: {registry: other.example.com}, trial: {enabled: true}, canary: {enabled: true}, settingsCheck: always}`)
	for _, o := range r.Objects {
		if pod := o.Pod(); pod != nil {
			for _, c := range pod.Spec.Containers {
				if rest, ok := strings.CutPrefix(c.Image, "mirror.example.com/"); !ok || rest[0] == '/' {
					t.Errorf("%s has the image %s", o.ID(), c.Image)
				}
			}
		}
	}
}

// runSettingsCheck runs the containers of the Job that precedes an upgrade, and returns the output of those that fail.
func runSettingsCheck(t *testing.T, text string) string {
	t.Helper()
	objects := renderWith(t, parseValues(t, text), chart.Options{Upgrade: true}).Objects
	var failures strings.Builder
	for _, c := range find[batchv1.Job](t, objects, "catbird-settings").Spec.Template.Spec.Containers {
		cmd := exec.CommandContext(t.Context(), serverBinary(t), c.Args...)
		for _, e := range c.Env {
			if e.ValueFrom != nil {
				e.Value = placeholder(t, e.Name, "the cluster")
				if ref := e.ValueFrom.SecretKeyRef; ref != nil && !external["Secret "+ref.Name] {
					secret := find[corev1.Secret](t, objects, ref.Name)
					if secret.Annotations["helm.sh/hook"] == "" {
						t.Errorf("%s does not exist before the upgrade", ref.Name)
					}
					e.Value = string(secret.Data[ref.Key])
				}
			}
			cmd.Env = append(cmd.Env, e.Name+"="+e.Value)
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			failures.WriteString(c.Name + ": " + string(out))
		}
	}
	return failures.String()
}

func TestSettingsAreCheckedBeforeAnUpgrade(t *testing.T) {
	cases := map[string]string{
		`config: {MESSAGE_RETENTION: 6m}`:                                      "nodes: catbird-server: error: --message-retention: 6m can mean months or minutes",
		`extraArgs: [--log-format=none]`:                                       "nodes: catbird-server: error: LOG_FORMAT",
		`clusterSecret: {value: YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE=}`: "nodes: catbird-server: error: CLUSTER_SECRET",
		`canary: {enabled: true, config: {CORS_ORIGINS: app.example.org}}`:     "canary: catbird-server: error: CORS_ORIGINS",
	}
	for _, name := range []string{"default", "trial", "single", "inline", "canary"} {
		cases[matrix[name]] = ""
	}
	for text, want := range cases {
		if got := runSettingsCheck(t, text); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestWhenSettingsAreNotChecked(t *testing.T) {
	for text, upgrade := range map[string]bool{"": false, "settingsCheck: never": true, "image: {tag: 0.7.0}": true} {
		if _, err := chart.Find[batchv1.Job](renderWith(t, parseValues(t, text), chart.Options{Upgrade: upgrade}).Objects, "catbird-settings"); err == nil {
			t.Errorf("%q has the Job", text)
		}
	}
}

// The programs here only record their arguments. test/pods installs the trial.
func TestTrialScriptInstallsOnlyInALocalCluster(t *testing.T) {
	const program = `#!/bin/sh
echo "${0##*/} $*" >>"$CALLS"
case "$*" in
'config current-context') echo "$CONTEXT" ;;
'image inspect'*) echo sha256:0123456789abcdef ;;
'status --profile production') exit 85 ;;
esac
`
	dir := t.TempDir()
	for _, name := range []string{"docker", "kubectl", "helm", "kind", "k3d", "minikube"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(program), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for context, load := range map[string]string{
		"kind-a": "kind load docker-image --name a", "k3d-b": "k3d image import --cluster b", "c": "minikube image load --profile c", "production": "",
	} {
		cmd := exec.CommandContext(t.Context(), "sh", repository+"/tools/trial.sh")
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "CONTEXT="+context, "CALLS="+filepath.Join(dir, "calls-"+context))
		out, err := cmd.CombinedOutput()
		calls := readFile(t, filepath.Join(dir, "calls-"+context))
		if _, refused := errors.AsType[*exec.ExitError](err); load == "" {
			if !refused || strings.Contains(calls, "helm") {
				t.Errorf("%s: %v, after:\n%s", context, err, calls)
			}
		} else if err != nil || !strings.Contains(calls, load+" catbird:trial-0123456789ab\nhelm upgrade --install catbird charts/catbird --kube-context "+context) {
			t.Errorf("%s: %v: %s, after:\n%s", context, err, out, calls)
		}
	}
}
