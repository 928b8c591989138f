package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// ownEnvironment is set by the systemd unit, in which every variable comes from the settings file or from systemd.
const ownEnvironment = "CATBIRD_CHECK_NAMES"

// foreignName matches the variables of the Go runtime, the system and the libraries that a node uses.
var foreignName = regexp.MustCompile(`^(GO[A-Z]+|PG[A-Z]+|(AWS|OTEL|SSL)_\w+|(?i:(https?|no)_proxy)|RUST_LOG|TZ|TMPDIR)$`)

// CheckEnvironment refuses a misspelled setting in the environment of the systemd unit. Any other environment may
// have variables of other programs, and is not checked.
func CheckEnvironment() error {
	if os.Getenv(ownEnvironment) == "" {
		return nil
	}
	var names []string
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		names = append(names, name)
	}
	_, err := CheckNames(names)
	return err
}

// CheckNames returns an error if one of names is a misspelled setting. It also returns the names that neither
// resemble a setting nor belong to a library.
func CheckNames(names []string) (unknown []string, err error) {
	settings := Vars()
	for _, name := range names {
		if slices.Contains(settings, name) || foreignName.MatchString(name) {
			continue
		}
		if meant := resembledSetting(name, settings); meant != "" {
			return nil, fmt.Errorf("%.100q is not a setting: write %s, or remove it", name, meant)
		}
		unknown = append(unknown, name)
	}
	return unknown, nil
}

// resembledSetting returns the setting that name is a misspelling of, or "".
func resembledSetting(name string, settings []string) (meant string) {
	words := strings.FieldsFunc(strings.ToUpper(name), func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '0' || r > '9') })
	words = slices.DeleteFunc(words, func(word string) bool { return word == "EXPORT" || word == "CATBIRD" })
	name = strings.Join(words, "_")
	slices.Sort(words)
	best := 3
	if len(name) <= len("DATA_DIR") { // short names of other programs differ by little
		best = 2
	}
	for _, setting := range settings {
		if slices.Equal(words, slices.Sorted(strings.SplitSeq(setting, "_"))) {
			return setting
		}
		if d := editDistance(name, setting); d < best {
			best, meant = d, setting
		}
	}
	return meant
}

// editDistance returns how many bytes must be added, removed, replaced or swapped to turn a into b.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-2][j-2])
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			}
		}
	}
	return d[len(a)][len(b)]
}
