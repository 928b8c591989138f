package charttest

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/chart"
)

// releases are the commits whose charts can be installed.
var releases = []string{"21f0b9e", "7100726", "0905592b", "a819d140", "eee38e57"}

func parseDefaults(t *testing.T, text string) (v chart.Values) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func releasedDefaults(t *testing.T, release string) chart.Values {
	t.Helper()
	text, err := exec.CommandContext(t.Context(), "git", "show", release+":charts/catbird/values.yaml").Output()
	if err != nil {
		t.Fatalf("reading the values of release %s: %v", release, err)
	}
	return parseDefaults(t, string(text))
}

// addedValues returns the values of current that old lacks, each alone in its maps.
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
	for _, release := range releases {
		old := releasedDefaults(t, release)
		added := addedValues(old, current)
		for _, set := range append(added, nil) {
			r, err := openChart(t).Render(chart.Merge(dump, set), chart.Options{Defaults: old})
			if err != nil {
				t.Errorf("from %s with %v: %v", release, set, err)
				continue
			}
			got := parseDefaults(t, find[corev1.ConfigMap](t, r.Objects, "values").Data["all"])
			for _, want := range added {
				if asJSON(t, chart.Merge(got, want)) != asJSON(t, got) {
					t.Errorf("from %s with %v: add %v to templates/_added.tpl", release, set, want)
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
