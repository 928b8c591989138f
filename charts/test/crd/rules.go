package crd

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Rules are the validation rules of the types in several packages.
type Rules struct{ types map[string]typeRules } // by import path, a dot and the name

// typeRules contains the rules of a type, and those of each field if it is a struct.
type typeRules struct {
	own    []rule
	fields map[string][]rule
}

// rule is one marker with its argument.
type rule struct{ kind, value string }

// marker matches markers such as +kubebuilder:validation:MaxLength=63, +required or
// +listType=map; := is the same as =.
var marker = regexp.MustCompile(`(?m)^\s*\+(?:kubebuilder:validation:)?([\w:]+?)(?::?=(.*))?$`)

// Read parses the packages in directories, which are keyed by import path.
func Read(directories map[string]string) (*Rules, error) {
	d := &Rules{types: map[string]typeRules{}}
	for pkg, dir := range directories {
		entries, err := fs.Glob(os.DirFS(dir), "*.go")
		if err != nil {
			return nil, err
		}
		for _, name := range entries {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path.Join(dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			for _, decl := range file.Decls {
				if g, ok := decl.(*ast.GenDecl); ok && g.Tok == token.TYPE {
					for _, s := range g.Specs {
						d.read(pkg, g, s.(*ast.TypeSpec))
					}
				}
			}
		}
	}
	return d, nil
}

func (d *Rules) read(pkg string, g *ast.GenDecl, s *ast.TypeSpec) {
	t := typeRules{own: markers(s.Doc), fields: map[string][]rule{}}
	if !g.Lparen.IsValid() {
		t.own = append(t.own, markers(g.Doc)...)
	}
	if st, ok := s.Type.(*ast.StructType); ok {
		for _, f := range st.Fields.List {
			for _, name := range f.Names {
				t.fields[name.Name] = markers(f.Doc)
			}
		}
	}
	d.types[pkg+"."+s.Name.Name] = t
}

func markers(doc *ast.CommentGroup) (out []rule) {
	if doc == nil {
		return nil
	}
	for _, c := range doc.List {
		for _, m := range marker.FindAllStringSubmatch(strings.TrimPrefix(c.Text, "//"), -1) {
			out = append(out, rule{m[1], unquote(m[2])})
		}
	}
	return out
}

func unquote(s string) string {
	if plain, err := strconv.Unquote(s); err == nil {
		return plain
	}
	return s
}

// check returns an error if a value violates the rule. length is the length of a string or a list.
func (d rule) check(text string, length int) error {
	bound, err := strconv.Atoi(d.value)
	hasBound := err == nil
	value, err := strconv.Atoi(text)
	isNumber := err == nil
	switch {
	case d.kind == "Pattern":
		pattern, err := regexp.Compile(d.value)
		if err != nil {
			return err
		}
		if !pattern.MatchString(text) {
			return fmt.Errorf("%q does not match %s", text, d.value)
		}
	case d.kind == "Enum":
		for one := range strings.SplitSeq(d.value, ";") {
			if unquote(one) == text {
				return nil
			}
		}
		return fmt.Errorf("%q is none of %s", text, d.value)
	case hasBound && (d.kind == "MinLength" || d.kind == "MinItems") && length < bound,
		hasBound && (d.kind == "MaxLength" || d.kind == "MaxItems") && length > bound,
		hasBound && isNumber && d.kind == "Minimum" && value < bound,
		hasBound && isNumber && d.kind == "Maximum" && value > bound:
		return fmt.Errorf("%q: %s is %d", text, d.kind, bound)
	}
	return nil
}
