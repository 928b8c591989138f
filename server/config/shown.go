package config

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"time"
)

// Shown returns all settings by the names of their variables, in a form that can go into a bug report. A secret, the id
// of an access key and the settings that name accounts appear only as "[set]". A URL has only its scheme and its host.
func (c *Config) Shown() map[string]string {
	shown := map[string]string{}
	for _, group := range reflect.ValueOf(c).Elem().Fields() {
		for field, value := range group.Fields() {
			if name := field.Tag.Get("env"); name != "" {
				shown[name] = show(name, value)
			}
		}
	}
	return shown
}

// isHidden reports whether a value of [Config.Shown] lacks a part of the setting.
func isHidden(shown string) bool { return shown == "[set]" || strings.Contains(shown, "[hidden]") }

func show(name string, value reflect.Value) string {
	if value = reflect.Indirect(value); !value.IsValid() {
		return ""
	}
	switch v := value.Interface().(type) {
	case time.Duration:
		if v == 0 {
			return "0s"
		}
		return InWords(v)
	case []string:
		return strings.Join(v, ",")
	case string:
		switch {
		case strings.HasSuffix(name, "_ACCESS_KEY_ID"), name == "ALLOWED_ACCOUNTS", name == "OPERATOR_CONTACT":
			return Secret(v).String()
		case strings.HasSuffix(name, "_ENDPOINT"), strings.Contains(v, "://"):
			return showOrigin(v)
		}
		return v
	default:
		return fmt.Sprint(v) // a Secret hides itself
	}
}

// showOrigin hides the user, the path and the query of a URL, because services put tokens into each of them.
func showOrigin(text string) string {
	scheme, rest, _ := strings.Cut(text, "://")
	authority, tail := cutAuthority(rest)
	host := authority[strings.LastIndexByte(authority, '@')+1:]
	// After an @ in the tail, what looks like the host may be the start of a password.
	if _, err := url.Parse(scheme + "://" + strings.ReplaceAll(host, "{bucket}", "b")); err != nil || host == "" || strings.Contains(tail, "@") {
		return Secret(text).String()
	}
	if host != authority {
		host = "[hidden]@" + host
	}
	if len(tail) > 1 {
		host += "/[hidden]"
	}
	return scheme + "://" + host
}
