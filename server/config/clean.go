package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// emptyIsInvalid is the only variable whose empty value does not mean "not set".
const emptyIsInvalid = "ENABLE_ACTOR_SYSTEM"

// CleanEnvironment cleans the environment variables of all settings. It removes the white space and the quotes that
// files and secret stores put around a value. It unsets empty variables, which deployment templates often use to mean
// "not set". It returns an error for a value that includes the line of another setting, as after an unclosed quote, or
// that begins with the name of a setting. Call CleanEnvironment before parsing, while no other goroutine uses the
// environment.
func CleanEnvironment() (invalid error) {
	for _, name := range Vars() {
		text, set := os.LookupEnv(name)
		if !set {
			continue
		}
		text, err := cleanVariable(name, text)
		switch {
		case err != nil:
		case text == "" && name != emptyIsInvalid:
			err = os.Unsetenv(name)
		default:
			err = os.Setenv(name, text)
		}
		if invalid == nil {
			invalid = err
		}
	}
	return invalid
}

// laterAssignment matches a line NAME=value that has ended up inside the value of another variable.
var laterAssignment = regexp.MustCompile(`[\r\n][ \t#]*([A-Z0-9_]+)[ \t]*=`)

// assignment matches the start of an assignment in an environment file, a shell script or YAML.
var assignment = regexp.MustCompile(`^(?:export\s+)?([A-Z0-9_]+)\s*(?:=|:\s)`)

// cleanVariable returns the value that the operator meant.
func cleanVariable(name, text string) (string, error) {
	for _, line := range laterAssignment.FindAllStringSubmatch(text, -1) {
		// Refuse this now. A later error would show the value, including any secrets in the lines that it contains.
		if slices.Contains(Vars(), line[1]) {
			return "", fmt.Errorf("%s: includes the line of %s; close the quote around its value", name, line[1])
		}
	}
	if name == "DATA_DIR" && exists(text) { // an existing directory may hold the data, however odd its name is
		return text, nil
	}
	if line := assignment.FindStringSubmatch(clean(text)); line != nil && (line[1] == name || slices.Contains(Vars(), line[1])) {
		return "", fmt.Errorf("%s: its value begins with the name %s; write only the value", name, line[1])
	}
	if name == "JWT_SECRET" && clean(text) != "" { // other nodes and programs sign with these very bytes
		return text, nil
	}
	return clean(text), nil
}

// clean removes white space, a byte order mark and a pair of quotes from around a value. It returns a value that
// consists only of white space unchanged. Such a value is more likely a missing secret than a setting that the operator
// wants to leave unset.
func clean(text string) string {
	value := trim(text)
	if value == "" && text != "\r" {
		return text
	}
	for _, quote := range []string{`"`, `'`} {
		if parts := strings.Split(value, quote); len(parts) == 3 && parts[0]+parts[2] == "" {
			return trim(parts[1])
		}
	}
	return value
}

func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark })
}

const byteOrderMark = '\ufeff'

// splitList splits the entries of a list further at white space, such as the end of a line, and drops empty entries.
func splitList(list []string) []string {
	var values []string
	for _, text := range list {
		values = append(values, strings.Fields(text)...)
	}
	return values
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
