package main

import (
	"fmt"

	"catbird/server/config"
)

type secretCmd struct{}

// Run prints a secret.
func (secretCmd) Run(t *tool) error {
	_, err := fmt.Fprintln(t.out, config.NewSecret().Reveal())
	return err
}
