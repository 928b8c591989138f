package status

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"catbird/internal/disk"
	"catbird/server/alert"
)

const minStateSize = 8 << 10

// Notifier sends the changes between reports to the operator.
type Notifier struct {
	alert.Sender
	// StateFile remembers the problems that have been sent.
	StateFile string
}

// sent is a problem that the operator has received.
type sent struct {
	Check  string    `json:"check"`
	Topic  string    `json:"topic,omitempty"`
	Text   string    `json:"text"`
	Latest time.Time `json:"latest,omitzero"`
}

func (s sent) is(f Finding) bool {
	return f.State == Problem && f.Check == s.Check && f.topic == s.Topic
}

// Notify sends one message with the new and the ended problems, if there are any. It then calls the heartbeat,
// unless r has a problem other than a report or an eviction that ALERT_URL has received. After a failure,
// the next call sends the same changes again.
func (n *Notifier) Notify(ctx context.Context, r Report) (err error) {
	if n.Alerts.URL != "" {
		err = n.sendChanges(ctx, r)
	}
	delivered := n.Alerts.URL != "" && err == nil
	if n.Alerts.Heartbeat != "" && !slices.ContainsFunc(r.Problems(), func(f Finding) bool { return !f.routine || !delivered }) {
		err = errors.Join(err, n.Heartbeat(ctx))
	}
	return err
}

func (n *Notifier) sendChanges(ctx context.Context, r Report) error {
	// The daily and the urgent check can run together. An alert is also sent without the lock.
	_ = os.MkdirAll(filepath.Dir(n.StateFile), 0o700)
	limited, cancel := context.WithTimeout(ctx, n.Timeout)
	defer cancel()
	if unlock, err := disk.Lock(limited, n.StateFile); err == nil {
		defer unlock()
	}
	var before []sent
	stored, _ := os.ReadFile(n.StateFile)
	if json.Unmarshal(stored, &before) != nil { // it is better to repeat a problem than to lose one
		before = nil
	}
	lines, after := compare(before, r)
	if len(lines) == 0 {
		if len(stored) == 0 {
			_ = n.remember(nil) // takes the space while there is some
		}
		return nil
	}
	if err := n.Send(ctx, lines...); err != nil {
		return err
	}
	if err := n.remember(after); err != nil {
		return fmt.Errorf("the alert was sent, but will be repeated: %w", err)
	}
	return nil
}

// remember overwrites the padded state in place, so that a full disk is not reported every five minutes.
func (n *Notifier) remember(problems []sent) error {
	state, err := json.Marshal(problems)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(n.StateFile, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	size, err := f.Write(append(state, bytes.Repeat([]byte(" "), max(minStateSize-len(state), 0))...))
	return errors.Join(err, f.Truncate(int64(size)), f.Close())
}

// compare returns a line for each change, and the problems that the operator has received after them.
func compare(before []sent, r Report) (lines []string, after []sent) {
	for _, f := range r.Problems() {
		i := slices.IndexFunc(before, func(s sent) bool { return s.is(f) })
		if i >= 0 && !f.latest.After(before[i].Latest) {
			after = append(after, before[i])
			continue
		}
		lines = append(lines, strings.TrimSpace("Problem: "+f.Text+" "+f.Advice))
		after = append(after, sent{f.Check, f.topic, f.Text, f.latest})
	}
	for _, s := range before {
		switch {
		case slices.ContainsFunc(r.Findings, s.is):
		case slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Check == s.Check }):
			lines = append(lines, `Resolved: "`+strings.TrimSuffix(s.Text, ".")+`" no longer applies.`)
		default:
			after = append(after, s)
		}
	}
	return lines, after
}
