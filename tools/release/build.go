package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// commands are the binaries in a release.
var commands = []string{"catbird-server", "catbirdctl"}

// build compiles the binaries for a platform, such as linux/arm64, into dir and returns the
// files. The result does not depend on the machine that builds it.
func build(ctx context.Context, root, dir, platform, version string) ([]string, error) {
	goos, goarch, ok := strings.Cut(platform, "/")
	if !ok {
		return nil, fmt.Errorf("platform %q is not GOOS/GOARCH", platform)
	}
	args := []string{
		"build", "-trimpath", "-buildvcs=false",
		"-ldflags", "-s -w -buildid= -X catbird/server/telemetry.version=" + version, "-o", dir + string(filepath.Separator),
	}
	var files []string
	for _, p := range commands {
		args = append(args, "./cmd/"+p)
		files = append(files, filepath.Join(dir, p))
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=", "GOTOOLCHAIN=local", "GOAMD64=v1", "GOARM64=v8.0", "GOOS="+goos, "GOARCH="+goarch)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go build: %w: %s", err, strings.TrimSpace(string(out)))
	}
	return files, nil
}

func archiveName(version, platform string) string {
	return "catbird_" + version + "_" + strings.ReplaceAll(platform, "/", "_")
}

// archiveEntries returns the entries of an archive: the binaries and the documents, in one
// directory.
func archiveEntries(directory, root, version string, binaries []string) ([]entry, error) {
	var all []entry
	for _, b := range binaries {
		all = append(all, entry{name: directory + "/" + filepath.Base(b), file: b, mode: 0o755})
	}
	all = append(all, entry{name: directory + "/catbird-load", link: "catbirdctl", mode: 0o755})
	files, err := documents(root)
	if err != nil {
		return nil, err
	}
	for _, name := range files {
		data, err := readStamped(filepath.Join(root, filepath.FromSlash(name)), name, version)
		if err != nil {
			return nil, err
		}
		all = append(all, entry{name: directory + "/" + name, data: data, mode: 0o644})
	}
	return all, nil
}
