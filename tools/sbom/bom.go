package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"
)

// bom is a software bill of materials (SBOM) in the format of CycloneDX 1.5.
type bom struct {
	Format       string       `json:"bomFormat"`
	Spec         string       `json:"specVersion"`
	Version      int          `json:"version"`
	Metadata     metadata     `json:"metadata"`
	Components   []component  `json:"components"`
	Dependencies []dependency `json:"dependencies"`
}

type metadata struct {
	Timestamp string    `json:"timestamp"`
	Component component `json:"component"`
}

type component struct {
	Type       string     `json:"type"`
	Ref        string     `json:"bom-ref"`
	Name       string     `json:"name"`
	Version    string     `json:"version,omitempty"`
	PURL       string     `json:"purl,omitempty"`
	Hashes     []hash     `json:"hashes,omitempty"`
	Properties []property `json:"properties,omitempty"`
}

type hash struct {
	Algorithm string `json:"alg"`
	Content   string `json:"content"`
}

type property struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type dependency struct {
	Ref       string   `json:"ref"`
	DependsOn []string `json:"dependsOn"`
}

// writeBOM writes the SBOM of the binaries. It contains the modules that the linker recorded in
// them, so dependencies of tests are not included.
func writeBOM(target, version string, binaries []binary, at time.Time) error {
	root := component{Type: "application", Ref: "catbird", Name: "catbird", Version: version}
	list := bom{
		Format: "CycloneDX", Spec: "1.5", Version: 1,
		Metadata: metadata{Timestamp: at.Format(time.RFC3339), Component: root},
	}
	seen := map[string]bool{}
	needs := []string{}
	for _, file := range binaries {
		info, err := buildinfo.Read(bytes.NewReader(file.data))
		if err != nil {
			return fmt.Errorf("reading the build information of %s: %w", file.name, err)
		}
		program := binaryComponent(file, version)
		list.Components = append(list.Components, program)
		parts := modulesOf(info)
		refs := []string{}
		for _, p := range parts {
			refs = append(refs, p.Ref)
			if !seen[p.Ref] {
				seen[p.Ref] = true
				list.Components = append(list.Components, p)
			}
		}
		list.Dependencies = append(list.Dependencies, dependency{Ref: program.Ref, DependsOn: refs})
		needs = append(needs, program.Ref)
	}
	list.Dependencies = append(list.Dependencies, dependency{Ref: root.Ref, DependsOn: needs})
	slices.SortFunc(list.Components, func(a, b component) int { return cmp.Compare(a.Type+a.Ref, b.Type+b.Ref) })
	data, err := json.MarshalIndent(list, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(target, append(data, '\n'), 0o644)
}

func binaryComponent(file binary, version string) component {
	sum := sha256.Sum256(file.data)
	return component{
		Type: "application", Ref: file.name, Name: file.name, Version: version,
		Hashes: []hash{{Algorithm: "SHA-256", Content: hex.EncodeToString(sum[:])}},
	}
}

// modulesOf returns the standard library and the modules, by name.
func modulesOf(info *debug.BuildInfo) []component {
	goVersion := strings.TrimPrefix(info.GoVersion, "go")
	parts := []component{{
		Type: "library", Ref: "pkg:golang/std@" + goVersion, Name: "std", Version: goVersion, PURL: "pkg:golang/std@" + goVersion,
	}}
	for _, m := range info.Deps {
		if m.Replace != nil {
			m = m.Replace
		}
		purl := "pkg:golang/" + m.Path + "@" + strings.ReplaceAll(m.Version, "+", "%2B")
		c := component{Type: "library", Ref: purl, Name: m.Path, Version: m.Version, PURL: purl}
		if m.Sum != "" {
			c.Properties = []property{{Name: "go.sum", Value: m.Sum}}
		}
		parts = append(parts, c)
	}
	slices.SortFunc(parts, func(a, b component) int { return cmp.Compare(a.Ref, b.Ref) })
	return parts
}
