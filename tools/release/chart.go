package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// packChart packages the chart in directory like `helm package --version --app-version`. Unlike
// Helm, it always creates the same file from the same chart.
func packChart(target, directory, version string, at time.Time) error {
	ignored, err := readIgnoreList(filepath.Join(directory, ".helmignore"))
	if err != nil {
		return err
	}
	files, err := filesIn(directory, ignored)
	if err != nil {
		return fmt.Errorf("listing the chart: %w", err)
	}
	var entries []entry
	for _, name := range files {
		data, err := readStamped(filepath.Join(directory, filepath.FromSlash(name)), name, version)
		if err != nil {
			return err
		}
		entries = append(entries, entry{name: path.Join("catbird", name), data: data, mode: 0o644})
	}
	// Chart.yaml comes first, as in packages that Helm creates.
	slices.SortStableFunc(entries, func(a, b entry) int {
		return chartFileOrder(a.name) - chartFileOrder(b.name)
	})
	return writeArchive(target, entries, at)
}

func chartFileOrder(name string) int {
	if name == "catbird/Chart.yaml" {
		return 0
	}
	return 1
}

// ignoreList contains the rules of a .helmignore file. Only patterns for names are supported.
type ignoreList []string

func readIgnoreList(file string) (ignoreList, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("reading ignore rules: %w", err)
	}
	var rules ignoreList
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if strings.HasPrefix(line, "!") || strings.Contains(strings.TrimSuffix(line, "/"), "/") {
			return nil, fmt.Errorf("%s: the rule %q is not supported", file, line)
		}
		if _, err := path.Match(strings.TrimSuffix(line, "/"), ""); err != nil {
			return nil, fmt.Errorf("%s: the rule %q: %w", file, line, err)
		}
		rules = append(rules, line)
	}
	return rules, nil
}

func (r ignoreList) match(name string, directory bool) bool {
	return slices.ContainsFunc(r, func(rule string) bool {
		pattern, onlyDirs := strings.CutSuffix(rule, "/")
		ok, err := path.Match(pattern, name)
		return err == nil && ok && (directory || !onlyDirs)
	})
}
