package release

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"catbird/test/tier"
)

// commands are the binaries in a release.
var commands = []string{"catbird-server", "catbirdctl"}

// copyForRelease returns a copy of the repository that builds only for this platform.
func copyForRelease(t *testing.T) repository {
	t.Helper()
	repo := copyRepository(t)
	config := readRepoFile(t, ".goreleaser.yaml")
	target := regexp.MustCompile(runtime.GOOS + "_" + runtime.GOARCH + `_[\w.]+`).FindString(config)
	if target == "" {
		t.Fatal("releases do not support this platform")
	}
	repo.write(".goreleaser.yaml", regexp.MustCompile(`targets: .*`).ReplaceAllString(config, "targets: ["+target+"]"))
	repo.commit()
	return repo
}

// makeRelease runs `make release` with the GoReleaser on the PATH, or else with that of conda-forge.
func (repo repository) makeRelease(env ...string) (string, error) {
	repo.t.Helper()
	if _, err := exec.LookPath("goreleaser"); err != nil {
		prefix, err := runCommand(repo.t.Context(), moduleRoot, "sh", "tools/conda.sh", "goreleaser=2.11")
		if err != nil {
			repo.t.Fatalf("goreleaser is not on the PATH: %v", err)
		}
		env = append(env, "PATH="+os.Getenv("PATH")+":"+filepath.Join(prefix, "bin"))
	}
	return tryShell(repo.t, repo.root, `umask "${mask:-022}"; make release`, env...)
}

func TestReleaseWithoutGoReleaser(t *testing.T) {
	repo := repository{t, t.TempDir()}
	repo.write("Makefile", readRepoFile(t, "Makefile"))
	out, err := tryShell(t, repo.root, "make -j1 release GORELEASER=missing-goreleaser")
	if err == nil || !strings.Contains(out, "https://goreleaser.com/install/") {
		t.Errorf("make release does not say how to get GoReleaser: %v\n%s", err, out)
	}
}

// release returns the files in dist/ after `make release`.
func (repo repository) release(env ...string) map[string]string {
	repo.t.Helper()
	if out, err := repo.makeRelease(env...); err != nil {
		repo.t.Fatalf("make release: %v\n%s", err, out)
	}
	return readTree(repo.t, filepath.Join(repo.root, "dist"))
}

func TestRelease(t *testing.T) {
	tier.Long(t, "compiles and installs")
	repo := copyForRelease(t)
	dist, version := repo.release(), versionIn(t, repo.root)
	name, chart := "catbird_"+version+"_"+runtime.GOOS+"_"+runtime.GOARCH, "catbird-"+version+".tgz"
	web := "catbird-web_" + version
	checkSums(t, dist, chart, web+".tar.gz", name+".cdx.json", name+".tar.gz")

	unpacked := t.TempDir()
	shell(t, unpacked, `for file in "$dist"/*gz; do tar -xzpf "$file"; done`, "dist="+filepath.Join(repo.root, "dist"))
	directory, documents := filepath.Join(unpacked, name), publishedDocuments(t, repo.root, version)
	for name, text := range readTree(t, filepath.Join(repo.root, "tools/site/dist")) {
		documents["manual/"+name] = text
	}
	if documents["manual/docs/host.html"] == "" {
		t.Error("the site lacks a page")
	}
	t.Run("contents", func(t *testing.T) { checkArchive(t, directory, version, documents) })
	t.Run("SBOM", func(t *testing.T) { checkBOM(t, directory, dist[name+".cdx.json"]) })
	t.Run("quickstart", func(t *testing.T) { checkQuickstart(t, directory) })
	t.Run("chart", func(t *testing.T) {
		if !maps.Equal(readTree(t, filepath.Join(unpacked, "catbird")), readTree(t, filepath.Join(directory, chartDir))) {
			t.Error("the packaged chart differs from the chart in the archive")
		}
	})
	t.Run("chat app", func(t *testing.T) {
		files := readTree(t, filepath.Join(unpacked, web))
		if files["index.html"] == "" || !maps.Equal(files, readTree(t, filepath.Join(repo.root, "clients/web/dist"))) {
			t.Errorf("the archive has other files than the build: %v", slices.Sorted(maps.Keys(files)))
		}
	})
	t.Run("reproducible", func(t *testing.T) {
		clone := repository{t, t.TempDir()}
		clone.git("clone", "-q", repo.root, ".")
		if other := clone.release("TZ=Asia/Tokyo", "mask=077"); !maps.Equal(dist, other) {
			t.Errorf("two builds differ:\n%s\n%s", dist["SHA256SUMS"], other["SHA256SUMS"])
		}
	})
}

