package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"catbird/internal/ctxwait"
	"catbird/internal/textfile"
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
	done, invalid := 0, 0
	var firstErr error
	for last := false; !last; {
		last = !ctxwait.Sleep(ctx, followInterval)
		text, err := textfile.Read(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("read events from %s: %w", path, err)
		}
		lines := strings.Split(text, "\n")
		if !last { // the final line may be incomplete
			lines = lines[:len(lines)-1]
		}
		for ; done < len(lines); done++ {
			if err := parseEvent(lines[done], add); err != nil {
				invalid, firstErr = invalid+1, cmp.Or(firstErr, err)
			}
		}
	}
	if invalid > 0 {
		return fmt.Errorf("%d lines of %s are not events, the first: %w", invalid, path, firstErr)
	}
	return nil
}

func parseEvent(line string, add func(time.Time, string)) error {
	if strings.TrimSpace(line) == "" {
		return nil
	}
	var e struct {
		Time time.Time `json:"time"`
		Text string    `json:"text"`
	}
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		return err
	}
	if e.Time.IsZero() || e.Text == "" {
		return errors.New("the time or the text is missing")
	}
	add(e.Time, e.Text)
	return nil
}
