// Package release tests what users get from outside a checkout: the files of `make release`, the Go
// module and the npm package.
//
// TestVersionsAgree compares the versions in the tag, the chart, the changelog and the
// documentation. `make release` runs it first.
//
// Tests that compile or install something are part of `make test-long`. They work in a copy of the
// working tree, so they include uncommitted changes.
package release
