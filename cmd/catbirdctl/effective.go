package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"catbird/router/admin"
)

type settingsCmd struct{ nodeChoice }

// Run shows the settings that apply on the nodes.
func (c *settingsCmd) Run(ctx context.Context, t *tool) error {
	v, entry, err := t.cluster(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	results, err := callNodes(v, entry, c.nodeChoice, func(m admin.Member, node *admin.Client) (map[string]string, error) {
		settings, err := node.Settings(ctx)
		for name := range settings {
			if number, differs := v.Variants[name][m.Name]; differs {
				settings[name] += fmt.Sprintf(" (variant %d)", number)
			}
		}
		return settings, err
	})
	if err != nil {
		return err
	}
	return writeResults(t, results, func(out table, answered []nodeResult[map[string]string]) { settingRows(out, answered, len(results)) })
}

// settingRows writes one row for each value of each setting. total is the number of nodes, including those that
// returned no result.
func settingRows(t table, results []nodeResult[map[string]string], total int) {
	nodes := map[string]map[string][]string{} // by setting and value
	for _, r := range results {
		for name, value := range r.Value {
			if nodes[name] == nil {
				nodes[name] = map[string][]string{}
			}
			nodes[name][value] = append(nodes[name][value], r.Node)
		}
	}
	t.row("SETTING", "NODES", "VALUE")
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		for _, value := range slices.Sorted(maps.Keys(nodes[name])) {
			where := strings.Join(nodes[name][value], ",")
			if total > 1 && len(nodes[name][value]) == total {
				where = "all"
			}
			t.row(name, where, cmp.Or(value, "-"))
		}
	}
}
