package architecture

import (
	"slices"
	"strings"
	"testing"
)

// layers contains the packages from top to bottom. A request enters at the top and moves down; a
// package never imports one above it.
var layers = []string{
	"cmd/...",
	"server/...",
	"router/...",
	"cluster/...",
	"actor/...",
	"events/...",
	"persistence/...",
	"conversation",
	"mls/...",
}

// ban forbids imports from lower layers. Patterns match import paths, which have no prefix for
// packages of this module. A trailing /... includes the packages below.
type ban struct {
	in     string
	from   []string
	reason string
}

var (
	sqlPackages  = []string{"persistence/postgres/...", "persistence/sqlite/...", "persistence/sqlstore", "github.com/jackc/pgx/...", "database/sql", "modernc.org/sqlite/..."}
	httpPackages = []string{"net/http/...", "github.com/gin-gonic/gin/..."}
)

var bans = []ban{
	{"conversation", slices.Concat(httpPackages, []string{"log/slog", "context", "os", "net"}), "the domain is pure: no I/O and no waiting"},
	{"mls/...", slices.Concat(httpPackages, []string{"log/slog", "context", "os", "net"}), "validation is pure: no I/O and no waiting"},
	{"persistence", httpPackages, "a store does not depend on how a request arrived"},
	{"persistence/postgres/...", httpPackages, "a store does not depend on how a request arrived"},
	{"persistence/redis/...", httpPackages, "a store does not depend on how a request arrived"},
	{"persistence/sqlite/...", httpPackages, "a store does not depend on how a request arrived"},
	{"persistence/sqlstore", httpPackages, "a store does not depend on how a request arrived"},
	{"persistence/sqlstore", sqlPackages, "its statements are for both databases"},
	{"persistence/storetest", httpPackages, "a store does not depend on how a request arrived"},
	{"persistence/blob", slices.Concat(sqlPackages, []string{"conversation", "github.com/gin-gonic/gin/..."}), "files have signed URLs, but no owners"},
	{"actor", slices.Concat(sqlPackages, httpPackages), "an actor uses any store through its interface"},
	{"events", slices.Concat(sqlPackages, httpPackages), "events do not depend on how they are delivered or what stores them"},
	{"cluster/dispatch", slices.Concat(sqlPackages, httpPackages), "where a request runs does not depend on how it arrived or what stores it"},
	{"cluster/membership", []string{"persistence/...", "conversation"}, "membership is about nodes, not about conversations"},
	{"cluster/ring", []string{"persistence/...", "conversation"}, "any string can be assigned to a node"},
	{"router/...", slices.Concat(sqlPackages, []string{"actor/...", "cluster/..."}), "handlers use the cluster and the store through small interfaces"},
	{"clients/...", []string{"server/...", "router/...", "cluster/...", "actor/...", "persistence/...", "internal/...", "test/..."}, "the client uses only the public API"},
	{"internal/workload", []string{"server/...", "router/...", "cluster/...", "actor/...", "persistence/..."}, "simulated clients use only the public API"},
	{"test/linearizability", []string{"server/...", "persistence/...", "clients/..."}, "recorded histories are checked without the service"},
}

// restrictedImports lists packages that only certain other packages may import. Packages that match
// what may always import each other.
var restrictedImports = []struct {
	what   string
	in     []string
	reason string
}{
	{"test/...", []string{"test/...", "persistence/storetest"}, "binaries that users run contain no test tooling"},
	{"persistence/storetest", nil, "the conformance suite is for tests only"},
	{"mls/mlstest", []string{"test/...", "persistence/storetest", "internal/workload"}, "groups without secrets are for tests and simulated clients only"},
	{"internal/workload/...", []string{"cmd/catbirdctl", "test/...", "persistence/storetest"}, "nodes contain no simulated clients"},
	{"server", []string{"cmd/...", "test/..."}, "only binaries build whole nodes"},
	{"github.com/jackc/pgx/...", []string{"persistence/postgres/...", "test/..."}, "PostgreSQL is used in one place"},
	{"persistence/sqlstore", []string{"persistence/postgres/...", "persistence/sqlite/..."}, "callers use the interfaces of package persistence"},
	{"modernc.org/sqlite/...", []string{"persistence/sqlite/..."}, "SQLite is used in one place"},
	{"github.com/aws/aws-sdk-go-v2/...", []string{"persistence/blob/awschain"}, "AWS's SDK only finds credentials"},
	{"github.com/redis/...", []string{"persistence/redis/...", "test/..."}, "Redis is used in one place"},
	{"github.com/gin-gonic/gin/...", []string{"router", "router/admin"}, "gin serves the client API and the admin API"},
	{"github.com/alecthomas/kong/...", []string{"cmd/...", "server/config/...", "test/...", "tools/..."}, "flags are read in one place"},
	{"go.opentelemetry.io/otel/sdk/...", []string{"server/telemetry/..."}, "spans are exported in one place"},
	{"go.opentelemetry.io/otel/exporters/...", []string{"server/telemetry/..."}, "spans are exported in one place"},
	{"github.com/anishathalye/porcupine/...", []string{"test/linearizability"}, "linearizability is checked in one place"},
	{"github.com/hashicorp/memberlist/...", []string{"cluster/membership/..."}, "gossip is used in one place"},
	{"github.com/fxamacker/cbor/...", []string{"cluster/transport", "events", "internal/mimi"}, "CBOR is for messages between nodes, and for reported content"},
	{"github.com/gorilla/websocket/...", []string{"router", "clients/go", "test/..."}, "WebSockets are used by the client API only"},
	{"github.com/mholt/acmez/...", []string{"server/certificate"}, "ACME is used in one place"},
	{"github.com/buraksezer/consistent/...", []string{"cluster/ring/..."}, "consistent hashing is used in one place"},
}

