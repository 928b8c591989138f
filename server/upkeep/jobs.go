// Package upkeep does in a container what the timers in deploy/systemd do on a machine: it runs the same commands at
// the same times, and keeps their results for catbirdctl status.
//
// The jobs and the node are separate processes, so a node that crashes or hangs cannot hold up its own alert.
package upkeep

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// Job is the counterpart of the unit catbird-NAME.
type Job struct {
	Name    string
	Command []string
	// Hour is when a daily job runs, in UTC.
	Hour    int
	Timeout time.Duration
}

// The jobs.
var (
	Backup = Job{"backup", []string{"catbird-server", "backup", "--auto"}, 2, 12 * time.Hour}
	Check  = Job{"check", []string{"catbirdctl", "check", "--since", "48h", "--database="}, 3, 15 * time.Minute}
	Status = Job{"status", []string{"catbirdctl", "status", "--notify"}, 8, 30 * time.Minute}
	Watch  = Job{"watch", []string{"catbirdctl", "status", "--notify", "--urgent", "--timeout=20s"}, 0, 4 * time.Minute}
)

// stopPatience is how long a job may take to end after SIGTERM.
const stopPatience = 10 * time.Second

// InContainer reports whether this process runs in Catbird's image.
func InContainer() bool { return os.Getenv("CATBIRD_CONTAINER") != "" }

// StateDir returns the directory of the jobs' results, and of the alerts that were sent.
func StateDir(dataDir string) string { return filepath.Join(dataDir, "upkeep") }

// Result is the outcome of a job. It is zero if the job has never ended.
type Result struct {
	Started time.Time `json:"started"`
	Failed  bool      `json:"failed"`
}

func (j Job) resultFile(dataDir string) string {
	return filepath.Join(StateDir(dataDir), j.Name+".json")
}

// Last returns the result of the job's last run.
func (j Job) Last(dataDir string) (r Result) {
	stored, _ := os.ReadFile(j.resultFile(dataDir))
	_ = json.Unmarshal(stored, &r) // without a result, the job runs again
	return r
}

// Run runs the job, and stores its result unless ctx ends first.
func (j Job) Run(ctx context.Context, dataDir string, stdout, stderr io.Writer) error {
	limited, cancel := context.WithTimeout(ctx, j.Timeout)
	defer cancel()
	cmd, started := Command(limited, stdout, stderr, j.Command...), time.Now()
	cmd.WaitDelay = stopPatience
	failure := cmd.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	stored, err := json.Marshal(Result{started, failure != nil})
	return errors.Join(failure, err, os.MkdirAll(StateDir(dataDir), 0o700), os.WriteFile(j.resultFile(dataDir), stored, 0o600))
}

// Command returns a command that receives SIGTERM when ctx ends, and no signal from the terminal.
func Command(ctx context.Context, stdout, stderr io.Writer, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = stdout, stderr, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd
}
