package architecture

import (
	"go/ast"
	"strconv"
	"testing"

	"catbird/server/telemetry"
)

// LOG_LEVEL can set the level of every component that appears in the log.
func TestComponentsHaveLogLevels(t *testing.T) {
	found := 0
	for _, f := range sourceFiles(t) {
		if f.test {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) != 2 {
				return true
			}
			method, isMethod := call.Fun.(*ast.SelectorExpr)
			key, isText := call.Args[0].(*ast.BasicLit)
			if !isMethod || method.Sel.Name != "With" || !isText || key.Value != strconv.Quote(telemetry.ComponentKey) {
				return true
			}
			found++
			component, err := strconv.Unquote(call.Args[1].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := telemetry.ParseLevels(component + "=debug"); err != nil {
				t.Errorf("%s: %v", f.path, err)
			}
			return true
		})
	}
	if found < 10 {
		t.Errorf("found %d component loggers, want at least 10", found)
	}
}
