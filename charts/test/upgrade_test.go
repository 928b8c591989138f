package charttest

import (
	"io/fs"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/chart"
)

const lastRelease = "81a34f25"

// laterValues are the chart values that the last release has and earlier releases lack, the newest first. An
// installation that has always been upgraded with --reuse-values still has the defaults of its first chart.
var laterValues = [][]string{
	{
		"autoscaling.subscriptions", "database.embedded.backupSize", "migration.job.databaseSecret",
		"migration.job.databaseSecretKey", "prometheusRule.disabledAlerts",
	},
	{"domain"},
	{"s3Secret"},
}

// without returns a copy of values that lacks the value at a path such as a.b.
func without(values chart.Values, path string) chart.Values {
	values = maps.Clone(values)
	if name, rest, nested := strings.Cut(path, "."); nested {
		inner, _ := values[name].(chart.Values)
		values[name] = without(inner, rest)
	} else {
		delete(values, name)
	}
	return values
}

func parseDefaults(t *testing.T, text string) (v chart.Values) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// releasedDefaults returns the defaults that an installation of the last release can have, the oldest first.
func releasedDefaults(t *testing.T) []chart.Values {
	t.Helper()
	text, err := exec.CommandContext(t.Context(), "git", "show", lastRelease+":charts/catbird/values.yaml").Output()
	if err != nil {
		t.Fatalf("reading the values of release %s: %v", lastRelease, err)
	}
	defaults := parseDefaults(t, string(text))
	all := []chart.Values{defaults}
	for _, paths := range laterValues {
		for _, path := range paths {
			defaults = without(defaults, path)
		}
		all = slices.Insert(all, 0, defaults)
	}
	return all
}

// addedValues returns the values of current that old lacks. Each result has one such value, nested at its full path.
func addedValues(old, current chart.Values) (added []chart.Values) {
	for name, value := range current {
		_, known := old[name]
		if inner, _ := value.(chart.Values); len(inner) > 0 {
			oldInner, _ := old[name].(chart.Values)
			for _, v := range addedValues(oldInner, inner) {
				added = append(added, chart.Values{name: v})
			}
		} else if !known {
			added = append(added, chart.Values{name: value})
		}
	}
	return added
}

// After helm upgrade --reuse-values, each new value can be set alone, and the others have their defaults.
func TestReusedValues(t *testing.T) {
	current := parseDefaults(t, readFile(t, chart.Dir+"/values.yaml"))
	dump := parseValues(t, `extraObjects: ["{apiVersion: v1, kind: ConfigMap, metadata: {name: values}, data: {all: {{ toJson .Values | quote }} }}"]`)
	for _, old := range releasedDefaults(t) {
		added := addedValues(old, current)
		for _, set := range append(added, nil) {
			r, err := openChart(t).Render(chart.Merge(dump, set), chart.Options{Defaults: old})
			if err != nil {
				t.Errorf("without %v, with %v: %v", added, set, err)
				continue
			}
			got := parseDefaults(t, find[corev1.ConfigMap](t, r.Objects, "values").Data["all"])
			for _, want := range added {
				if asJSON(t, chart.Merge(got, want)) != asJSON(t, got) {
					t.Errorf("with %v: add %v to templates/_added.tpl", set, want)
				}
			}
		}
	}
}

func TestTemplatesCompleteTheValues(t *testing.T) {
	err := filepath.WalkDir(chart.Dir+"/templates", func(file string, d fs.DirEntry, err error) error {
		const first = `{{- include "catbird.completeValues" . -}}`
		if err == nil && !d.IsDir() && filepath.Ext(file) != ".tpl" && !strings.HasPrefix(readFile(t, file), first) {
			t.Errorf("%s does not begin with %s", file, first)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