// checkSums checks that dist contains only the named files and their checksums.
func checkSums(t *testing.T, dist map[string]string, names ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(dist)); !slices.Equal(got, append([]string{"SHA256SUMS"}, names...)) {
		t.Fatalf("dist contains %v, want SHA256SUMS and %v", got, names)
	}
	var want strings.Builder
	for _, name := range names {
		fmt.Fprintf(&want, "%x  %s\n", sha256.Sum256([]byte(dist[name])), name)
	}
	if dist["SHA256SUMS"] != want.String() {
		t.Errorf("SHA256SUMS is\n%s\nwant\n%s", dist["SHA256SUMS"], &want)
	}
}

func checkArchive(t *testing.T, directory, version string, documents map[string]string) {
	files := readTree(t, directory)
	for name := range files {
		want := os.FileMode(0o644)
		if slices.Contains(commands, name) {
			want = 0o755
		}
		if info, err := os.Stat(filepath.Join(directory, name)); err != nil || info.Mode() != want {
			t.Errorf("%s: %+v, %v; want mode %v", name, info, err, want)
		}
	}
	for _, name := range commands {
		if out := shell(t, directory, "./"+name+" --version"); !strings.Contains(out, version) {
			t.Errorf("%s has the version %q, want %s", name, out, version)
		}
		delete(files, name)
	}
	if !maps.Equal(files, documents) {
		t.Errorf("the archive has other documents than the source: %v", slices.Sorted(maps.Keys(files)))
	}
}

// checkBOM checks that the SBOM has the checksum and the modules of each binary.
func checkBOM(t *testing.T, directory, text string) {
	var list struct {
		BOMFormat  string
		Components []struct {
			Name, Version string
			Ref           string `json:"bom-ref"`
			Hashes        []struct{ Content string }
		}
		Dependencies []struct{ DependsOn []string }
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil || list.BOMFormat != "CycloneDX" {
		t.Fatalf("%v: %s", err, text)
	}
	got, refs := map[string]string{}, map[string]bool{}
	for _, c := range list.Components {
		if got[c.Name] = c.Version; len(c.Hashes) > 0 {
			got[c.Name] = c.Hashes[0].Content
		}
		refs[c.Ref] = true
	}
	if want := componentsIn(t, directory); !maps.Equal(got, want) || len(list.Components) != len(want) {
		t.Errorf("the SBOM has %d components: %v, want %v", len(list.Components), got, want)
	}
	for _, d := range list.Dependencies {
		for _, ref := range d.DependsOn {
			if !refs[ref] {
				t.Errorf("the dependency %s is not a component", ref)
			}
		}
	}
}

// componentsIn returns the checksums of the binaries and the versions of their modules, by name.
func componentsIn(t *testing.T, directory string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, name := range commands {
		info, err := buildinfo.ReadFile(filepath.Join(directory, name))
		if err != nil {
			t.Fatal(err)
		}
		all[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(readFile(t, directory, name))))
		all["std"] = strings.TrimPrefix(info.GoVersion, "go")
		for _, m := range info.Deps {
			all[m.Path] = m.Version
		}
	}
	return all
}

func TestReleaseOfATag(t *testing.T) {
	tier.Long(t, "compiles and installs")
	repo := copyForRelease(t)
	version := regexp.MustCompile(`(?m)^version: (.*)$`).FindStringSubmatch(readRepoFile(t, chartFile))[1]
	heading := regexp.MustCompile(`(?m)^## ` + regexp.QuoteMeta(version) + `.*$`)
	repo.write(changelogFile, heading.ReplaceAllString(readRepoFile(t, changelogFile), "## "+version+" (2026-01-31)"))
	repo.commit()

	repo.git("tag", "v99.0.0")
	if out, err := repo.makeRelease(); err == nil || !strings.Contains(out, "the tag is v99.0.0, but "+chartFile) {
		t.Errorf("a tag that differs from the chart: %v\n%s", err, out)
	}
	repo.git("tag", "-d", "v99.0.0")

	repo.git("tag", "v"+version)
	tagged, name := repo.release(), "catbird_"+version+"_"+runtime.GOOS+"_"+runtime.GOARCH
	checkSums(t, tagged, "catbird-"+version+".tgz", "catbird-web_"+version+".tar.gz", name+".cdx.json", name+".tar.gz")

	// The same source without a repository results in the same files.
	epoch := repo.git("log", "-1", "--format=%ct")
	shell(t, repo.root, "rm -rf .git")
	if out, err := repo.makeRelease("SOURCE_DATE_EPOCH="); err == nil || !strings.Contains(out, "set SOURCE_DATE_EPOCH") {
		t.Errorf("without a repository and a time: %v\n%s", err, out)
	}
	if other := repo.release("SOURCE_DATE_EPOCH=" + epoch); !maps.Equal(tagged, other) {
		t.Errorf("the builds differ:\n%s\n%s", tagged["SHA256SUMS"], other["SHA256SUMS"])
	}
}
