package transfer

import "time"

// Step is a part of a transfer.
type Step string

// The steps, in their order.
const (
	Reading   Step = "reading"
	Copying   Step = "copying"
	Verifying Step = "verifying"
)

// Progress is the state of a step.
type Progress struct {
	Step  Step
	Table string
	// Rows is the number of rows, of all tables, that the step has completed. For Copying, it
	// includes those of earlier attempts.
	Rows int64
	// Total is the number of rows in the source. It is 0 while Reading.
	Total int64
}

const (
	// reportRows is the number of rows between two reports.
	reportRows = 100
	// stallTimeout ends a transfer that makes no progress, such as on a broken network.
	stallTimeout = 10 * time.Minute
)

// tracker counts rows, reports them, and restarts the timer that detects a stall.
type tracker struct {
	Progress
	report   func(Progress)
	stall    *time.Timer
	reported int64
}

func (t *tracker) startStep(step Step, total int64) {
	t.Progress = Progress{Step: step, Total: total}
}

func (t *tracker) startTable(name string) {
	t.Table = name
	t.flush()
}

func (t *tracker) advance(rows int64) {
	if t.Rows += rows; t.Rows-t.reported >= reportRows {
		t.flush()
	}
}

func (t *tracker) flush() {
	t.reported = t.Rows
	t.stall.Reset(stallTimeout)
	if t.report != nil {
		t.report(t.Progress)
	}
}
