package release

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The versions in the tag, the chart, the changelog and the documents of this module are consistent.
func TestVersionsAgree(t *testing.T) {
	version := versionIn(t, moduleRoot)
	documents := publishedDocuments(t, moduleRoot, version)
	for name := range documents {
		documents[name] = readRepoFile(t, name) // with the versions of the source
	}
	if err := checkVersions(t.Context(), moduleRoot, version, documents); err != nil {
		t.Error(err)
	}
	// The version must be valid as the tag of an image and as a Kubernetes label.
	if !regexp.MustCompile(`^\d+\.\d+\.\d+[0-9A-Za-z.-]*$`).MatchString(version) || len(version) > 63 {
		t.Errorf("the version is %q", version)
	}
}

func TestPackagesHaveTheVersionOfTheChart(t *testing.T) {
	want := regexp.MustCompile(`(?m)^version: (.*)$`).FindStringSubmatch(readRepoFile(t, chartFile))[1]
	for _, name := range []string{
		"package.json", "clients/typescript/package.json", "clients/typescript/package-lock.json",
		"clients/web/package.json", "clients/web/package-lock.json",
	} {
		var manifest struct{ Version string }
		if err := json.Unmarshal([]byte(readRepoFile(t, name)), &manifest); err != nil || manifest.Version != want {
			t.Errorf("%s has version %q, want %s as in %s: %v", name, manifest.Version, want, chartFile, err)
		}
	}
}

func chartOf(version, app string) string {
	return fmt.Sprintf("version: %s\nappVersion: %q\n", version, app)
}

func TestCheckChart(t *testing.T) {
	const next = "1.3.0-next.20260101000000.g0123456789ab"
	for _, test := range []struct{ name, chart, changes, version, wantErr string }{
		{"released", chartOf("1.2.3", "1.2.3"), "# Changelog\n\n## Unreleased\n\n## 1.2.3 (2026-01-01)\n\n- A.\n\n## 1.2.2\n", "1.2.3", ""},
		{"uncommitted changes", chartOf("1.2.3", "1.2.3"), "## 1.2.3\n", "1.2.3-dirty", ""},
		{"in brackets", chartOf("1.2.3", "1.2.3"), "## [Unreleased]\n\n## [1.2.3] - 2026-01-01\n", "1.2.3", ""},
		{"after a release", chartOf("1.2.3", "1.2.3"), "## Unreleased\n\n- B.\n\n## 1.2.3\n", "1.2.4-next", ""},
		{"before a release", chartOf("1.3.0", "1.3.0"), "## Unreleased\n\n- B.\n\n## 1.2.3\n", next, ""},
		{"before the first release", chartOf("0.1.0", "0.1.0"), "## Unreleased\n\n- A.\n", "0.1.0-next", ""},
		{"two digits", chartOf("0.10.0", "0.10.0"), "## 0.9.0\n", "0.10.0-next", ""},
		{"release candidate", chartOf("1.3.0", "1.3.0"), "## Unreleased\n\n- B.\n\n## 1.2.3\n", "1.3.0-rc.1", ""},
		{"release candidate after the release", chartOf("1.3.0", "1.3.0"), "## 1.3.0\n", "1.3.0-rc.1", "already has a section for 1.3.0"},
		{"old chart", chartOf("1.2.3", "1.2.3"), "## 1.3.0\n", next, "set its version and appVersion to 1.3.0"},
		{"old appVersion", chartOf("1.3.0", "1.2.3"), "## 1.3.0\n", next, "set both to the same version"},
		{"tag without a new chart", chartOf("1.2.3", "1.2.3"), "## 1.2.3\n", "1.3.0", "set its version and appVersion to 1.3.0"},
		{"tag without a section", chartOf("1.3.0", "1.3.0"), "## Unreleased\n\n- B.\n\n## 1.2.3\n", "1.3.0", `move the unreleased changes to a section "## 1.3.0`},
		{"tag with unreleased changes", chartOf("1.2.3", "1.2.3"), "## Unreleased\n\n### Added\n\n## 1.2.3\n", "1.2.3", `move them to the section "## 1.2.3"`},
		{"invalid version", chartOf("latest", "latest"), "## 1.3.0\n", next, `"latest" is not MAJOR.MINOR.PATCH`},
		{"leading zero", chartOf("1.02.3", "1.02.3"), "## 1.2.3\n", next, `"1.02.3" is not`},
		{"release candidate in the changelog", chartOf("1.2.3", "1.2.3"), "## 1.2.3-rc1\n", next, `"1.2.3-rc1" is not`},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := checkChart([]byte(test.chart), []byte(test.changes), test.version)
			if (err == nil) != (test.wantErr == "") || err != nil && !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("err = %v, want %q", err, test.wantErr)
			}
		})
	}
}

