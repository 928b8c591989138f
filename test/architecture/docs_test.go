package architecture

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"catbird/server/config"
)

// manuals are the documents for operators and app developers.
var manuals = []string{
	"docs/quickstart.md", "docs/operations.md", "docs/migration.md", runbooksFile,
	"docs/install.md", "docs/settings.md", "docs/push.md", "docs/postgresql.md", "docs/backup.md", "docs/sizing.md", "docs/admin.md", "docs/monitoring.md",
}

// documents returns all Markdown files, except those of installed dependencies.
func documents(t *testing.T) (names []string) {
	t.Helper()
	for _, pattern := range []string{"*.md", "*/*.md", "*/*/*.md"} {
		found, err := fs.Glob(os.DirFS("../.."), pattern)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, found...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "dist/") })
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

// otherVariables are variables in the manuals that are not settings of the server.
var otherVariables = []string{"CATBIRD_NODE"}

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
	for _, name := range manuals {
		for _, v := range variablePattern.FindAllString(readFile(t, name), -1) {
			if !known[v] && !slices.Contains(otherVariables, v) {
				t.Errorf("%s mentions %s, which is not a setting", name, v)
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
	for _, name := range manuals {
		text := readFile(t, name)
		for _, r := range recordedSeriesPattern.FindAllString(text, -1) {
			if !computed[r] {
				t.Errorf("%s mentions %s, which no rule records", name, r)
			}
		}
		for _, quoted := range append(inlineCodePattern.FindAllStringSubmatch(text, -1), codeLines(text)...) {
			for _, s := range seriesPattern.FindAllString(recordedSeriesPattern.ReplaceAllString(quoted[1], ""), -1) {
				kind, _, _ := strings.Cut(s, "_")
				if kinds[kind] && exposed[s] == "" && metricOf(exposed, s) == "" && !notMetrics[s] {
					t.Errorf("%s mentions %s, which is not a metric", name, s)
				}
			}
		}
	}
}

// notMetrics look like metrics, but are labels, columns or databases.
var notMetrics = map[string]bool{
	"session_over": true, "http_code": true, "catbird_restored": true, "catbird_rehearsal": true, "catbird_v": true, "go_version": true,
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
var serverCallPattern = regexp.MustCompile(`catbird-server ((?:[a-z]+|--[a-z-]+)(?: [^\s` + "`" + `|;#]+)*)`)

// Flags that are not settings, and commands.
var (
	serverFlags    = map[string]bool{"help": true, "version": true, "timeout": true}
	serverCommands = map[string]bool{"serve": true, "dev": true, "migrate": true, "version": true}
)

// A test in cmd/catbirdctl checks the commands of that binary.
func TestServerCommandsInManuals(t *testing.T) {
	known, n := settingNames(), 0
	for _, name := range append([]string{"README.md", settingsFile, unitFile}, manuals...) {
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

// The reference tables of the manual list exactly what the code defines. Tests in package
// server check the tables of metrics.
func TestReferenceTablesMatchTheCode(t *testing.T) {
	for _, table := range []struct {
		section, file string
		inDocument    string // matches a name in the first column
		inCode        string // matches the definition of a name
	}{
		{"Admin API", "router/admin/routes.go", "`([A-Z]+ /[^?`]+)", `a\.route\(engine, "([A-Z]+ [^"]+)"`},
		{"Health", "server/handlers.go", "`(/health[^`]*)", `case "(/health[^"]*)"`},
		{"Traces", "cluster/dispatch/tracing.go", "`(delivery[^`]+)", `span\w+ += "([^"]+)"`},
		{"catbirdctl", "cmd/catbirdctl/main.go", `(\d+)`, `exit\w+ += ([1-9])`},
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
