package architecture

import (
	"cmp"
	"go/ast"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"catbird/server/config"
)

// manuals returns the README and every page in docs.
func manuals(t *testing.T) []string {
	t.Helper()
	pages, err := fs.Glob(os.DirFS("../.."), "docs/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages in docs: %v", err)
	}
	return append(pages, "README.md")
}

// sourceExtensions are the kinds of files that can define a name. The Makefile has no extension.
var sourceExtensions = []string{"", ".go", ".ts", ".js", ".sql", ".sh", ".pml", ".yaml", ".yml", ".env"}

var namesInSource map[string]bool // the tests do not run in parallel

// inSource reports whether a name occurs in a file that is not documentation. The manual mentions
// such names besides settings and metrics: columns, labels, and the variables of tests and clients.
func inSource(t *testing.T, name string) bool {
	t.Helper()
	if namesInSource != nil {
		return namesInSource[name]
	}
	namesInSource = map[string]bool{}
	separator := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	err := fs.WalkDir(os.DirFS("../.."), ".", func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && d.Name() == "dist":
			return fs.SkipDir
		case d.IsDir():
			return skipDir(filepath.Clean("../.."), filepath.Join("../..", p), d.Name())
		case d.Type().IsRegular() && slices.Contains(sourceExtensions, path.Ext(p)):
			for word := range strings.FieldsFuncSeq(readFile(t, p), separator) {
				if strings.Contains(word, "_") {
					namesInSource[word] = true
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return namesInSource[name]
}

// documents returns all Markdown files, except those of installed dependencies.
func documents(t *testing.T) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS("../.."), ".", func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && p != "." && (d.Name()[0] == '.' || slices.Contains([]string{"node_modules", "dist", "build"}, d.Name())):
			return fs.SkipDir
		case path.Ext(p) == ".md":
			names = append(names, p)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// anchorsOf returns the anchors of the headings of a Markdown text.
func anchorsOf(text string) map[string]bool {
	out := map[string]bool{}
	code := false
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, "```") {
			code = !code
		}
		title := strings.TrimLeft(line, "#")
		if code || title == line || !strings.HasPrefix(title, " ") {
			continue
		}
		out[strings.Map(func(r rune) rune {
			switch {
			case unicode.IsLetter(r), unicode.IsDigit(r), r == '-', r == '_':
				return unicode.ToLower(r)
			case r == ' ':
				return '-'
			default:
				return -1
			}
		}, strings.TrimSpace(title))] = true
	}
	return out
}

var linkPattern = regexp.MustCompile(`\]\(([^)\s]+)\)`)

func TestLinksResolve(t *testing.T) {
	for _, name := range documents(t) {
		for _, m := range linkPattern.FindAllStringSubmatch(readFile(t, name), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			if _, err := os.Stat(filepath.Join("../..", target)); err != nil {
				t.Errorf("%s links to %s, which does not exist", name, m[1])
			} else if anchor != "" && !anchorsOf(readFile(t, target))[anchor] {
				t.Errorf("%s links to %s, but %s has no such heading", name, m[1], target)
			}
		}
	}
}

// settingNames returns the environment variables that are settings.
func settingNames() map[string]bool {
	out := map[string]bool{}
	for _, name := range config.Vars() {
		out[name] = true
	}
	return out
}

var (
	variablePattern   = regexp.MustCompile(`\b[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+\b`)
	inlineCodePattern = regexp.MustCompile("`([^`\n]+)`")
	// seriesPattern matches names that can be metrics.
	seriesPattern = regexp.MustCompile(`\b[a-z]+(?:_[a-z0-9]+)+\b`)
	// recordedSeriesPattern matches series of recording rules.
	recordedSeriesPattern = regexp.MustCompile(`\bcatbird:[a-z0-9_:]+`)
)

func TestVariablesInManuals(t *testing.T) {
	known := settingNames()
	known["AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY"] = true // a constant of expo-secure-store
	known["PDS_RATE_LIMITS_ENABLED"] = true             // a setting of the reference PDS
	for _, name := range manuals(t) {
		for _, v := range variablePattern.FindAllString(readFile(t, name), -1) {
			if !known[v] && !inSource(t, v) {
				t.Errorf("%s mentions %s, which is neither a setting nor a name in the source", name, v)
			}
		}
	}
}

func TestMetricsInManuals(t *testing.T) {
	exposed := exposedMetrics(t)
	kinds := map[string]bool{} // such as actor, http
	for m := range exposed {
		kind, _, _ := strings.Cut(m, "_")
		kinds[kind] = true
	}
	computed := map[string]bool{}
	for _, r := range loadRules(t) {
		computed[r.Record] = true
	}
	for _, name := range manuals(t) {
		text := readFile(t, name)
		for _, r := range recordedSeriesPattern.FindAllString(text, -1) {
			if !computed[r] {
				t.Errorf("%s mentions %s, which no rule records", name, r)
			}
		}
		for _, quoted := range append(inlineCodePattern.FindAllStringSubmatch(text, -1), codeLines(text)...) {
			for _, s := range seriesPattern.FindAllString(recordedSeriesPattern.ReplaceAllString(quoted[1], ""), -1) {
				kind, _, _ := strings.Cut(s, "_")
				if kinds[kind] && exposed[s] == "" && metricOf(exposed, s) == "" && !exampleDatabases[s] && !inSource(t, s) {
					t.Errorf("%s mentions %s, which is neither a metric nor a name in the source", name, s)
				}
			}
		}
	}
}

// exampleDatabases look like metrics.
var exampleDatabases = map[string]bool{
	"catbird_restored": true, "catbird_rehearsal": true, "catbird_bench_100000": true, "catbird_bench_10000000": true,
}

// codeLines returns the lines that are indented as code.
func codeLines(text string) (out [][]string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "    ") {
			out = append(out, []string{line, line})
		}
	}
	return out
}

