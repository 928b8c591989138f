// Command apigen generates the lexicons, docs/openapi.yaml, the tables in docs/api.md and the
// types of the TypeScript client. Run it with make api.
//
// Methods, fields, types and statuses come from the router's endpoint table. descriptions.go adds
// texts, limits and the errors of each method. Generation fails if a method, event or error has
// no description, or if a description matches nothing.
package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"catbird/router"
)

const (
	lexiconDir  = "lexicons/blue/catbird/mls/"
	openAPIFile = "docs/openapi.yaml"
	guideFile   = "docs/api.md"
	typesFile   = "clients/typescript/src/api/methods.gen.ts"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "apigen:", err)
		os.Exit(1)
	}
}

func run() error {
	files, err := generate(".")
	if err != nil {
		return err
	}
	if err := cmp.Or(os.RemoveAll(lexiconDir), os.MkdirAll(lexiconDir, 0o755)); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(name, content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// generate returns the generated files by their path in the repository at root.
func generate(root string) (map[string][]byte, error) {
	a, err := newAPI(router.Describe())
	if err != nil {
		return nil, err
	}
	files, err := a.lexicons()
	if err != nil {
		return nil, err
	}
	if files[openAPIFile], err = a.openAPI(); err != nil {
		return nil, err
	}
	files[typesFile] = a.typeScript()
	guide, err := os.ReadFile(filepath.Join(root, guideFile))
	if err != nil {
		return nil, err
	}
	files[guideFile], err = a.updateGuide(guide)
	return files, err
}
