// Command sbom writes the software bill of materials of a release archive, in the format of
// CycloneDX. GoReleaser runs it for each platform:
//
//	sbom VERSION ARCHIVE OUTPUT
//
// One document covers all binaries in the archive, and depends on nothing but the arguments.
package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sbom:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 {
		return errors.New("usage: sbom VERSION ARCHIVE OUTPUT")
	}
	version, archive, output := args[0], args[1], args[2]
	binaries, err := readBinaries(archive)
	if err != nil {
		return fmt.Errorf("reading %s: %w", archive, err)
	}
	if len(binaries) == 0 {
		return fmt.Errorf("%s contains no binaries", archive)
	}
	return writeBOM(output, version, binaries, binaries[0].modified)
}

// binary is an executable file in an archive.
type binary struct {
	name     string
	data     []byte
	modified time.Time
}

func readBinaries(archive string) ([]binary, error) {
	f, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	var all []binary
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag != tar.TypeReg || h.Mode&0o111 == 0 {
			continue
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		all = append(all, binary{name: path.Base(h.Name), data: data, modified: h.ModTime.UTC()})
	}
}
