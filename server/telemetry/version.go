package telemetry

import (
	"runtime/debug"
	"strings"
)

// version is set by the linker: -X catbird/server/telemetry.version=1.2.3.
var version string

// Version returns the version of this build without a leading "v". It uses the version set by the
// linker, then the VCS information recorded by go build, and falls back to "dev".
func Version() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "dev"
	}
	return versionFrom(info)
}

func versionFrom(info *debug.BuildInfo) string {
	if v := info.Main.Version; v != "" && v != "(devel)" {
		// 1.2.3, or 1.2.4-0.20260131120000-0123456789ab+dirty if the commit has no tag
		return strings.TrimPrefix(v, "v")
	}
	revision, dirty := "", ""
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			revision = s.Value[:min(12, len(s.Value))]
		case "vcs.modified":
			if s.Value == "true" {
				dirty = "-dirty"
			}
		}
	}
	if revision == "" {
		return "dev"
	}
	return "dev-" + revision + dirty
}
