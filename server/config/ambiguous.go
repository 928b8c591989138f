package config

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// This file refuses values that parse, but probably mean something else to the operator than to the node. Each such
// value can also be written in a way that leaves no doubt, and the error shows how.

var (
	// minutesOrMonths matches a number with the unit m. minutesOfClock matches the cases in which adjacent hours or
	// seconds show that m means minutes.
	minutesOrMonths = regexp.MustCompile(`([\d.]+) *[mM](?:[^A-Za-z]|$)`)
	minutesOfClock  = regexp.MustCompile(`[\d ]h *[\d.]+ *m|m *[\d.]+ *s`)
	// groupedThousands matches 1.095, which is 1095 in many countries.
	groupedThousands = regexp.MustCompile(`(?:^|\D)([1-9]\d{0,2})\.(\d{3})(?:\D|$)`)
)

// checkRetentionText checks how a duration is written, for a setting after which data is deleted.
func checkRetentionText(text string) error {
	if n, err := strconv.Atoi(text); err == nil && n > 0 {
		return fmt.Errorf(`%[1]d needs a unit: write "%[1]d days" or "%[1]d months"`, n)
	}
	if m := minutesOrMonths.FindStringSubmatch(text); m != nil && !minutesOfClock.MatchString(text) {
		return fmt.Errorf(`%[1]sm can mean months or minutes: write "%[1]s months" or "%[1]s minutes"`, m[1])
	}
	if m := groupedThousands.FindStringSubmatch(text); m != nil {
		return fmt.Errorf("%[1]s.%[2]s can mean %[1]s%[2]s or a fraction: write a whole number", m[1], m[2])
	}
	return nil
}

// minBareBytes is the smallest size that may be written without a unit. A smaller number probably lacks its unit,
// because such a quota would refuse or evict nearly everything.
const minBareBytes = 100_000

// checkSizeText checks how a valid size is written.
func checkSizeText(text string) error {
	if n, err := strconv.Atoi(strings.ReplaceAll(text, "_", "")); err == nil && n > 0 && n < minBareBytes {
		return fmt.Errorf("%[1]d needs a unit: write %[1]dMB or %[1]dGB, or %[1]dB for bytes", n)
	}
	return nil
}

var trailingComment = regexp.MustCompile(`\s#`)

// freeText lists the settings that may contain " #". The URLs among them have their own checks.
var freeText = map[string]bool{"OPERATOR_CONTACT": true, "JWT_SECRET": true, "DATABASE_URL": true, "DATA_DIR": true}

// validateText refuses a value with a trailing comment, and a BACKUP_DIR that is not an absolute path. A shell would
// remove the comment and expand a path such as ~/backups, but systemd and Docker pass both on unchanged.
func (c *Config) validateText() error {
	for _, group := range reflect.ValueOf(*c).Fields() {
		for field, value := range group.Fields() {
			if name := field.Tag.Get("env"); value.Kind() == reflect.String && !freeText[name] && trailingComment.MatchString(value.String()) {
				return commentError(name)
			}
		}
	}
	if dir := strings.TrimSpace(c.Backups.Dir); dir != "" && !strings.HasPrefix(dir, "/") {
		return pathError("BACKUP_DIR", dir)
	}
	return nil
}

// checkDataDir refuses a new directory whose name is probably a mistake. The node would start on a second, empty
// database.
func (c *Config) checkDataDir() error {
	switch dir := c.Database.DataDir; {
	case !c.Embedded() || exists(dir):
		return nil
	case dir != strings.Trim(dir, " \t\r\n\"'"):
		return fmt.Errorf("DATA_DIR: %q begins or ends with white space or a quote; remove it", dir)
	case trailingComment.MatchString(" " + dir):
		return commentError("DATA_DIR")
	case strings.IndexAny(dir, "~$") == 0:
		return pathError("DATA_DIR", dir)
	}
	return nil
}

func commentError(name string) error {
	return fmt.Errorf("%s: includes the text after #; put a comment on a line of its own", name)
}

func pathError(name, path string) error {
	return fmt.Errorf("%s: is %q; write the whole path from /, because ~ and variables are not expanded", name, path)
}
