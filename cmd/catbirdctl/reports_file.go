package main

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"catbird/internal/mimi"
	"catbird/router/admin"
)

// gcmTagSize is what encryption adds to a file.
const gcmTagSize = 16

type reportFileCmd struct {
	ID     string `arg:"" help:"The report's id."`
	Number int    `arg:"" default:"1" help:"The file's number in the output of reports show."`
	Output string `name:"output" required:"" placeholder:"FILE" help:"Where to save the file. It must not exist."`
	URL    string `name:"url" default:"http://127.0.0.1:8080" placeholder:"URL" help:"URL of the node's client port, if it stores files in DATA_DIR."`
}

type savedFile struct {
	Path string `json:"path"`
	Size int    `json:"size"`
}

// Run saves a file of a reported message.
func (c *reportFileCmd) Run(ctx context.Context, t *tool) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeoutOr(checkTimeout))
	defer cancel()
	return query(ctx, t, func(node *admin.Client) (savedFile, error) {
		data, err := c.fetch(ctx, node)
		if err != nil {
			return savedFile{}, err
		}
		f, err := os.OpenFile(c.Output, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return savedFile{}, fmt.Errorf("--output: %w", err)
		}
		_, err = f.Write(data)
		return savedFile{c.Output, len(data)}, errors.Join(err, f.Close())
	}, func(w io.Writer, f savedFile) error {
		return printLine(w, "saved %d verified bytes in %s", f.Size, f.Path)
	})
}

func (c *reportFileCmd) fetch(ctx context.Context, node *admin.Client) ([]byte, error) {
	download, err := node.ReportedFile(ctx, c.ID, c.Number) // it checks the number
	if err != nil {
		return nil, err
	}
	report, err := node.Report(ctx, c.ID)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(download.URL, "/") {
		download.URL = strings.TrimRight(strings.TrimSpace(c.URL), "/") + download.URL
	}
	encrypted, err := fetchEncrypted(ctx, download)
	if err != nil {
		return nil, fmt.Errorf("downloading the file (check --url): %w", err)
	}
	return decryptFile(report.AllFiles()[c.Number-1], encrypted)
}

func fetchEncrypted(ctx context.Context, d admin.Download) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, d.URL, nil)
	if err != nil {
		return nil, errors.Unwrap(err) // without the signed URL
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", resp.StatusCode)
	}
	return io.ReadAll(io.LimitReader(resp.Body, d.Size))
}

// decryptFile returns the plaintext of the bytes that the message names by their hash.
func decryptFile(f mimi.File, encrypted []byte) ([]byte, error) {
	errDamaged := errors.New("the file does not match the hash and the key in the message")
	if sum := sha256.Sum256(encrypted); !bytes.Equal(sum[:], f.SHA256) {
		return nil, errDamaged
	}
	block, err := aes.NewCipher(f.Key)
	if err != nil {
		return nil, errDamaged
	}
	gcm, err := cipher.NewGCMWithNonceSize(block, len(f.Nonce))
	if err != nil {
		return nil, errDamaged
	}
	data, err := gcm.Open(encrypted[:0], f.Nonce, encrypted, nil)
	if err != nil {
		return nil, errDamaged
	}
	return data, nil
}