// layerIndex returns the index of a package's layer, or -1 if it is in none.
func layerIndex(p string) int {
	return slices.IndexFunc(layers, func(pattern string) bool { return matches(pattern, p) })
}

// matches reports whether pattern matches the import path p.
func matches(pattern, p string) bool {
	if own, ok := strings.CutPrefix(p, module+"/"); ok {
		p = own
	}
	below, all := strings.CutSuffix(pattern, "/...")
	return p == below || (all && strings.HasPrefix(p, below+"/"))
}

func TestImports(t *testing.T) {
	for _, f := range sourceFiles(t) {
		// The go mod tidy of a program that uses the client also fetches what the client's tests import.
		if f.test && f.dir != "clients/go" {
			continue // tests combine packages as they need them
		}
		for _, p := range f.imports(t) {
			own, ours := strings.CutPrefix(p, module+"/")
			if from, to := layerIndex(f.dir), layerIndex(own); ours && from >= 0 && to >= 0 && to < from {
				t.Errorf("%s imports %s, which is above it: requests only move down", f.path, p)
			}
			for _, b := range bans {
				if matches(b.in, f.dir) && anyMatch(b.from, p) && !matches(b.in, p) {
					t.Errorf("%s imports %s: %s", f.path, p, b.reason)
				}
			}
			for _, o := range restrictedImports {
				if matches(o.what, p) && !matches(o.what, module+"/"+f.dir) && !anyMatch(o.in, f.dir) {
					t.Errorf("%s imports %s, which is limited to %v: %s", f.path, p, o.in, o.reason)
				}
			}
		}
	}
}

func anyMatch(patterns []string, p string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, p) })
}

func TestDomainImportsOnlyTheStandardLibraryAndMLS(t *testing.T) {
	for _, f := range sourceFiles(t) {
		if f.dir != "conversation" || f.test {
			continue
		}
		for _, p := range f.imports(t) {
			if first, _, _ := strings.Cut(p, "/"); p != module+"/mls" && (first == module || strings.Contains(first, ".")) {
				t.Errorf("%s imports %s, which is not in the standard library", f.path, p)
			}
		}
	}
}

// Package mls must remain usable outside Catbird.
func TestMLSIsSelfContained(t *testing.T) {
	for _, f := range sourceFiles(t) {
		if f.dir != "mls" || f.test {
			continue
		}
		for _, p := range f.imports(t) {
			if first, _, _ := strings.Cut(p, "/"); p != "golang.org/x/crypto/cryptobyte" && (first == module || strings.Contains(first, ".")) {
				t.Errorf("%s imports %s, which is neither cryptobyte nor in the standard library", f.path, p)
			}
		}
	}
}

// A rule that names a nonexistent package would silently have no effect.
func TestRulesNameExistingPackages(t *testing.T) {
	dirs := map[string]bool{}
	for _, f := range sourceFiles(t) {
		dirs[f.dir] = true
	}
	exists := func(pattern string) bool {
		for dir := range dirs {
			if matches(pattern, dir) {
				return true
			}
		}
		return false
	}
	patterns := slices.Clone(layers)
	for _, b := range bans {
		patterns = append(append(patterns, b.in), b.from...)
	}
	for _, pattern := range patterns {
		if first, _, _ := strings.Cut(pattern, "/"); !strings.Contains(first, ".") && !standardRoots[first] && !exists(pattern) {
			t.Errorf("a rule names %s, which does not exist", pattern)
		}
	}
}

// standardRoots contains the first elements of paths in the standard library that rules name.
var standardRoots = map[string]bool{"net": true, "database": true, "log": true, "context": true, "os": true}

// The Docker build context contains all source code of the binaries.
func TestImageContextContainsTheSource(t *testing.T) {
	imports, pending := map[string][]string{}, []string{}
	for _, f := range sourceFiles(t) {
		if !f.test {
			imports[f.dir] = append(imports[f.dir], f.imports(t)...)
		}
		if strings.HasPrefix(f.dir, "cmd/") {
			pending = append(pending, f.dir)
		}
	}
	needed := map[string]bool{} // directories of this module
	for len(pending) > 0 {
		dir := pending[0]
		pending = pending[1:]
		for _, p := range imports[dir] {
			if own, ours := strings.CutPrefix(p, module+"/"); ours {
				pending = append(pending, own)
			}
		}
		delete(imports, dir)
		directory, _, _ := strings.Cut(dir, "/")
		needed[directory] = true
	}
	context := strings.Fields(readFile(t, ".dockerignore"))
	for directory := range needed {
		if !slices.Contains(context, "!"+directory) {
			t.Errorf(".dockerignore excludes %s, which the binaries need", directory)
		}
	}
}
