package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// updateGuide replaces the rows of the generated tables. Each table follows a comment such as
// <!--apigen:errors--> and ends at an empty line or at the end of the file.
func (a *api) updateGuide(guide []byte) ([]byte, error) {
	for name, rows := range a.tables() {
		marker := []byte("<!--apigen:" + name + "-->\n")
		before, rest, ok := bytes.Cut(guide, marker)
		if !ok {
			return nil, fmt.Errorf("%s does not contain %q", guideFile, marker)
		}
		guide = slices.Concat(before, marker)
		for _, row := range slices.Insert(rows, 1, slices.Repeat([]string{"---"}, len(rows[0]))) {
			guide = fmt.Appendf(guide, "| %s |\n", strings.Join(row, " | "))
		}
		if end := bytes.Index(rest, []byte("\n\n")); end >= 0 {
			guide = append(guide, rest[end+1:]...)
		}
	}
	return guide, nil
}

// tables returns the rows of each table, starting with its header.
func (a *api) tables() map[string][][]string {
	t := map[string][][]string{
		"query":     {{"query", "parameters → output", "description"}},
		"procedure": {{"procedure", "input → output", "description"}},
		"events":    {{"event", "fields", "meaning"}},
		"objects":   {{"object", "fields"}},
		"errors":    {{"error", "meaning"}},
		"limits":    {{"fields", "maximum"}},
	}
	var all []value
	for _, m := range a.methods {
		signature := m.input.summary()
		if output := m.output.summary(); output != "" {
			signature = strings.TrimSpace(signature + " → " + output)
		}
		if m.kind != "subscription" {
			t[m.kind] = append(t[m.kind], []string{m.name, signature, m.text})
		}
		all = append(all, m.input.fields...)
	}
	for _, e := range a.events {
		t["events"] = append(t["events"], []string{"`#" + e.name + "`", e.summary(), e.text})
	}
	for _, name := range sortedKeys(a.defs) {
		t["objects"] = append(t["objects"], []string{"*" + name + "*", a.defs[name].summary()})
		all = append(all, a.defs[name].fields...)
	}
	codes := a.errorsByStatus()
	for _, status := range sortedKeys(codes) {
		for _, code := range codes[status] {
			t["errors"] = append(t["errors"], []string{fmt.Sprintf("%d `%s`", status, code), errorTexts[code]})
		}
	}
	t["limits"] = append(t["limits"], limitRows(all)...)
	return t
}

// limitRows returns one row for each limit, with the fields that have it.
func limitRows(fields []value) (rows [][]string) {
	names := map[string][]string{}
	for _, f := range fields {
		if name := "`" + f.name + "`"; f.max > 0 && f.kind != "integer" && !slices.Contains(names[f.limit()], name) {
			names[f.limit()] = append(names[f.limit()], name)
		}
	}
	for limit, list := range names {
		rows = append(rows, []string{strings.Join(list, ", "), limit})
	}
	slices.SortFunc(rows, slices.Compare)
	return rows
}

// summary returns the fields of an object, or the name of the definition that v refers to.
func (v value) summary() string {
	switch v.kind {
	case "ref":
		return "*" + v.ref + "*"
	case "array":
		return v.items.summary()
	}
	var list []string
	for _, f := range v.fields {
		name := f.name
		if f.kind == "array" {
			name += "[]"
		}
		if !f.required {
			name += "?"
		}
		list = append(list, strings.TrimSpace("`"+name+"` "+f.summary()))
	}
	return strings.Join(list, ", ")
}
