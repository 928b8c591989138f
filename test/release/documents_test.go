package release

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const documentsScript = "tools/release-documents.sh"

// publishedDocuments returns the files of root that archives contain, with the given version.
func publishedDocuments(t *testing.T, root, version string) map[string]string {
	t.Helper()
	target := t.TempDir()
	shell(t, root, `sh "$script" "$target" "$version"`, "script="+repoPath(t, documentsScript), "target="+target, "version="+version)
	return readTree(t, target)
}

// hasPath reports whether name is one of files or one of their directories.
func hasPath(files map[string]string, name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(files)), func(f string) bool {
		return f == name || strings.HasPrefix(f, name+"/")
	})
}

func TestDocuments(t *testing.T) {
	all := publishedDocuments(t, moduleRoot, "7.8.9-rc.1")
	t.Run("linked files are in the archive", func(t *testing.T) { checkLinks(t, all) })
	t.Run("mentioned files are in the archive", func(t *testing.T) { checkMentions(t, all) })
	t.Run("versions", func(t *testing.T) { checkStamps(t, all, "7.8.9-rc.1") })
	t.Run("temporary files", func(t *testing.T) { checkTemporaryFiles(t, all) })
}

var markdownLink = regexp.MustCompile(`\]\(([^)\s#]+)(?:#[^)\s]*)?\)`)

func checkLinks(t *testing.T, all map[string]string) {
	n := 0
	for name, text := range all {
		if path.Ext(name) != ".md" {
			continue
		}
		for _, m := range markdownLink.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			n++
			if !hasPath(all, path.Join(path.Dir(name), m[1])) {
				t.Errorf("%s links to %s, which the archive does not contain", name, m[1])
			}
		}
	}
	if n < 50 {
		t.Errorf("only %d links were found", n)
	}
}

var (
	operatorPages = []string{
		"docs/install.md", "docs/kubernetes.md", "docs/systemd.md", "docs/transfer.md", "docs/proxy.md", "docs/troubleshooting.md",
		"docs/operations.md", "docs/monitoring.md", "docs/migration.md", "docs/runbooks.md",
		"docs/host.md", "docs/backup.md", "docs/upgrade.md", "k8s/README.md", "charts/catbird/README.md",
	}
	fileMention = regexp.MustCompile("(?m)(?:^|[ `=])((?:deploy|charts|k8s|docs)/[a-z0-9/_.-]*[a-z])")
)

func checkMentions(t *testing.T, all map[string]string) {
	n := 0
	for _, name := range operatorPages {
		for _, m := range fileMention.FindAllStringSubmatch(readRepoFile(t, name), -1) {
			n++
			if !hasPath(all, m[1]) {
				t.Errorf("%s mentions %s, which the archive does not contain", name, m[1])
			}
		}
	}
	if n < 10 {
		t.Errorf("only %d files were found", n)
	}
}

func checkStamps(t *testing.T, all map[string]string, version string) {
	for _, want := range []struct{ name, line string }{
		{chartFile, "\nversion: " + version},
		{chartFile, `appVersion: "` + version + `"`},
		{"k8s/base/statefulset-catbird.yaml", "image: catbird:" + version},
		{"k8s/base/statefulset-catbird.yaml", "app.kubernetes.io/version: " + version},
		{"docker-compose.yml", "image: ${IMAGE:-catbird}:${VERSION:-" + version + "}"},
	} {
		if !strings.Contains(all[want.name], want.line+"\n") {
			t.Errorf("%s has no line %q", want.name, want.line)
		}
	}
}

func checkTemporaryFiles(t *testing.T, all map[string]string) {
	repo := repository{t, t.TempDir()}
	for name, text := range all {
		repo.write(name, text)
	}
	for _, name := range []string{"docs/manual.md.orig", "deploy/.DS_Store", chartDir + "/.git/HEAD"} {
		repo.write(name, "temporary")
	}
	got := publishedDocuments(t, repo.root, "1.2.3")
	if want := slices.Sorted(maps.Keys(all)); !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
		t.Errorf("got the files %v, want %v", slices.Sorted(maps.Keys(got)), want)
	}
	for _, rule := range []string{"!keep", "a/b"} {
		repo.write(chartDir+"/.helmignore", rule+"\n")
		out, err := tryShell(t, repo.root, `sh "$script" "$target" 1.2.3`, "script="+repoPath(t, documentsScript), "target="+t.TempDir())
		if err == nil || !strings.Contains(out, "the rule "+rule+" is not supported") {
			t.Errorf("the rule %s: %v: %s", rule, err, out)
		}
	}
}
