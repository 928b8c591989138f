package main

import (
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// Archives contain every file that their documentation links to.
func TestLinkedFilesAreInTheArchive(t *testing.T) {
	all, n := publishedDocuments(t), 0
	for _, name := range all {
		if path.Ext(name) != ".md" {
			continue
		}
		for _, m := range regexp.MustCompile(`\]\(([^)\s#]+)(?:#[^)\s]*)?\)`).FindAllStringSubmatch(readRepoFile(t, name), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			n++
			if target := path.Join(path.Dir(name), m[1]); !slices.ContainsFunc(all, func(f string) bool {
				return f == target || strings.HasPrefix(f, target+"/")
			}) {
				t.Errorf("%s links to %s, which the archive does not contain", name, m[1])
			}
		}
	}
	if n < 50 {
		t.Errorf("only %d links were found", n)
	}
}

// Archives contain every file that the documentation for operators mentions.
func TestMentionedFilesAreInTheArchive(t *testing.T) {
	all, n := publishedDocuments(t), 0
	for _, name := range []string{"docs/operations.md", "docs/migration.md", "docs/runbooks.md", "k8s/README.md", "charts/catbird/README.md"} {
		for _, m := range regexp.MustCompile("(?m)(?:^|[ `])((?:deploy|charts|k8s|docs)/[a-z0-9/_.-]*[a-z])").FindAllStringSubmatch(readRepoFile(t, name), -1) {
			n++
			file := m[1]
			if !slices.ContainsFunc(all, func(f string) bool { return f == file || strings.HasPrefix(f, file+"/") }) {
				t.Errorf("%s mentions %s, which the archive does not contain", name, file)
			}
		}
	}
	if n < 10 {
		t.Errorf("only %d files were found", n)
	}
}

func TestTemporaryFilesAreNotInTheArchive(t *testing.T) {
	root := smallModule(t)
	repo := repository{t, root}
	repo.write("docs/manual.md.orig", "an editor's backup file")
	repo.write("deploy/.DS_Store", "macOS metadata")
	out, version := releaseTo(t, root), versionIn(t, root)
	names, _ := readArchive(t, filepath.Join(out, archiveName(version, runtime.GOOS+"/"+runtime.GOARCH)+".tar.gz"))
	for _, name := range names {
		if strings.HasSuffix(name, ".orig") || strings.HasSuffix(name, ".DS_Store") {
			t.Errorf("the archive contains %s", name)
		}
	}
}
