package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// documentPaths contains the files and directories that are published with the binaries, for
// operators without a checkout.
var documentPaths = []string{
	"LICENSE", "README.md", changelogFile, "CONTRIBUTING.md", "docker-compose.yml", chartDir, "deploy", "docs", "k8s",
	"lexicons", "clients/typescript/README.md",
}

// documents returns the paths of all files in documentPaths, relative to root.
func documents(root string) ([]string, error) {
	ignored, err := readIgnoreList(filepath.Join(root, chartDir, ".helmignore"))
	if err != nil {
		return nil, err
	}
	var all []string
	for _, directory := range documentPaths {
		files, err := filesIn(filepath.Join(root, filepath.FromSlash(directory)), ignored)
		if err != nil {
			return nil, fmt.Errorf("listing documents: %w", err)
		}
		for _, file := range files {
			all = append(all, strings.TrimSuffix(directory+"/"+file, "/."))
		}
	}
	return all, nil
}

// filesIn returns the paths of the files in a directory, sorted and with slashes, without ignored
// files. If directory is a file, it returns ".".
func filesIn(directory string, ignored ignoreList) ([]string, error) {
	var files []string
	err := filepath.WalkDir(directory, func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case p != directory && ignored.match(d.Name(), d.IsDir()):
			if d.IsDir() {
				return filepath.SkipDir
			}
			return nil
		case d.IsDir():
			return nil
		}
		rel, err := filepath.Rel(directory, p)
		files = append(files, filepath.ToSlash(rel))
		return err
	})
	slices.Sort(files)
	return files, err
}

// versionStamps matches versions of the image in published files.
var versionStamps = []struct{ file, version *regexp.Regexp }{
	{regexp.MustCompile(`(^|/)Chart\.yaml$`), regexp.MustCompile(`(?m)^((?:version|appVersion): "?)\d+\.\d+\.\d+`)},
	{regexp.MustCompile(`^docker-compose\.yml$`), regexp.MustCompile(`(image: \S+:\$\{VERSION:-)dev`)},
	{regexp.MustCompile(`^k8s/.*\.yaml$`), regexp.MustCompile(`(?m)^(\s+app\.kubernetes\.io/version: |\s+image: \S*catbird:)\d+\.\d+\.\d+`)},
}

// readStamped reads a file for an archive, and replaces the version of the image in it with the
// version of the archive.
func readStamped(file, name, version string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	for _, s := range versionStamps {
		if s.file.MatchString(name) {
			text = s.version.ReplaceAll(text, []byte("${1}"+version))
		}
	}
	return text, nil
}
