package config

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// ownEnvironment is set by the systemd unit and the Compose file, where the variables come from a file of settings.
const ownEnvironment = "CATBIRD_CHECK_NAMES"

// foreignName matches the variables of the Go runtime, the system and the libraries that a node uses.
var foreignName = regexp.MustCompile(`^(GO[A-Z]+|PG[A-Z]+|(AWS|OTEL|SSL)_\w+|(?i:(https?|no)_proxy)|RUST_LOG|TZ|TMPDIR)$`)

// CheckEnvironment refuses a misspelled setting, and a list that ends with a comma, if the environment comes from a
// file of settings. Any other environment may have variables of other programs, and is not checked.
func CheckEnvironment() error {
	if os.Getenv(ownEnvironment) == "" {
		return nil
	}
	var names []string
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if err := checkListEnds(name, value); err != nil {
			return err
		}
		names = append(names, name)
	}
	_, err := CheckNames(names)
	return err
}

// checkListEnds refuses a list that ends with a comma. Such a list probably continued on a second line, which the
// program that read the file has dropped.
func checkListEnds(name, value string) error {
	if strings.HasSuffix(trim(value), ",") && name != "OPERATOR_CONTACT" && slices.Contains(Vars(), name) {
		return fmt.Errorf("%s: ends with a comma; remove it, or if the list continues on the next line, put double quotes around the whole list", name)
	}
	return nil
}

// variableName matches the names that operators give to variables. Other text before "=" may be part of a secret.
var variableName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// CheckEnvFile returns an error for the first line of a file of settings that would not have the intended effect. It
// also returns the unknown names, like [CheckNames]. It does not check the values.
func CheckEnvFile(text string) (unknown []string, err error) {
	if strings.Contains(text, "\x00") {
		return nil, errors.New("the file of settings is in UTF-16, or is not text; save it as UTF-8")
	}
	var names []string
	settings, lines := Vars(), parseEnvLines(text)
	for _, line := range lines {
		word := line.name[:strings.IndexAny(line.name+" ", " \t:")]
		switch {
		case strings.HasPrefix(line.name, string(byteOrderMark)):
			return nil, fmt.Errorf("line %d begins with a byte order mark, so systemd skips it; save the file as UTF-8 without BOM", line.number)
		case word != line.name && slices.Contains(settings, word), !line.assigns && slices.Contains(settings, word):
			return nil, fmt.Errorf("%[1]s: write its line as %[1]s=value", word)
		case !line.assigns || !variableName.MatchString(line.name) && !foreignName.MatchString(line.name) && resembledSetting(line.name, settings) == "":
			return nil, fmt.Errorf("line %d is not NAME=value; if it continues the line before, join the two, and otherwise begin it with #", line.number)
		}
		names = append(names, line.name)
	}
	for name, value := range ParseEnvFile(text) {
		if err := checkListEnds(name, value); err != nil {
			return nil, err
		}
	}
	return CheckNames(names)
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
	if len(name) <= len("DATA_DIR") { // the short variables of other programs often resemble a setting by chance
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
