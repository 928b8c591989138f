package architecture

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// longSteps returns the steps of make test-long.
func longSteps(t *testing.T) []string {
	t.Helper()
	return strings.Fields(strings.Join(findAll(`(?m)^LONG_STEPS :=(.*)`, strings.ReplaceAll(readFile(t, "Makefile"), "\\\n", "")), ""))
}

func TestManualListsTheStepsOfTestLong(t *testing.T) {
	_, section, _ := strings.Cut(readFile(t, "docs/testing.md"), "\n## The steps of `make test-long`\n")
	section, _, _ = strings.Cut(section, "\n## ")
	documented, steps := findAll("(?m)^\\| `([a-z-]+)`", section), slices.Sorted(slices.Values(longSteps(t)))
	if len(steps) == 0 || !slices.Equal(documented, steps) {
		t.Errorf("docs/testing.md lists %q, but the Makefile has %q", documented, steps)
	}
}

// make test would skip a test whose helper calls tier.More, and make test-more would not find it.
func TestOnlyTestsCallMore(t *testing.T) {
	for _, f := range sourceFiles(t) {
		f.forEachUse(t, module+"/test/tier", func(name string, at token.Pos) {
			inTest := slices.ContainsFunc(f.ast.Decls, func(decl ast.Decl) bool {
				fn, ok := decl.(*ast.FuncDecl)
				return ok && f.test && fn.Recv == nil && strings.HasPrefix(fn.Name.Name, "Test") && fn.Pos() <= at && at < fn.End()
			})
			if name == "More" && !inTest {
				t.Errorf("%s: call tier.More in the test function itself", fileSet.Position(at))
			}
		})
	}
}

// forbidText reports each match of pattern in a file.
func forbidText(t *testing.T, name, text string, pattern *regexp.Regexp, advice string) {
	t.Helper()
	for _, at := range pattern.FindAllStringIndex(text, -1) {
		t.Errorf("%s:%d: %s", name, 1+strings.Count(text[:at[0]], "\n"), advice)
	}
}

func TestSkippedGoTestsSayWhy(t *testing.T) {
	silent := regexp.MustCompile(`\.Skip(Now)?\((""|)\)`)
	short := regexp.MustCompile(`testing\.Short\(\).*\{\n\s*\w+\.Skip`)
	for _, f := range sourceFiles(t) {
		text := readFile(t, f.path)
		forbidText(t, f.path, text, silent, "say why the test is skipped")
		if f.dir != "test/tier" {
			forbidText(t, f.path, text, short, "use tier.Long")
		}
	}
}

// forEachClientTest calls check for each TypeScript file in the test folders of both clients.
func forEachClientTest(t *testing.T, check func(name, text string)) {
	t.Helper()
	for _, dir := range []string{"clients/typescript/test", "clients/web/test"} {
		err := fs.WalkDir(os.DirFS("../.."), dir, func(name string, _ fs.DirEntry, err error) error {
			if path.Base(name) == "node_modules" {
				return fs.SkipDir
			}
			if strings.HasPrefix(path.Ext(name), ".ts") {
				check(name, readFile(t, name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestSkippedClientTestsSayWhy(t *testing.T) {
	// The value of skip must end with a text.
	silent := regexp.MustCompile("(?m)\\bskip(:| =) (true\\b|[^'\"`\n]*$|.*[^'\"`] \\}, )|\\.skip\\(\\)|\\b(test|it|describe|suite)\\.skip\\b")
	forEachClientTest(t, func(name, text string) {
		if strings.Contains(text, "skip") { // the pattern is slow
			forbidText(t, name, text, silent, "say why the test is skipped, or use the options long")
		}
	})
}

func TestLongClientTestsHaveAStep(t *testing.T) {
	steps := longSteps(t)
	forEachClientTest(t, func(name, text string) {
		for _, step := range findAll(`tier: *long, (\w+)`, strings.ToLower(text)) {
			scripts := readFile(t, path.Join(strings.Split(name, "/test/")[0], "package.json"))
			if !slices.Contains(steps, step) || !strings.Contains(scripts, `"test:`+step+`"`) {
				t.Errorf("%s never runs: it needs the script test:%s in package.json, and the step %[2]s in make test-long", name, step)
			}
		}
	})
}
