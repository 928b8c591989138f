package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"

	"catbird/internal/textfile"
	"catbird/server"
)

const (
	ageHeader = "age-encryption.org/"
	// decryptedName has the prefix of an unfinished restore, so no node starts with only this file.
	decryptedName = ".catbird-partial-decrypted"
)

// decrypt returns the path of the backup in plain form. For an encrypted copy, that is a file in DATA_DIR, which
// remove deletes.
func (c *restoreCmd) decrypt(ctx context.Context) (plain string, remove func(), err error) {
	f, err := os.Open(c.File)
	if err != nil {
		return c.File, func() {}, nil //nolint:nilerr // the restore reports it
	}
	defer func() { _ = f.Close() }() // it was only read
	defer context.AfterFunc(ctx, func() { _ = f.Close() })()
	source := bufio.NewReader(f)
	header, _ := source.Peek(len(ageHeader))
	// The restore refuses a directory that has a database, whose disk the copy must not fill.
	if exists(filepath.Join(c.DataDir, server.EmbeddedFile)) || string(header) != ageHeader {
		return c.File, func() {}, nil
	}
	identities, err := c.readKey()
	if err != nil {
		return "", nil, &usageError{err}
	}
	decrypted, err := age.Decrypt(source, identities...)
	if _, wrongKey := errors.AsType[*age.NoIdentityMatchError](err); wrongKey {
		return "", nil, fmt.Errorf("%s was encrypted for another key than the one in %s", c.File, c.Key)
	}
	plain = filepath.Join(c.DataDir, decryptedName)
	if err == nil {
		err = writePrivate(plain, decrypted)
	}
	if err != nil {
		_ = os.Truncate(plain, 0) // it still marks the restore as unfinished
		return "", nil, fmt.Errorf("cannot decrypt %s into %s; the download may be incomplete, or the disk full: %w", c.File, c.DataDir, err)
	}
	return plain, func() { _ = os.Remove(plain) }, nil
}

// readKey accepts a file that an editor or a password manager has indented.
func (c *restoreCmd) readKey() ([]age.Identity, error) {
	if c.Key == "" {
		return nil, fmt.Errorf("%s is encrypted: name the file with its secret key in --key", c.File)
	}
	text, err := textfile.Read(c.Key)
	if err != nil { // without the name, which may be the key itself
		return nil, fmt.Errorf("--key: must name the file that has the secret key: %w", errors.Unwrap(err))
	}
	keys := secretKey.FindAllString(text, -1)
	identities, err := age.ParseIdentities(strings.NewReader(strings.Join(keys, "\n")))
	if err != nil {
		return nil, fmt.Errorf("--key: %s has no complete secret key of the form AGE-SECRET-KEY-1…", c.Key)
	}
	return identities, nil
}

var secretKey = regexp.MustCompile(`AGE-SECRET-KEY-[A-Z0-9-]+`)

// writePrivate writes a file that only its owner can read, and creates its directory if necessary.
func writePrivate(path string, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}
