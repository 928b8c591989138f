package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// crashPrefixes are the prefixes of lines that the Go runtime writes when a process crashes.
var crashPrefixes = [][]byte{[]byte("panic: "), []byte("fatal error: "), []byte("WARNING: DATA RACE")}

// findCrashes searches the logs of the nodes in dir for crashes.
func findCrashes(dir string) (found []Finding, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		line, err := firstCrash(file)
		if err != nil {
			return nil, fmt.Errorf("read the log of a node: %w", err)
		}
		if line != "" {
			found = append(found, Finding{Rule: "no node crashes", Text: filepath.Base(file) + ": " + line, Files: []string{file}})
		}
	}
	return found, nil
}

func firstCrash(file string) (line string, err error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	for r := bufio.NewReaderSize(f, 64<<10); ; {
		text, err := r.ReadSlice('\n')
		for _, prefix := range crashPrefixes {
			if bytes.HasPrefix(text, prefix) {
				return string(bytes.TrimSpace(text)), nil
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return "", nil
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return "", err
		}
	}
}
