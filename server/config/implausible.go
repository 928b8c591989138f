package config

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"time"
)

// Below these, a value most likely has the wrong unit.
const (
	minPlausibleRetention = time.Hour
	minPlausibleBytes     = 100_000
)

var trailingComment = regexp.MustCompile(`(^|\s)#`)

// Implausible returns a sentence for each setting that is valid, but hardly what the operator meant. The sentences
// contain no secret.
func (c *Config) Implausible() (doubts []string) {
	for _, group := range reflect.ValueOf(*c).Fields() {
		for field, value := range group.Fields() {
			if name := field.Tag.Get("env"); name != "" {
				if doubt := doubtAbout(name, value); doubt != "" {
					doubts = append(doubts, name+" "+doubt)
				}
			}
		}
	}
	return doubts
}

func doubtAbout(name string, v reflect.Value) string {
	switch {
	case v.IsZero():
	case v.Kind() == reflect.String:
		return doubtAboutText(name, strings.TrimSpace(v.String()))
	case strings.HasSuffix(name, "_RETENTION") && time.Duration(v.Int()) < minPlausibleRetention:
		return fmt.Sprintf(`is only %s: write months as "6 months", and days as 180d`, InWords(time.Duration(v.Int())))
	case strings.HasSuffix(name, "_BYTES") && v.Int() < minPlausibleBytes:
		return fmt.Sprintf("is only %d bytes: add a unit, as in 100MB or 5GB", v.Int())
	}
	return ""
}

func doubtAboutText(name, text string) string {
	switch {
	case name == "OPERATOR_CONTACT" && !strings.Contains(text, " # "): // it may name a #channel
	case trailingComment.MatchString(text):
		return "includes the text after #: put a comment on a line of its own"
	case name == "BACKUP_DIR" && !strings.HasPrefix(text, "/"), name == "DATA_DIR" && strings.IndexAny(text, "~$") == 0:
		return fmt.Sprintf("is %q: write the whole path from /, because ~ and variables are not expanded", text)
	}
	return ""
}
