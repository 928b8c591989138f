package config

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

// Help returns the help text of a flag, with its default and its variable.
func Help(v *kong.Value) string {
	text := v.Help
	if v.HasDefault {
		text = strings.TrimSuffix(text, ".") + " (default " + v.Default + ")."
	}
	for _, env := range v.Tag.Envs {
		text += " $" + env
	}
	return text
}

// Default returns the default settings. It ignores the environment.
func Default() Config {
	var c Config
	k, err := kong.New(&c, DecimalNumbers(), kong.Exit(func(int) {}))
	if err != nil {
		panic("config: the declaration does not parse: " + err.Error()) // a test parses it
	}
	for _, f := range k.Model.Flags {
		f.Tag.Envs = nil
	}
	if _, err := k.Parse(nil); err != nil {
		panic("config: the defaults do not parse: " + err.Error())
	}
	return c
}

// Vars returns the names of all variables, in the order of their declaration.
func Vars() []string {
	var c Config
	k, err := kong.New(&c, DecimalNumbers(), kong.Exit(func(int) {}))
	if err != nil {
		panic("config: the declaration does not parse: " + err.Error())
	}
	var vars []string
	for _, f := range k.Model.Flags {
		vars = append(vars, f.Tag.Envs...)
	}
	return vars
}

// FromVars returns the settings that a node has if vars is its environment. Call Complete and Check before use.
func FromVars(vars map[string]string) (Config, error) {
	var c Config
	k, err := kong.New(&c, DecimalNumbers())
	if err != nil {
		return c, err
	}
	for _, f := range k.Model.Flags {
		for _, name := range f.Tag.Envs {
			text, set := vars[name]
			if text, err = cleanVariable(name, text); err != nil {
				return c, err
			}
			if text == "" && (!set || name != emptyIsInvalid) {
				if text = f.Default; text == "" {
					continue
				}
			}
			if f.Target.Kind() == reflect.Pointer {
				f.Target.Set(reflect.New(f.Target.Type().Elem()))
			}
			scan := kong.ScanFromTokens(kong.Token{Type: kong.FlagValueToken, Value: text})
			if err := f.Mapper.Decode(&kong.DecodeContext{Value: f.Value, Scan: scan}, f.Target); err != nil {
				return c, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return c, nil
}
