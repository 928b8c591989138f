package manifests

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// podVariables are the variables that stay in the pod instead of moving to the ConfigMap. They are the actor flags of
// the pod's StatefulSet, and the Go runtime's limits, which follow from the pod's resources.
var podVariables = []string{"ENABLE_ACTOR_SYSTEM", "ACTOR_ROLLOUT_PERCENT", "GOMEMLIMIT", "GOMAXPROCS"}

// extractSettings moves the settings from the pod in the tree of a StatefulSet to a ConfigMap of the same name, which
// users' overlays patch. It returns the tree of the ConfigMap.
func extractSettings(set map[string]any) map[string]any {
	meta := maps.Clone(set["metadata"].(map[string]any))
	labels := maps.Clone(meta["labels"].(map[string]any))
	delete(labels, "catbird.blue/track")
	meta["labels"] = labels

	pod := set["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
	server := pod["containers"].([]any)[0].(map[string]any)
	data := map[string]string{}
	server["env"] = slices.DeleteFunc(server["env"].([]any), func(entry any) bool {
		variable := entry.(map[string]any)
		name := variable["name"].(string)
		value, isLiteral := variable["value"].(string)
		if !isLiteral || slices.Contains(podVariables, name) {
			return false
		}
		data[name] = strings.ReplaceAll(value, "$$", "$") // Kubernetes expands nothing in a ConfigMap
		return true
	})
	sources, _ := server["envFrom"].([]any)
	server["envFrom"] = append(sources, map[string]any{"configMapRef": map[string]any{"name": meta["name"]}})
	return map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": data}
}

// generator returns the entry of configMapGenerator for m. kustomize adds a hash of the patched contents to its name,
// so each revision of the pods has its own ConfigMap.
func generator(m *corev1.ConfigMap) map[string]any {
	var literals []string
	for _, name := range slices.Sorted(maps.Keys(m.Data)) {
		literals = append(literals, name+"="+m.Data[name])
	}
	return map[string]any{"name": m.Name, "literals": literals, "options": map[string]any{"labels": m.Labels}}
}
