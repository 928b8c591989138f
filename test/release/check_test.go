package release

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

const (
	chartDir      = "charts/catbird"
	chartFile     = chartDir + "/Chart.yaml"
	changelogFile = "CHANGELOG.md"
	// versionScript prints the version.
	versionScript = "tools/version.sh"
	// developmentSuffix is part of versions that are not released.
	developmentSuffix = "-next"
)

// versionOf returns the version of the source in root.
func versionOf(ctx context.Context, root string) (string, error) {
	out, err := runCommand(ctx, root, "sh", versionScript)
	if err != nil {
		return "", fmt.Errorf("running %s: %w", versionScript, err)
	}
	return out, nil
}

// runCommand runs a program and returns its standard output.
func runCommand(ctx context.Context, dir, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	return string(bytes.TrimSpace(out)), err
}

// checkVersions returns an error if the version differs from the versions in the chart, the
// changelog or the published documents of root.
func checkVersions(ctx context.Context, root, version string, documents map[string]string) error {
	chart, err := os.ReadFile(filepath.Join(root, chartFile))
	if err != nil {
		return fmt.Errorf("reading the chart's version: %w", err)
	}
	changes, err := os.ReadFile(filepath.Join(root, changelogFile))
	if err != nil {
		return fmt.Errorf("reading the changelog: %w", err)
	}
	chartVersion, err := checkChart(chart, changes, version)
	if err != nil {
		return err
	}
	return errors.Join(checkDocuments(documents, chartVersion), checkTags(ctx, root))
}

var (
	// versionHeading matches the heading of a version in the changelog.
	versionHeading = regexp.MustCompile(`(?m)^## \[?(\d+\.\d+\.\d+[^\]\s]*)\]?`)
	// unreleasedSection matches the section of unreleased changes.
	unreleasedSection = regexp.MustCompile(`(?ms)^## \[?Unreleased\]?[^\n]*\n(.*?)(?:^## |\z)`)
)

// checkChart returns the chart's version. It returns an error, which says what to change, if:
//
//   - the chart has neither the version of the latest release nor a later one;
//   - version is a release, and the chart has another version or the changelog has unreleased changes.
func checkChart(chart, changes []byte, version string) (string, error) {
	var c struct {
		Version    string `yaml:"version"`
		AppVersion string `yaml:"appVersion"`
	}
	if err := yaml.Unmarshal(chart, &c); err != nil {
		return "", fmt.Errorf("reading %s: %w", chartFile, err)
	}
	chartVersion, err := parseVersion(c.Version)
	switch {
	case err != nil:
		return "", fmt.Errorf("version in %s: %w", chartFile, err)
	case c.AppVersion != c.Version:
		return "", fmt.Errorf("%s has version %s and appVersion %s: set both to the same version", chartFile, c.Version, c.AppVersion)
	}
	newest := ""
	if m := versionHeading.FindSubmatch(changes); m != nil {
		newest = string(m[1])
		released, err := parseVersion(newest)
		if err != nil {
			return "", fmt.Errorf("newest version in %s: %w", changelogFile, err)
		}
		if chartVersion.before(released) {
			return "", fmt.Errorf("%s has a section for %s, but %s has version %s: set its version and appVersion to %[2]s, and run `make chart`",
				changelogFile, newest, chartFile, c.Version)
		}
	}
	if strings.Contains(version, developmentSuffix) || strings.HasSuffix(version, "-dirty") {
		return c.Version, nil
	}
	core, _, isCandidate := strings.Cut(version, "-")
	pending := unreleasedSection.FindSubmatch(changes)
	switch {
	case core != c.Version:
		return "", fmt.Errorf("the tag is v%s, but %s has version %s: set its version and appVersion to %s, run `make chart`, commit, and tag that commit",
			version, chartFile, c.Version, core)
	case isCandidate && newest == core:
		return "", fmt.Errorf("the tag is v%s, but %s already has a section for %s: remove the section or the tag", version, changelogFile, core)
	case !isCandidate && newest != core:
		return "", fmt.Errorf("the tag is v%s, but the latest version in %s is %q: move the unreleased changes to a section \"## %[1]s (DATE)\", commit, and tag that commit",
			version, changelogFile, newest)
	case !isCandidate && pending != nil && len(bytes.TrimSpace(pending[1])) > 0:
		return "", fmt.Errorf("the tag is v%s, but %s has unreleased changes: move them to the section \"## %[1]s\", commit, and tag that commit",
			version, changelogFile)
	}
	return c.Version, nil
}

// versionMention matches the version of an image or an archive.
var versionMention = regexp.MustCompile(`\bcatbird[:_-](v?\d+\.\d+\.\d+)\b`)

// checkDocuments returns an error if the published documents mention an image or archive whose
// version differs from chartVersion.
func checkDocuments(documents map[string]string, chartVersion string) error {
	var errs []error
	for name, document := range documents {
		text := []byte(document)
		if name == changelogFile || !utf8.Valid(text) { // the changelog mentions all versions; images mention none
			continue
		}
		for _, m := range versionMention.FindAllSubmatchIndex(text, -1) {
			if mentioned := string(text[m[2]:m[3]]); mentioned != chartVersion {
				fix := "write " + chartVersion
				if strings.HasPrefix(name, "k8s/") {
					fix = "run `make chart`"
				}
				line := 1 + bytes.Count(text[:m[0]], []byte("\n"))
				errs = append(errs, fmt.Errorf("%s:%d mentions %s, but %s has version %s: %s", name, line, text[m[0]:m[1]], chartFile, chartVersion, fix))
			}
		}
	}
	return errors.Join(errs...)
}

var (
	versionTag     = regexp.MustCompile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)
	versionLikeTag = regexp.MustCompile(`^v?\d+\.\d`)
)

// checkTags returns an error if the commit has a misspelled version tag, such as 1.2.3.
func checkTags(ctx context.Context, root string) error {
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		return nil // not a checkout
	}
	out, err := runCommand(ctx, root, "git", "tag", "--points-at", "HEAD")
	if err != nil {
		return fmt.Errorf("listing tags: %w", err)
	}
	for tag := range strings.FieldsSeq(out) {
		if versionLikeTag.MatchString(tag) && !versionTag.MatchString(tag) {
			return fmt.Errorf("the tag %s is not a valid version: use vMAJOR.MINOR.PATCH", tag)
		}
	}
	return nil
}

// semver is MAJOR.MINOR.PATCH.
type semver [3]int

func parseVersion(s string) (v semver, err error) {
	parts := strings.Split(s, ".")
	if len(parts) != len(v) {
		return v, fmt.Errorf("%q is not MAJOR.MINOR.PATCH", s)
	}
	for i, p := range parts {
		if v[i], err = strconv.Atoi(p); err != nil || v[i] < 0 || strconv.Itoa(v[i]) != p {
			return v, fmt.Errorf("%q is not MAJOR.MINOR.PATCH", s)
		}
	}
	return v, nil
}

func (v semver) before(o semver) bool {
	for i := range v {
		if v[i] != o[i] {
			return v[i] < o[i]
		}
	}
	return false
}
