package architecture

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	listed := map[string]bool{index: true}
	for _, link := range findAll(linkPattern.String(), readFile(t, index)) {
		listed[path.Join("docs", link)] = true
	}
	for _, name := range documents(t) {
		if strings.HasPrefix(name, "docs/") && !listed[name] {
			t.Errorf("%s does not link to %s", index, name)
		}
	}
}

// Only the changelog's table has the commits of releases.
func TestReleasesAreCalledByName(t *testing.T) {
	row := regexp.MustCompile("(?m)^\\| ([\\d.]+) \\| `([0-9a-f]{7})` \\|$")
	releases := row.FindAllStringSubmatch(readFile(t, "CHANGELOG.md"), -1)
	if len(releases) == 0 {
		t.Fatal("CHANGELOG.md has no table of releases")
	}
	for _, name := range documents(t) {
		text := row.ReplaceAllString(readFile(t, name), "")
		for _, release := range releases {
			if strings.Contains(text, release[2]) {
				t.Errorf("%s mentions %s: write \"release %s\"", name, release[2], release[1])
			}
		}
	}
}