// serverCallPattern matches invocations of catbird-server.
var serverCallPattern = regexp.MustCompile(`catbird-server ((?:[a-z][a-z-]*|--[a-z-]+)(?: [^\s` + "`" + `|;#]+)*)`)

// serverCommandLine returns the commands of catbird-server and the flags that are not settings,
// which it reads from the struct tags for kong.
func serverCommandLine(t *testing.T) (commands, flags map[string]bool) {
	t.Helper()
	commands, flags = map[string]bool{}, map[string]bool{"help": true}
	for _, f := range sourceFiles(t) {
		if f.dir != "cmd/catbird-server" || f.test {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			field, ok := n.(*ast.Field)
			if !ok || field.Tag == nil || len(field.Names) == 0 {
				continue
			}
			tag := reflect.StructTag(strings.Trim(field.Tag.Value, "`"))
			name := cmp.Or(tag.Get("name"), strings.ToLower(field.Names[0].Name))
			if _, ok := tag.Lookup("cmd"); ok {
				commands[name] = true
			} else {
				flags[name] = true
			}
		}
	}
	return commands, flags
}

// A test in cmd/catbirdctl checks the commands of that binary.
func TestServerCommandsInManuals(t *testing.T) {
	known, n := settingNames(), 0
	serverCommands, serverFlags := serverCommandLine(t)
	for _, name := range append(manuals(t), settingsFile, unitFile) {
		text := readFile(t, name)
		calls := append(inlineCodePattern.FindAllStringSubmatch(text, -1), codeLines(text)...)
		if name == settingsFile || name == unitFile {
			calls = [][]string{{text, text}}
		}
		for _, call := range calls {
			for _, m := range serverCallPattern.FindAllStringSubmatch(call[1], -1) {
				if strings.HasPrefix(m[1], "catbirdctl") { // a list of files
					continue
				}
				n++
				for i, w := range strings.Fields(m[1]) {
					flag, is := strings.CutPrefix(strings.TrimSuffix(w, "."), "--")
					flag, _, _ = strings.Cut(flag, "=")
					switch {
					case is && !serverFlags[flag] && !known[strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))]:
						t.Errorf("%s: catbird-server has no flag --%s", name, flag)
					case i == 0 && !is && !serverCommands[w]:
						t.Errorf("%s: catbird-server has no command %s", name, w)
					}
				}
			}
		}
	}
	if n < 5 {
		t.Errorf("found %d invocations, want at least 5", n)
	}
}

// The reference tables of the manual list exactly what the code defines. The other tables are
// generated.
func TestReferenceTablesMatchTheCode(t *testing.T) {
	for _, table := range []struct {
		section, file string
		inDocument    string // matches a name in the first column
		inCode        string // matches the definition of a name
	}{
		{"Health", "server/handlers.go", "`(/health[^`]*)", `case "(/health[^"]*)"`},
		{"Traces", "cluster/dispatch/tracing.go", "`(delivery[^`]+)", `span\w+ += "([^"]+)"`},
		{"catbirdctl", "cmd/catbirdctl/main.go", `(?m)^ (\d+) $`, `exit\w+ += ([1-9])`},
	} {
		_, section, _ := strings.Cut(readFile(t, "docs/admin.md")+"\n"+readFile(t, "docs/monitoring.md"), "\n## "+table.section+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		firstColumn := strings.Join(findAll(`(?m)^\|([^|]+)`, section), "\n")
		documented, defined := findAll(table.inDocument, firstColumn), findAll(table.inCode, readFile(t, table.file))
		if len(defined) == 0 || !slices.Equal(documented, defined) {
			t.Errorf("section %s lists %q, but %s defines %q", table.section, documented, table.file, defined)
		}
	}
}

// findAll returns the first group of each match of pattern, sorted.
func findAll(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	slices.Sort(found)
	return found
}
