package architecture

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const invariantsFile = "../../docs/invariants.md"

// invariant is a row of the table of invariants.
type invariant struct {
	text               string
	code, model, tests []string
}

var backtickPattern = regexp.MustCompile("`([^`]+)`")

func inBackticks(cell string) (out []string) {
	for _, m := range backtickPattern.FindAllStringSubmatch(cell, -1) {
		out = append(out, m[1])
	}
	return out
}

// readInvariants reads the table of invariants.
func readInvariants(t *testing.T) []invariant {
	t.Helper()
	text, err := os.ReadFile(invariantsFile)
	if err != nil {
		t.Fatal(err)
	}
	_, after, ok := strings.Cut(string(text), "| invariant | code | model | test |\n")
	if !ok {
		t.Fatal("docs/invariants.md has no table of invariants")
	}
	var out []invariant
	for line := range strings.Lines(after) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "|") {
			break
		}
		cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|"), "|")
		if len(cells) != 4 {
			t.Fatalf("not a row of four cells: %s", line)
		}
		if strings.Trim(cells[0], " -") == "" {
			continue
		}
		out = append(out, invariant{strings.TrimSpace(cells[0]), inBackticks(cells[1]), inBackticks(cells[2]), inBackticks(cells[3])})
	}
	if len(out) < 20 {
		t.Fatalf("the table has only %d invariants", len(out))
	}
	return out
}

// declaredNames returns what a file declares: functions, Type.Method, types,
// constants and variables.
func declaredNames(f *file) map[string]bool {
	out := map[string]bool{}
	for _, d := range f.ast.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			out[receiver(d)+d.Name.Name] = true
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					out[spec.Name.Name] = true
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						out[name.Name] = true
					}
				}
			}
		}
	}
	return out
}

// receiver returns "Type." for a method.
func receiver(d *ast.FuncDecl) string {
	if d.Recv == nil {
		return ""
	}
	typ := d.Recv.List[0].Type
	if star, ok := typ.(*ast.StarExpr); ok {
		typ = star.X
	}
	switch generic := typ.(type) {
	case *ast.IndexExpr:
		typ = generic.X
	case *ast.IndexListExpr:
		typ = generic.X
	}
	if name, ok := typ.(*ast.Ident); ok {
		return name.Name + "."
	}
	return ""
}

// The code, model runs and tests of each invariant in docs/invariants.md exist.
func TestInvariants(t *testing.T) {
	code, tests := map[string]bool{}, map[string]bool{}
	var stores strings.Builder
	for _, f := range sourceFiles(t) {
		for name := range declaredNames(f) {
			if f.test {
				tests[name] = true
			} else {
				code[f.path+":"+name] = true
			}
		}
		if f.dir == "persistence/storetest" {
			text, err := os.ReadFile(filepath.Join("../..", f.path))
			if err != nil {
				t.Fatal(err)
			}
			stores.Write(text)
		}
	}
	for _, i := range readInvariants(t) {
		if len(i.code) == 0 || len(i.tests) == 0 {
			t.Errorf("%q has no code or no test", i.text)
		}
		for _, name := range i.code {
			if !code[name] {
				t.Errorf("%q names %s, which does not exist", i.text, name)
			}
		}
		for _, name := range i.tests {
			test, ofStores := strings.CutPrefix(name, "storetest:")
			if !ofStores && !tests[test] || ofStores && !strings.Contains(stores.String(), `name: "`+test+`"`) {
				t.Errorf("%q names the test %s, which does not exist", i.text, name)
			}
		}
		for _, run := range i.model {
			checkModelRun(t, run)
		}
	}
}

// checkModelRun fails unless `make model` runs the model with this safeguard
// removed or with this size.
func checkModelRun(t *testing.T, run string) {
	t.Helper()
	model, what, _ := strings.Cut(run, "/")
	text, err := os.ReadFile(filepath.Join("../../docs/model", model+".pml"))
	if err != nil {
		t.Error(err)
		return
	}
	runs, err := os.ReadFile("../../test/model/runs.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(runs), `"`+what+`"`) || what == strings.ToUpper(what) && !strings.Contains(string(text), "M_"+what) {
		t.Errorf("make model does not run %s", run)
	}
}
