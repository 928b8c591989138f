package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"catbird/test/manual"
)

var (
	// inlineCodePattern matches code within a line. Indented lines are code, too.
	inlineCodePattern = regexp.MustCompile("`([^`\n]+)`")
	// commandPattern matches a call of catbirdctl with its arguments. After Docker's --entrypoint, the service comes first.
	commandPattern = regexp.MustCompile(`(?:^|[\s/(])(?:--entrypoint catbirdctl \S+|catbirdctl)((?: +(?:"[^"]*"|'[^']*'|[^\s|;&>#"')]+))+)`)
	argPattern     = regexp.MustCompile(`"[^"]*"|'[^']*'|\S+`)
)

// findCommands returns the arguments of every call of the tool in a text.
func findCommands(text string) (all [][]string) {
	for line := range strings.Lines(text) {
		pieces := []string{line}
		if !strings.HasPrefix(line, "    ") {
			pieces = nil
			for _, m := range inlineCodePattern.FindAllStringSubmatch(line, -1) {
				pieces = append(pieces, m[1])
			}
		}
		for _, piece := range pieces {
			for _, m := range commandPattern.FindAllStringSubmatch(piece, -1) {
				var args []string
				for _, w := range argPattern.FindAllString(m[1], -1) {
					args = append(args, strings.Trim(w, `"'`))
				}
				all = append(all, args)
			}
		}
	}
	return all
}

// Every command in the documentation is valid.
func TestDocumentedCommands(t *testing.T) {
	t.Setenv("JWT_SECRET", "")
	n := 0
	documents, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(documents, "../../README.md") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, args := range findCommands(string(text)) {
			if args[0] == "COMMAND" || args[0] == "$@" || strings.HasPrefix(args[0], "/") { // a placeholder, or the path of the file
				continue
			}
			n++
			var c cli
			parser, err := kong.New(&c, kong.Exit(func(int) {}), kong.Vars{"version": "test"})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := parser.Parse(args); err != nil && !isBareCommand(args) {
				t.Errorf("%s: catbirdctl %s: %v", name, strings.Join(args, " "), err)
			}
		}
	}
	if n < 60 {
		t.Errorf("only %d commands were found", n)
	}
}

// isBareCommand reports whether args is a command name without its required arguments, as used in
// prose.
func isBareCommand(args []string) bool {
	switch strings.Join(args, " ") {
	case "api", "flags", "drain", "convo", "load", "owner", "smoke":
		return true
	default:
		return false
	}
}

func TestCommandsPage(t *testing.T) {
	manual.Check(t, "cmd/catbirdctl", "admin.md", manual.Commands(t, new(cli)))
}
