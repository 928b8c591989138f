package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// rolloutGap is the longest expected time between two steps of a rollout. If no node has restarted for that long,
	// different settings count as a problem.
	rolloutGap = 20 * time.Second
	// restartTime is how long a node that joins or leaves counts as a step of a rollout.
	restartTime = time.Minute
)

func isRestarting(n Node) bool {
	if n.Ended {
		return !n.Expired() && n.EndedAgo < rolloutGap
	}
	return n.Restarting && n.Deaths == 0
}

// canTalk reports whether groups of nodes can work together although they differ in the setting name. If the setting is
// one of gossipSettings, they can do so only during a rotation, in which each group accepts the values that the other
// groups use.
func canTalk(name string, groups [][]Node) bool {
	for _, user := range groups {
		for _, other := range groups {
			used := user[0].Accepts[name]
			if len(used) == 0 || !slices.Contains(other[0].Accepts[name], used[0]) {
				return !slices.Contains(gossipSettings, name)
			}
		}
	}
	return true
}

// compareSettings returns a problem for each node whose settings differ from those of most nodes. In a tie, the oldest
// node's value counts as correct. While nodes are restarting, a setting that has changed only on the most recently
// started nodes looks like a rollout, and gets a note instead.
func compareSettings(nodes []Node, restarting bool) (found []Finding) {
	all := map[string]string{}
	for _, n := range nodes {
		maps.Copy(all, n.Settings)
	}
	var changing []string
	wrong := map[string][]string{} // by node
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := func(n Node) string { return n.Settings[name] }
		having := filter(nodes, func(n Node) bool { _, has := n.Settings[name]; return has }) // another release may lack the setting
		groups := groupBy(having, value)
		if len(groups) == 1 {
			continue
		}
		runs := slices.CompactFunc(having, func(a, b Node) bool { return value(a) == value(b) })
		if restarting && len(runs) == len(groups) && canTalk(name, groups) {
			changing = append(changing, describeChange(name, groups))
			continue
		}
		for _, group := range groups[1:] {
			text := describeSetting(name, value(group[0]), value(groups[0][0]), names(groups[0]))
			if len(group) == len(groups[0]) {
				text += " Either side may be wrong."
			}
			for _, n := range group {
				wrong[n.Node] = append(wrong[n.Node], text)
			}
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
			Kind: Rollout, Text: "A rolling restart is changing " + strings.Join(changing, ", ") + ".", Advice: "Restart the remaining nodes, one at a time.",
		})
	}
	return found
}

// describeChange says which nodes have which value of a setting.
func describeChange(name string, groups [][]Node) string {
	var parts []string
	for _, group := range groups {
		value := group[0].Settings[name]
		switch {
		case !strings.HasPrefix(value, Hidden):
			value = strconv.Quote(value)
		case parts == nil:
			value = "one value"
		default:
			value = "another value"
		}
		parts = append(parts, value+" on "+names(group))
	}
	return fmt.Sprintf("%s (%s)", name, strings.Join(parts, "; "))
}

func describeSetting(name, own, usual, others string) string {
	if strings.HasPrefix(own, Hidden) || strings.HasPrefix(usual, Hidden) {
		return fmt.Sprintf("%s is not the same as on %s.", name, others)
	}
	return fmt.Sprintf("%s is %q, but %q on %s.", name, own, usual, others)
}
