package config

import (
	"errors"
	"strings"

	"github.com/alecthomas/kong"
)

// Switch is a boolean setting. Only true, 1, false and 0 are valid, in any case, so that a typo
// cannot turn a feature on or off.
type Switch bool

var errSwitch = errors.New("must be true, 1, false or 0")

// ParseSwitch parses a Switch.
func ParseSwitch(s string) (Switch, error) {
	switch strings.ToLower(strings.TrimSpace(s)) {
	case "true", "1":
		return true, nil
	case "false", "0":
		return false, nil
	default:
		return false, errSwitch
	}
}

// IsBool makes --flag mean --flag=true.
func (s *Switch) IsBool() bool { return true }

// Decode parses the value of a flag or a variable.
func (s *Switch) Decode(ctx *kong.DecodeContext) error {
	*s = true
	if ctx.Scan.Peek().Type != kong.FlagValueToken {
		return nil
	}
	text, ok := ctx.Scan.Pop().Value.(string)
	if !ok {
		return errSwitch
	}
	v, err := ParseSwitch(text)
	if err != nil {
		return err
	}
	*s = v
	return nil
}
