package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// rolloutGap is the longest time between two steps of a rollout. After it, different settings are a problem.
	rolloutGap = 20 * time.Second
	// restartTime is how long a node that joins or leaves counts as a step of a rollout.
	restartTime = time.Minute
)

func isRestarting(n Node) bool {
	if n.Ended {
		return !n.Expired() && n.EndedAgo < rolloutGap
	}
	return n.Restarting
}

// compareSettings returns a problem for each node whose settings differ from those of most nodes, or else of the oldest.
// While nodes are restarting, a setting that only the latest ones have changed is a note.
func compareSettings(nodes []Node, restarting bool) (found []Finding) {
	all := map[string]string{}
	for _, n := range nodes {
		maps.Copy(all, n.Settings)
	}
	var changing []string
	wrong := map[string][]string{} // by node
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := func(n Node) string { return n.Settings[name] }
		having := filter(nodes, func(n Node) bool { _, has := n.Settings[name]; return has }) // another release may lack it
		groups := groupBy(having, value)
		if len(groups) == 1 {
			continue
		}
		if runs := slices.CompactFunc(having, func(a, b Node) bool { return value(a) == value(b) }); restarting && len(runs) == len(groups) {
			changing = append(changing, name)
			continue
		}
		for _, n := range slices.Concat(groups[1:]...) {
			wrong[n.Node] = append(wrong[n.Node], describeSetting(name, value(n), value(groups[0][0]), names(groups[0])))
		}
	}
	for _, n := range nodes {
		if texts := wrong[n.Node]; texts != nil {
			found = append(found, Finding{
				Kind: Settings, Node: n.Node,
				Text:   fmt.Sprintf("Node %s has settings that must agree with the other nodes, but do not. %s", n.Node, strings.Join(texts, " ")),
				Advice: "Correct its settings, or finish the rollout. " + restartAdvice(n),
			})
		}
	}
	if changing != nil {
		found = append(found, Finding{
			Kind: Rollout, Text: "A rollout is changing " + strings.Join(changing, ", ") + ".", Advice: "Restart the remaining nodes, one at a time.",
		})
	}
	return found
}

func describeSetting(name, own, usual, others string) string {
	if strings.HasPrefix(own, Hidden) || strings.HasPrefix(usual, Hidden) {
		return fmt.Sprintf("%s is not the same as on %s.", name, others)
	}
	return fmt.Sprintf("%s is %q, but %q on %s.", name, own, usual, others)
}
