package architecture

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"catbird/test/manual"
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

// With -v, this test prints the number of words on each page that are not generated.
func TestManualIsShort(t *testing.T) {
	total := 0
	for _, name := range documents(t) {
		words := manual.Words(readFile(t, name))
		t.Logf("%6d %s", words, name)
		total += words
	}
	check := func(what string, words, most int) {
		t.Logf("%6d %s", words, what)
		if words == 0 || words > most {
			t.Errorf("the manual has %d words %s, want 1 to %d", words, what, most)
		}
	}
	check("in all", total, 68_000)
	check("for hosting a chat", wordsToRead(t, "host a chat"), 4_999)
	check("for using the app", wordsToRead(t, "use the chat"), 2_200)
}

// wordsToRead counts the words of the pages that the index lists for a task.
func wordsToRead(t *testing.T, task string) (words int) {
	t.Helper()
	_, row, _ := strings.Cut(readFile(t, "docs/README.md"), "\n| "+task+" |")
	row, _, _ = strings.Cut(row, "\n")
	for _, page := range findAll(linkPattern.String(), row) {
		words += manual.Words(readFile(t, path.Join("docs", page)))
	}
	return words
}

func TestOnlyWrittenWordsCount(t *testing.T) {
	const page = "# One\n<!-- generated: make -->\nno\n<!-- end of generated -->\n| two | `three` |\n| --- | --- |\n" +
		"<!--apigen:errors-->\n| no |\n\nfour\n<!-- values: make -->\nno\n<!-- end of values -->\n- [five](six.md)\n"
	if got := manual.Words(page); got != 5 {
		t.Errorf("counted %d words, want 5", got)
	}
}
