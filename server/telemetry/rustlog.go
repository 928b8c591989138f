package telemetry

import (
	"cmp"
	"strings"
)

// LevelsOfRustLog converts the legacy server's RUST_LOG to the form of [ParseLevels], or returns "" if it has no level
// that applies. The level of the server's crate precedes the general one. Of the modules, only the actors have a
// counterpart.
func LevelsOfRustLog(filter string) string {
	var general, crate, actors string
	for directive := range strings.SplitSeq(strings.ToLower(filter), ",") {
		target, level, named := strings.Cut(strings.TrimSpace(directive), "=")
		if !named {
			target, level = "", target
		}
		if level == "off" {
			level = "error"
		}
		switch _, valid := parseLevel(level); {
		case !valid:
		case target == "":
			general = level
		case strings.HasPrefix(target, "actor"), strings.Contains(target, "::actor"):
			actors = level
		case strings.HasPrefix(target, "catbird") && !strings.Contains(target, "::"):
			crate = level
		}
	}
	if actors != "" {
		return cmp.Or(crate, general, "info") + ",actor=" + actors
	}
	return cmp.Or(crate, general)
}
