package main

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"catbird/router/admin"
)

type settingsCmd struct{ nodeChoice }

// Run shows the settings that apply on the nodes.
func (c *settingsCmd) Run(ctx context.Context, t *tool) error {
	results, err := onNodes(ctx, t, c.nodeChoice, t.timeoutOr(requestTimeout), func(_ admin.Member, node *admin.Client) (map[string]string, error) {
		return node.Settings(ctx)
	})
	if err != nil {
		return err
	}
	return writeResults(t, results, settingRows)
}

// settingRows writes one row for each value of each setting.
func settingRows(t table, results []nodeResult[map[string]string]) {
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
			if len(results) > 1 && len(nodes[name][value]) == len(results) {
				where = "all"
			}
			t.row(name, where, cmp.Or(value, "-"))
		}
	}
}
