package manifests

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/chart"
)

// patch returns the strategic merge patch that changes before to after, "" if they are equal.
func patch(before, after chart.Object) (string, error) {
	old, err := yaml.YAMLToJSON(before.Text)
	if err != nil {
		return "", err
	}
	wanted, err := yaml.YAMLToJSON(after.Text)
	if err != nil {
		return "", err
	}
	if bytes.Equal(old, wanted) {
		return "", nil
	}
	diff, err := strategicpatch.CreateTwoWayMergePatch(old, wanted, before.Typed)
	if err != nil {
		return "", err
	}
	var tree map[string]any
	if err := json.Unmarshal(diff, &tree); err != nil {
		return "", err
	}
	dropOrderDirectives(tree)
	fixSpreadConstraints(tree, before.Pod(), after.Pod())
	tree["apiVersion"], tree["kind"] = after.APIVersion, after.Kind
	meta, ok := tree["metadata"].(map[string]any)
	if !ok {
		meta = map[string]any{}
		tree["metadata"] = meta
	}
	meta["name"] = after.Name
	text, err := yaml.Marshal(tree)
	return string(text), err
}

// dropOrderDirectives removes directives about the order of lists, which kustomize does not
// support: it keeps the order of the base and appends new items.
func dropOrderDirectives(v any) {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			if strings.HasPrefix(key, "$setElementOrder/") {
				delete(v, key)
				continue
			}
			dropOrderDirectives(value)
		}
	case []any:
		for _, value := range v {
			dropOrderDirectives(value)
		}
	}
}

// fixSpreadConstraints corrects changes of topology spread constraints. The library identifies a
// constraint by topologyKey alone, but kustomize uses the schema of Kubernetes, in which
// whenUnsatisfiable is part of the key.
func fixSpreadConstraints(tree map[string]any, before, after *corev1.PodTemplateSpec) {
	if before == nil || after == nil {
		return
	}
	old, wanted := before.Spec.TopologySpreadConstraints, after.Spec.TopologySpreadConstraints
	if reflect.DeepEqual(old, wanted) {
		return
	}
	same := func(a corev1.TopologySpreadConstraint) func(corev1.TopologySpreadConstraint) bool {
		return func(b corev1.TopologySpreadConstraint) bool {
			return a.TopologyKey == b.TopologyKey && a.WhenUnsatisfiable == b.WhenUnsatisfiable
		}
	}
	var list []any
	for _, c := range old {
		if !slices.ContainsFunc(wanted, same(c)) {
			list = append(list, map[string]any{"$patch": "delete", "topologyKey": c.TopologyKey, "whenUnsatisfiable": c.WhenUnsatisfiable})
		}
	}
	for _, c := range wanted {
		if i := slices.IndexFunc(old, same(c)); i < 0 || !reflect.DeepEqual(old[i], c) {
			list = append(list, c)
		}
	}
	pod := tree["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
	pod["topologySpreadConstraints"] = list
}
