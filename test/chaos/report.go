package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"catbird/test/faults"
)

// The files in the directory of a report.
const (
	historyFile  = "history.jsonl"
	scheduleFile = "schedule.jsonl"
	resultFile   = "result.json"
	tableFile    = "report.txt"
	logFile      = "log.txt"
	nodesDir     = "nodes"
	violationDir = "violations"
)

// report writes the files of a run, and its log. It is safe for concurrent use.
type report struct {
	dir     string
	nodes   string
	history io.Writer
	clock   func() time.Duration

	mu       sync.Mutex
	out      io.Writer
	schedule *json.Encoder
	err      error // the first write error
	closers  []func() error
}

func newReport(opt Options) (*report, error) {
	if opt.Dir == "" {
		return nil, errors.New("the directory for the report is missing")
	}
	r := &report{dir: opt.Dir, nodes: filepath.Join(opt.Dir, nodesDir)}
	for _, dir := range []string{r.nodes, filepath.Join(opt.Dir, violationDir)} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, fmt.Errorf("create the directory for the report: %w", err)
		}
	}
	var err error
	if r.history, err = r.create(historyFile); err != nil {
		return nil, errors.Join(err, r.close())
	}
	schedule, err := r.create(scheduleFile)
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	r.schedule = json.NewEncoder(schedule)
	logged, err := r.create(logFile)
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	r.out = logged
	if opt.Log != nil {
		r.out = io.MultiWriter(opt.Log, logged)
	}
	return r, nil
}

// create creates a file that close closes. Writes are not buffered, so that the file is complete
// even if the run is killed.
func (r *report) create(name string) (io.Writer, error) {
	f, err := os.Create(filepath.Join(r.dir, name))
	if err != nil {
		return nil, fmt.Errorf("write the report: %w", err)
	}
	r.closers = append(r.closers, f.Close)
	return f, nil
}

func (r *report) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	errs := []error{r.err}
	for _, c := range r.closers {
		errs = append(errs, c())
	}
	r.closers = nil
	return errors.Join(errs...)
}

// log writes a line to the log.
func (r *report) log(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := time.Duration(0)
	if r.clock != nil {
		at = r.clock()
	}
	_, err := fmt.Fprintf(r.out, "%7.2fs  %s\n", at.Seconds(), fmt.Sprintf(format, args...))
	r.recordError(err)
}

// event writes an event to the schedule, and to the log unless it is about a single fault.
func (r *report) event(e faults.Event) {
	if e.Fault == nil {
		r.log("round %d: %s", e.Round, e.Text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recordError(r.schedule.Encode(e))
}

func (r *report) recordError(err error) {
	if r.err == nil && err != nil {
		r.err = fmt.Errorf("write the report: %w", err)
	}
}

// result writes the result as JSON and as text.
func (r *report) result(v Result) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the result: %w", err)
	}
	return errors.Join(
		os.WriteFile(filepath.Join(r.dir, resultFile), append(data, '\n'), 0o644),
		os.WriteFile(filepath.Join(r.dir, tableFile), []byte(v.String()), 0o644),
	)
}
