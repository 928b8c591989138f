package main

import (
	"encoding/json"
	"unicode/utf8"

	"catbird/router"
)

// lexicon is a definition in the Lexicon language: https://atproto.com/specs/lexicon.
type lexicon struct {
	Type         string              `json:"type,omitzero"`
	Name         string              `json:"name,omitzero"`
	Description  string              `json:"description,omitzero"`
	Format       string              `json:"format,omitzero"`
	Ref          string              `json:"ref,omitzero"`
	Refs         []string            `json:"refs,omitzero"`
	KnownValues  []string            `json:"knownValues,omitzero"`
	Minimum      *int                `json:"minimum,omitzero"`
	Maximum      int                 `json:"maximum,omitzero"`
	MinLength    int                 `json:"minLength,omitzero"`
	MaxLength    int                 `json:"maxLength,omitzero"`
	MaxGraphemes int                 `json:"maxGraphemes,omitzero"`
	Default      any                 `json:"default,omitzero"`
	Items        *lexicon            `json:"items,omitzero"`
	Required     []string            `json:"required,omitzero"`
	Properties   map[string]*lexicon `json:"properties,omitzero"`
	Key          string              `json:"key,omitzero"`
	Record       *lexicon            `json:"record,omitzero"`
	Encoding     string              `json:"encoding,omitzero"`
	Schema       *lexicon            `json:"schema,omitzero"`
	Parameters   *lexicon            `json:"parameters,omitzero"`
	Input        *lexicon            `json:"input,omitzero"`
	Output       *lexicon            `json:"output,omitzero"`
	Message      *lexicon            `json:"message,omitzero"`
	Errors       []lexicon           `json:"errors,omitzero"`
	Subprotocol  string              `json:"subprotocol,omitzero"`
	Title        string              `json:"title,omitzero"`
	Detail       string              `json:"detail,omitzero"`
	Permissions  []permission        `json:"permissions,omitzero"`
}

// lexicons returns the lexicon files by path.
func (a *api) lexicons() (map[string][]byte, error) {
	documents := map[string]map[string]*lexicon{"defs": {}, "device": {"main": &deviceRecord, "retiredKey": &retiredKey}}
	documents[permissionSetName] = map[string]*lexicon{"main": a.permissionSet()}
	for name, v := range a.defs {
		documents["defs"][name] = v.lexicon()
	}
	for _, m := range a.methods {
		documents[m.name] = a.methodLexicon(m)
	}
	files := map[string][]byte{}
	for name, defs := range documents {
		text, err := json.MarshalIndent(struct {
			Lexicon int                 `json:"lexicon"`
			ID      string              `json:"id"`
			Defs    map[string]*lexicon `json:"defs"`
		}{1, router.Prefix + name, defs}, "", "  ")
		if err != nil {
			return nil, err
		}
		files[lexiconDir+name+".json"] = append(text, '\n')
	}
	return files, nil
}

func (a *api) methodLexicon(m method) map[string]*lexicon {
	l := &lexicon{Type: m.kind, Description: m.text}
	defs := map[string]*lexicon{"main": l}
	for _, code := range m.errors {
		l.Errors = append(l.Errors, lexicon{Name: string(code), Description: errorTexts[string(code)]})
	}
	switch {
	case len(m.input.fields) == 0:
	case m.kind == "procedure":
		l.Input = &lexicon{Encoding: "application/json", Schema: m.input.lexicon()}
	default:
		l.Parameters = m.input.lexicon()
		l.Parameters.Type = "params"
	}
	if m.kind != "subscription" {
		l.Output = &lexicon{Encoding: "application/json", Schema: m.output.lexicon()}
		return defs
	}
	union := &lexicon{Type: "union"}
	for _, e := range a.events {
		union.Refs, defs[e.name] = append(union.Refs, "#"+e.name), e.lexicon()
	}
	l.Subprotocol = router.EventProtocol
	l.Message = &lexicon{Description: frameText, Schema: union}
	return defs
}

func (v value) lexicon() *lexicon {
	l := &lexicon{Type: v.kind, Description: v.description(), KnownValues: v.values, Default: v.fallback}
	switch v.kind {
	case "string":
		l.MaxLength = v.max
		if v.pattern == "" { // maxLength counts bytes
			l.MaxLength, l.MaxGraphemes = v.max*utf8.UTFMax, v.max
		}
	case "datetime":
		l.Type, l.Format = "string", "datetime"
	case "base64":
		l.Type = "string"
	case "bytes":
		l.MaxLength = v.max
	case "integer":
		if v.input {
			l.Minimum, l.Maximum = &v.min, v.max
		}
	case "array":
		l.Items, l.MinLength, l.MaxLength = v.items.lexicon(), v.min, v.max
	case "ref":
		l.Ref = router.Prefix + "defs#" + v.ref
	case "object":
		l.Properties = map[string]*lexicon{}
		for _, f := range v.fields {
			l.Properties[f.name] = f.lexicon()
			if f.required {
				l.Required = append(l.Required, f.name)
			}
		}
	}
	return l
}
