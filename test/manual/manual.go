// Package manual keeps the generated parts of the manual up to date. A test builds a part from the code and passes it
// to [Check], which fails if the page differs. With the flag -update, it rewrites the part instead.
//
// In the page, a part stands between two comments, of which the first has the command that updates it:
//
//	<!-- generated: go test ./server/config -run TestSettingsPage -update -->
//	<!-- end of generated -->
package manual

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

// Update is the flag -update.
var Update = flag.Bool("update", false, "write the generated parts of the manual instead of comparing them")

const end = "<!-- end of generated -->\n"

// Check compares want with the part of docs/page that the running test of the package in dir generates. dir is
// relative to the root of the repository.
func Check(t *testing.T, dir, page, want string) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	command := "go test ./" + dir + " -run " + test + " -update"
	start := "<!-- generated: " + command + " -->\n"
	name := filepath.Join(strings.Repeat("../", strings.Count(dir, "/")+1), "docs", page)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), start)
	got, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("docs/%s lacks the lines\n%s%s", page, start, end)
	}
	want = "\n" + strings.TrimSpace(want) + "\n\n"
	if *Update {
		if err := os.WriteFile(name, []byte(before+start+want+end+after), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("docs/%s is out of date; run: %s", page, command)
	}
}

// Header returns the first lines of a table, after an empty line.
func Header(columns ...string) string {
	return "\n" + Row(columns...) + strings.Repeat("| --- ", len(columns)) + "|\n"
}

// Row returns a line of a table. The cells are Markdown.
func Row(cells ...string) string {
	return "| " + strings.Join(cells, " | ") + " |\n"
}

// Text returns plain text as Markdown.
func Text(s string) string {
	return strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`).Replace(s)
}

// Commands returns a table of the commands in a grammar for kong.
func Commands(t *testing.T, grammar any) string {
	t.Helper()
	parser, err := kong.New(grammar, kong.Vars{"version": ""})
	if err != nil {
		t.Fatal(err)
	}
	table := Header("command", "purpose")
	for _, command := range parser.Model.Leaves(true) {
		usage := command.Path()
		for _, argument := range command.Positional {
			usage += " " + strings.ToUpper(strings.NewReplacer("<", "", ">", "").Replace(argument.Summary()))
		}
		table += Row("`"+usage+"`", Text(command.Help))
	}
	return table
}
