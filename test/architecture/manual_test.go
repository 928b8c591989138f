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

// The README's examples are those of the quickstart and the TypeScript guide, which the client's tests run.
func TestReadmeShowsTheExamplesOfTheGuide(t *testing.T) {
	readme, guide := readFile(t, "README.md"), readFile(t, "clients/typescript/README.md")
	examples := findAll("(?s)```ts\n(.*?)```", readme)
	if len(examples) != 1 || !strings.Contains(readFile(t, "docs/quickstart.md"), examples[0]) {
		t.Errorf("the README's example must be a part of the quickstart's bot, but is %q", examples)
	}
	commands := findAll(`(?m)^    ((?:.* \| )?catbird .*)$`, readme)
	if len(commands) == 0 {
		t.Error("the README does not show the command catbird")
	}
	for _, command := range commands {
		if !strings.Contains(guide, "    "+command+"\n") {
			t.Errorf("the guide lacks the README's command %q", command)
		}
	}
}
