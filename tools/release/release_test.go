package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const moduleRoot = "../.." // the root of this module

// smallModule creates a module with the documents and the chart of this one, but with small
// binaries, which build quickly.
func smallModule(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	write := func(name, text string) {
		p := filepath.Join(root, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(versionScript, readRepoFile(t, versionScript))
	write("go.mod", "module catbird\n\ngo 1.26\n")
	write("server/telemetry/version.go", "package telemetry\n\nvar version string\n\nfunc Version() string { return version }\n")
	for _, p := range commands {
		write("cmd/"+p+"/main.go", "package main\n\nimport \"catbird/server/telemetry\"\n\nfunc main() { println(telemetry.Version()) }\n")
	}
	write(chartDir+"/.helmignore", readRepoFile(t, chartDir+"/.helmignore"))
	for _, d := range publishedDocuments(t) {
		write(d, readRepoFile(t, d))
	}
	write(chartDir+"/values.yaml.orig", "an editor's backup file")
	return root
}

// readRepoFile returns a file of this module.
func readRepoFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(moduleRoot, filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// publishedDocuments returns the documents of this module that archives contain.
func publishedDocuments(t *testing.T) []string {
	t.Helper()
	files, err := documents(moduleRoot)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// versionIn returns the version of the source in root.
func versionIn(t *testing.T, root string) string {
	t.Helper()
	version, err := versionOf(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	return version
}

func releaseTo(t *testing.T, root string) (out string) {
	t.Helper()
	if testing.Short() {
		t.Skip("part of make test-long: it compiles binaries")
	}
	out = filepath.Join(t.TempDir(), "dist")
	c := cli{Root: root, Out: out, Epoch: 1_700_000_000, On: []string{runtime.GOOS + "/" + runtime.GOARCH}}
	if err := c.release(t.Context()); err != nil {
		t.Fatal(err)
	}
	return out
}

// readDir returns the files of a directory.
func readDir(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	names, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		if files[n.Name()], err = os.ReadFile(filepath.Join(dir, n.Name())); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// Builds of the same source in different directories result in the same files.
func TestReleaseIsReproducible(t *testing.T) {
	one, other := readDir(t, releaseTo(t, smallModule(t))), readDir(t, releaseTo(t, smallModule(t)))
	if len(one) != 4 { // an archive, its SBOM, the chart, the checksums
		t.Errorf("got %d files, want 4", len(one))
	}
	for name, data := range one {
		if !bytes.Equal(data, other[name]) {
			t.Errorf("%s differs", name)
		}
	}
	sums := string(one["SHA256SUMS"])
	for name, data := range one {
		if line := fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name); name != "SHA256SUMS" && !strings.Contains(sums, line) {
			t.Errorf("SHA256SUMS has no line %q", line)
		}
	}
}

// readArchive returns the names of an archive's files in order, and their contents. It checks their
// modes.
func readArchive(t *testing.T, file string) (names []string, data map[string][]byte) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	data = map[string][]byte{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return names, data
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.Typeflag == tar.TypeSymlink {
			names, data[h.Name] = append(names, h.Name), data[filepath.Join(filepath.Dir(h.Name), h.Linkname)]
			continue
		}
		if program := slices.Contains(commands, filepath.Base(h.Name)); program != (h.Mode&0o111 != 0) || h.Mode&0o444 != 0o444 {
			t.Errorf("%s has mode %o", h.Name, h.Mode)
		}
		if data[h.Name], err = io.ReadAll(r); err != nil {
			t.Fatal(err)
		}
		names = append(names, h.Name)
	}
}

func TestArchiveContents(t *testing.T) {
	root := smallModule(t)
	out, version := releaseTo(t, root), versionIn(t, root)
	directory := archiveName(version, runtime.GOOS+"/"+runtime.GOARCH)
	_, data := readArchive(t, filepath.Join(out, directory+".tar.gz"))
	for _, name := range append(slices.Clone(commands), publishedDocuments(t)...) {
		if len(data[directory+"/"+name]) == 0 {
			t.Errorf("the archive does not contain %s", name)
		}
	}
	if !bytes.Equal(data[directory+"/catbird-load"], data[directory+"/catbirdctl"]) {
		t.Error("catbird-load is not a link to catbirdctl")
	}
	if !bytes.Contains(data[directory+"/catbirdctl"], []byte(version)) {
		t.Error("the binaries do not contain their version")
	}
	if text := data[directory+"/k8s/base/statefulset-catbird.yaml"]; !bytes.Contains(text, []byte("image: catbird:"+version+"\n")) {
		t.Error("the manifests use an image of another version")
	}
	if text := data[directory+"/docker-compose.yml"]; !bytes.Contains(text, []byte("image: ${IMAGE:-catbird}:${VERSION:-"+version+"}\n")) {
		t.Error("docker-compose.yml uses an image of another version")
	}
	var list bom
	text, err := os.ReadFile(filepath.Join(out, directory+".cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &list); err != nil || list.Format != "CycloneDX" || len(list.Components) != len(commands)+1 {
		t.Errorf("SBOM: %v, %+v", err, list)
	}
	for _, c := range list.Components {
		if sum := sha256.Sum256(data[directory+"/"+c.Name]); c.Type == "application" && c.Hashes[0].Content != fmt.Sprintf("%x", sum) {
			t.Errorf("the SBOM has a wrong checksum of %s", c.Name)
		}
	}
}

// The SBOM contains the modules of a binary. The test uses its own executable.
func TestBOMContainsModules(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	target := filepath.Join(t.TempDir(), "list.json")
	if err := writeBOM(target, "1.2.3", []string{self}, time.Unix(0, 0).UTC()); err != nil {
		t.Fatal(err)
	}
	var list bom
	text, err := os.ReadFile(target)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &list); err != nil {
		t.Fatal(err)
	}
	refs := map[string]bool{list.Metadata.Component.Ref: true}
	for _, c := range list.Components {
		if refs[c.Ref] {
			t.Errorf("%s is a duplicate", c.Ref)
		}
		refs[c.Ref] = true
	}
	kong, yaml := false, false
	for _, c := range list.Components {
		kong = kong || strings.HasPrefix(c.PURL, "pkg:golang/github.com/alecthomas/kong@v")
		yaml = yaml || strings.HasPrefix(c.PURL, "pkg:golang/gopkg.in/yaml.v3@v")
	}
	if !kong || !yaml || !refs["pkg:golang/std@"+strings.TrimPrefix(runtime.Version(), "go")] {
		t.Errorf("modules are missing: %v", refs)
	}
	for _, d := range list.Dependencies {
		for _, ref := range append(d.DependsOn, d.Ref) {
			if !refs[ref] {
				t.Errorf("%s depends on %s, which is not a component", d.Ref, ref)
			}
		}
	}
}

func TestPackagedChart(t *testing.T) {
	root := smallModule(t)
	out, version := releaseTo(t, root), versionIn(t, root)
	names, data := readArchive(t, filepath.Join(out, "catbird-"+version+".tgz"))
	if len(names) == 0 || names[0] != "catbird/Chart.yaml" {
		t.Errorf("the package starts with %q", names)
	}
	chart := os.DirFS(filepath.Join(moduleRoot, chartDir))
	err := fs.WalkDir(chart, ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		want, err := fs.ReadFile(chart, p)
		if p == "Chart.yaml" { // its version is that of the package
			want = regexp.MustCompile(`(?m)^(version: |appVersion: ")[0-9.]+`).ReplaceAll(want, []byte("${1}"+version))
		}
		if got, ok := data["catbird/"+p]; !ok || !bytes.Equal(got, want) {
			t.Errorf("the package does not contain %s, or another version of it", p)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := data["catbird/values.yaml.orig"]; ok {
		t.Error("the package contains an ignored file")
	}
}

func TestIgnoreRules(t *testing.T) {
	file := filepath.Join(t.TempDir(), ".helmignore")
	set := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	set("# a comment\n\n*.tgz\n.git/\n")
	rules, err := readIgnoreList(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"a.tgz": true, ".git": false, ".git/": true, "Chart.yaml": false} {
		if got := rules.match(strings.TrimSuffix(name, "/"), strings.HasSuffix(name, "/")); got != want {
			t.Errorf("%s is ignored: %v, want %v", name, got, want)
		}
	}
	for _, bad := range []string{"!keep", "a/b", "[", "**/c"} {
		set(bad)
		if _, err := readIgnoreList(file); err == nil {
			t.Errorf("the unsupported rule %q is accepted", bad)
		}
	}
}

func TestBuildErrors(t *testing.T) {
	root := smallModule(t)
	for _, c := range []cli{
		{Root: root, Out: t.TempDir(), On: []string{"linux"}},
		{Root: root, Out: t.TempDir(), On: []string{"plan10/amd64"}},
		{Root: t.TempDir(), Out: t.TempDir()},
	} {
		if err := c.release(t.Context()); err == nil {
			t.Errorf("%+v: no error", c)
		}
	}
	if err := os.WriteFile(filepath.Join(root, changelogFile), []byte("## 99.0.0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := cli{Root: root, Out: filepath.Join(t.TempDir(), "dist"), On: []string{runtime.GOOS + "/" + runtime.GOARCH}}
	if err := c.release(t.Context()); err == nil || !strings.Contains(err.Error(), "but charts/catbird/Chart.yaml has version") {
		t.Errorf("a chart with an old version: %v", err)
	}
	if _, err := os.Stat(c.Out); err == nil {
		t.Error("files were built despite the error")
	}
	if code := run([]string{"--root", root}); code == 0 {
		t.Error("no error without --epoch")
	}
}
