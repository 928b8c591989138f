package architecture

import (
	"go/token"
	"strings"
	"testing"
)

// forbiddenCalls contains functions that must not be used.
var forbiddenCalls = []struct {
	pkg   string
	names []string
	where func(f *file) bool
	why   string
}{
	{
		"time",
		[]string{"Sleep"},
		func(f *file) bool { return !f.test || !f.importsPackage("testing/synctest") },
		"wait for an event or the end of a context; in tests, use testing/synctest",
	},
	{
		"github.com/prometheus/client_golang/prometheus",
		[]string{"MustRegister", "Register", "Unregister", "DefaultRegisterer", "DefaultGatherer"},
		anyFile,
		"register metrics with the given Registerer, because tests run several nodes in one process",
	},
	{
		"github.com/prometheus/client_golang/prometheus/promauto",
		[]string{
			"NewCounter", "NewCounterVec", "NewCounterFunc", "NewGauge", "NewGaugeVec", "NewGaugeFunc",
			"NewHistogram", "NewHistogramVec", "NewSummary", "NewSummaryVec", "NewUntypedFunc",
		},
		anyFile,
		"register metrics with the given Registerer: promauto.With(reg)",
	},
	{
		"go.opentelemetry.io/otel",
		[]string{"Tracer", "GetTracerProvider", "SetTracerProvider", "GetTextMapPropagator", "SetTextMapPropagator", "SetErrorHandler"},
		anyFile,
		"use the given TracerProvider, because tests run several nodes in one process",
	},
	{
		"os",
		[]string{"Exit"},
		func(f *file) bool { return f.ast.Name.Name != "main" && f.dir != "test/harness" && !f.test },
		"only package main may end the process",
	},
	{
		"log",
		[]string{"Print", "Printf", "Println", "Fatal", "Fatalf", "Fatalln", "Panic", "Panicf", "Panicln", "Default"},
		func(f *file) bool { return !strings.HasSuffix(f.path, "example_test.go") },
		"use log/slog",
	},
	{
		"net/http",
		[]string{"DefaultServeMux", "HandleFunc", "Handle", "ListenAndServe"},
		anyFile,
		"do not use global state",
	},
}

func anyFile(*file) bool { return true }

func TestForbiddenCalls(t *testing.T) {
	for _, f := range sourceFiles(t) {
		for _, rule := range forbiddenCalls {
			if !rule.where(f) {
				continue
			}
			f.forEachUse(t, rule.pkg, func(name string, at token.Pos) {
				for _, bad := range rule.names {
					if name == bad {
						t.Errorf("%s: %s.%s: %s", fileSet.Position(at), rule.pkg, name, rule.why)
					}
				}
			})
		}
	}
}

// The tests of every package detect goroutines that were not stopped.
func TestEveryPackageUsesGoleak(t *testing.T) {
	found := map[string]bool{}
	for _, f := range sourceFiles(t) {
		if f.test {
			found[f.dir] = found[f.dir] || f.importsPackage("go.uber.org/goleak")
			f.forEachUse(t, module+"/test/harness", func(name string, _ token.Pos) { found[f.dir] = found[f.dir] || name == "Main" })
		}
	}
	for dir, ok := range found {
		if !ok {
			t.Errorf("the tests of %s do not use goleak", dir)
		}
	}
}