// repository is a git repository with the version script.
type repository struct {
	t    *testing.T
	root string
}

func newRepository(t *testing.T, chart, changes string) repository {
	t.Helper()
	repo := repository{t, t.TempDir()}
	repo.write(versionScript, readRepoFile(t, versionScript))
	repo.write(chartFile, chartOf(chart, chart))
	repo.write(changelogFile, changes)
	return repo
}

func (repo repository) write(name, text string) {
	repo.t.Helper()
	p := filepath.Join(repo.root, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		repo.t.Fatal(err)
	}
	if err := os.WriteFile(p, []byte(text), 0o600); err != nil {
		repo.t.Fatal(err)
	}
}

// git runs git in the repository, without the configuration of the user.
func (repo repository) git(args ...string) string {
	repo.t.Helper()
	cmd := exec.CommandContext(repo.t.Context(), "git", args...)
	cmd.Dir = repo.root
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_SYSTEM="+os.DevNull,
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.org", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.org",
		"GIT_AUTHOR_DATE=2026-01-31T13:00:00+0100", "GIT_COMMITTER_DATE=2026-01-31T13:00:00+0100")
	out, err := cmd.CombinedOutput()
	if err != nil {
		repo.t.Fatalf("git %v: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (repo repository) commit() {
	repo.t.Helper()
	repo.git("init", "-q")
	repo.git("add", ".")
	repo.git("commit", "-q", "--allow-empty", "-m", "a commit")
}

// expect fails unless the version is want. HASH in it stands for the hash of the commit.
func (repo repository) expect(want string) {
	repo.t.Helper()
	if strings.Contains(want, "HASH") {
		want = strings.ReplaceAll(want, "HASH", "g"+repo.git("rev-parse", "HEAD")[:12])
	}
	if got := versionIn(repo.t, repo.root); got != want {
		repo.t.Errorf("the version is %s, want %s", got, want)
	}
}

const (
	someUnreleased = "# Changelog\n\n## Unreleased\n\n- B.\n\n## 1.2.3 (2026-01-01)\n\n- A.\n"
	allReleased    = "# Changelog\n\n## Unreleased\n\n## 1.2.3 (2026-01-01)\n\n- A.\n"
)

func TestVersionFromTag(t *testing.T) {
	repo := newRepository(t, "1.2.3", allReleased)
	repo.commit()
	for _, other := range []string{"1.2.5", "v1.2", "v01.2.5", "nightly", "v1.2.5+build"} {
		repo.git("tag", other)
	}
	repo.expect("1.2.3")
	repo.git("tag", "v1.2.3-rc.1")
	repo.expect("1.2.3-rc.1")
	repo.git("tag", "-a", "-m", "a release", "v1.2.3")
	repo.expect("1.2.3")
	repo.write("main.go", "package main")
	repo.expect("1.2.4-next.20260131120000.HASH.dirty")
	repo.commit()
	repo.expect("1.2.4-next.20260131120000.HASH")
	if err := os.Remove(filepath.Join(repo.root, "main.go")); err != nil {
		t.Fatal(err)
	}
	repo.expect("1.2.4-next.20260131120000.HASH.dirty")
}

func TestVersionOfCloneWithoutTags(t *testing.T) {
	repo := newRepository(t, "1.2.3", allReleased)
	repo.commit()
	repo.expect("1.2.3")
	repo.write("main.go", "package main")
	repo.expect("1.2.3-dirty")
	repo.write(changelogFile, someUnreleased)
	repo.commit()
	repo.expect("1.2.4-next.20260131120000.HASH")
}

func TestDevelopmentVersionFromChart(t *testing.T) {
	repo := newRepository(t, "1.3.0", someUnreleased)
	repo.commit()
	repo.expect("1.3.0-next.20260131120000.HASH")
}

// When an image is built, .dockerignore excludes some files. They do not count as changes.
func TestVersionOfPartialTree(t *testing.T) {
	repo := newRepository(t, "1.2.3", allReleased)
	repo.write("main.go", "package main")
	repo.write("manual.md", "# Manual")
	repo.commit()
	repo.git("tag", "v1.2.3")
	if err := os.Remove(filepath.Join(repo.root, "manual.md")); err != nil {
		t.Fatal(err)
	}
	partial := func() string {
		out, err := runCommand(t.Context(), repo.root, "sh", versionScript, "partial")
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	if got := partial(); got != "1.2.3" {
		t.Errorf("the version is %s after a file was excluded", got)
	}
	repo.write("main.go", "package other")
	if got := partial(); !strings.HasSuffix(got, ".dirty") {
		t.Errorf("the version is %s after a file was changed", got)
	}
}

func TestVersionWithoutGit(t *testing.T) {
	newRepository(t, "1.2.3", allReleased).expect("1.2.3")
	newRepository(t, "1.2.3", someUnreleased).expect("1.2.4-next")
	newRepository(t, "1.3.0", someUnreleased).expect("1.3.0-next")

	// The .git file of a copied worktree refers to a directory that does not exist.
	repo := newRepository(t, "1.3.0", someUnreleased)
	repo.write(".git", "gitdir: /nowhere/worktrees/a\n")
	repo.expect("1.3.0-next")

	// The source is in a directory of another repository.
	outer := newRepository(t, "1.2.3", allReleased)
	outer.commit()
	outer.git("tag", "v1.2.3")
	inner := repository{t, filepath.Join(outer.root, "vendored")}
	inner.write(versionScript, readRepoFile(t, versionScript))
	inner.write(chartFile, chartOf("0.3.0", "0.3.0"))
	inner.write(changelogFile, "## Unreleased\n\n- A.\n")
	inner.expect("0.3.0-next")
}

func TestMisspelledTags(t *testing.T) {
	repo := newRepository(t, "1.2.3", allReleased)
	repo.commit()
	repo.git("tag", "nightly")
	if err := checkTags(t.Context(), repo.root); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{"1.2.3", "v1.2", "1.2.3-rc.1"} {
		repo.git("tag", bad)
		if err := checkTags(t.Context(), repo.root); err == nil || !strings.Contains(err.Error(), "the tag "+bad+" ") {
			t.Errorf("the tag %s: %v", bad, err)
		}
		repo.git("tag", "-d", bad)
	}
}

func TestDocumentsWithAnotherVersion(t *testing.T) {
	for text, wantErr := range map[string]bool{
		"catbird:1.2.3": false, "catbird_1.2.3_linux_amd64.tar.gz": false, "catbird-nodes and catbird:100": false,
		"registry.example.org/catbird:v1.2.3": true, "catbird-99.0.0.tgz": true,
	} {
		err := checkDocuments(map[string]string{"docs/manual.md": "# Manual\n\n" + text + "\n"}, "1.2.3")
		if (err != nil) != wantErr || wantErr && !strings.Contains(err.Error(), "docs/manual.md:3 mentions") {
			t.Errorf("%s: %v", text, err)
		}
	}
	err := checkDocuments(map[string]string{"k8s/base/pod.yaml": "image: catbird:1.2.3"}, "99.0.0")
	if err == nil || !strings.Contains(err.Error(), "run `make chart`") {
		t.Errorf("manifests with another version: %v", err)
	}
}

func TestVersionErrors(t *testing.T) {
	if _, err := versionOf(t.Context(), t.TempDir()); err == nil {
		t.Error("an empty directory has a version")
	}
	repo := newRepository(t, "1.2.3", allReleased)
	repo.commit()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := checkTags(ctx, repo.root); err == nil {
		t.Error("no error with a canceled context")
	}
}
