// Command release builds the files of a release: the Helm chart, checksums, and an archive and a
// CycloneDX SBOM for each platform. An archive contains the binaries, the documentation and the
// deployment files. Builds are reproducible: the same commit and Go version produce the same files.
//
// It fails if the versions in the tag, the chart, the changelog and the documentation differ. It
// does not create tags and does not upload anything.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
)

type cli struct {
	Root  string   `name:"root" default:"." type:"existingdir" help:"Root directory of the module."`
	Out   string   `name:"out" default:"dist" help:"Output directory. Existing files are overwritten."`
	Epoch int64    `name:"epoch" env:"SOURCE_DATE_EPOCH" required:"" help:"Modification time of all files, in seconds since 1970. Usually the time of the commit."`
	On    []string `name:"on" default:"linux/amd64,linux/arm64,darwin/amd64,darwin/arm64" help:"Platforms."`
}

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	var c cli
	parser, err := kong.New(&c, kong.Name("release"), kong.Description("Build the files of a release."))
	if err == nil {
		_, err = parser.Parse(args)
	}
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		err = c.release(ctx)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		return 1
	}
	return 0
}

func (c *cli) release(ctx context.Context) error {
	version, err := versionOf(ctx, c.Root)
	if err != nil {
		return err
	}
	if err := checkVersions(ctx, c.Root, version); err != nil {
		return err
	}
	if err := os.MkdirAll(c.Out, 0o755); err != nil {
		return fmt.Errorf("creating the output directory: %w", err)
	}
	at := time.Unix(c.Epoch, 0).UTC()
	var artifacts []string
	for _, platform := range c.On {
		files, err := c.buildPlatform(ctx, version, platform, at)
		if err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
		artifacts = append(artifacts, files...)
	}
	chart := filepath.Join(c.Out, "catbird-"+version+".tgz")
	if err := packChart(chart, filepath.Join(c.Root, filepath.FromSlash(chartDir)), version, at); err != nil {
		return fmt.Errorf("packing the chart: %w", err)
	}
	artifacts = append(artifacts, chart)
	if err := writeSums(filepath.Join(c.Out, "SHA256SUMS"), artifacts); err != nil {
		return fmt.Errorf("writing the checksums: %w", err)
	}
	for _, name := range append(artifacts, filepath.Join(c.Out, "SHA256SUMS")) {
		fmt.Println(name)
	}
	return nil
}

// buildPlatform builds the archive of one platform and its SBOM.
func (c *cli) buildPlatform(ctx context.Context, version, platform string, at time.Time) ([]string, error) {
	work, err := os.MkdirTemp("", "catbird-release-")
	if err != nil {
		return nil, fmt.Errorf("creating a temporary directory: %w", err)
	}
	defer os.RemoveAll(work)
	binaries, err := build(ctx, c.Root, work, platform, version)
	if err != nil {
		return nil, err
	}
	name := archiveName(version, platform)
	archive := filepath.Join(c.Out, name+".tar.gz")
	entries, err := archiveEntries(name, c.Root, version, binaries)
	if err != nil {
		return nil, err
	}
	if err := writeArchive(archive, entries, at); err != nil {
		return nil, fmt.Errorf("writing the archive: %w", err)
	}
	sbom := filepath.Join(c.Out, name+".cdx.json")
	if err := writeBOM(sbom, version, binaries, at); err != nil {
		return nil, fmt.Errorf("writing the SBOM: %w", err)
	}
	return []string{archive, sbom}, nil
}
