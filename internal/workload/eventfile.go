package workload

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// followInterval is how often a file is checked for new lines.
const followInterval = 250 * time.Millisecond

// FollowEvents reads events from a file of JSON lines, {"time": RFC 3339, "text": …}, while the
// file grows, and calls add with each event. When ctx is canceled, it reads the rest of the file
// and returns. The file need not exist at first.
//
// Lines that are not events are skipped; the error reports how many, or why the file
// could not be read.
func FollowEvents(ctx context.Context, path string, add func(at time.Time, text string)) error {
	f := follower{path: path, add: add}
	defer f.close()
	t := time.NewTicker(followInterval)
	defer t.Stop()
	for {
		canceled := false
		select {
		case <-ctx.Done():
			canceled = true
		case <-t.C:
		}
		if err := f.read(canceled); err != nil {
			return fmt.Errorf("read events from %s: %w", path, err)
		}
		if canceled {
			return f.skippedError()
		}
	}
}

type follower struct {
	path     string
	add      func(time.Time, string)
	file     *os.File
	in       *bufio.Reader
	line     []byte // the beginning of an incomplete line
	invalid  int
	firstErr error // why the first invalid line was skipped
}

func (f *follower) close() {
	if f.file != nil {
		_ = f.file.Close() // opened read-only
	}
}

// read reads new lines. If last is set, it also reads a final line that has no newline.
func (f *follower) read(last bool) error {
	if f.file == nil {
		file, err := os.Open(f.path)
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		f.file, f.in = file, bufio.NewReader(file)
	}
	for {
		part, err := f.in.ReadSlice('\n')
		if len(f.line) <= maxLine { // longer lines are not events
			f.line = append(f.line, part...)
		}
		switch {
		case err == nil || (errors.Is(err, io.EOF) && last):
			f.parseLine(f.line)
			f.line = f.line[:0]
		case errors.Is(err, io.EOF), errors.Is(err, bufio.ErrBufferFull):
		default:
			return err
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
	}
}

func (f *follower) parseLine(line []byte) {
	if len(bytes.TrimSpace(line)) == 0 {
		return
	}
	var e struct {
		Time time.Time `json:"time"`
		Text string    `json:"text"`
	}
	err := json.Unmarshal(line, &e)
	if err == nil && (e.Time.IsZero() || e.Text == "") {
		err = errors.New("the time or the text is missing")
	}
	if err != nil {
		f.invalid++
		if f.firstErr == nil {
			f.firstErr = err
		}
		return
	}
	f.add(e.Time, e.Text)
}

func (f *follower) skippedError() error {
	if f.invalid == 0 {
		return nil
	}
	return fmt.Errorf("%d lines of %s are not events, the first: %w", f.invalid, f.path, f.firstErr)
}
