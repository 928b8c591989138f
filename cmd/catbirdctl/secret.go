package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
)

type secretCmd struct{}

// Run prints a secret.
func (secretCmd) Run(t *tool) error {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	_, err := fmt.Fprintln(t.out, base64.StdEncoding.EncodeToString(secret))
	return err
}
