package harness

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

// process runs a node as a child process. On Linux, the child is killed when this process exits.
type process struct{ cmd *exec.Cmd }

// maxLine is the maximum length of a log line in bytes. Longer lines are not parsed.
const maxLine = 64 << 10

func startProcess(n *Node, binary string, nc NodeConfig) (runner, error) {
	cmd := exec.Command(binary, "serve")
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "GORACE=" + os.Getenv("GORACE")}, nc.Env...)
	dieWithParent(cmd)
	log, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	onHost := nc.OnHost
	if onHost == nil {
		onHost = onThisHost
	}
	started := make(chan error, 1)
	go func() {
		// The kernel kills the process when the thread that started it ends, so this
		// thread waits until the process has exited.
		err := onHost(func() error {
			err := cmd.Start()
			started <- err
			if err == nil {
				<-n.done
			}
			return nil
		})
		if err != nil {
			started <- err
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	go readLog(n, cmd, log)
	return process{cmd}, nil
}

// onThisHost is the default of [NodeConfig.OnHost]. It calls f on a locked OS thread.
func onThisHost(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return f()
}

// readLog reads the log until the process exits.
func readLog(n *Node, cmd *exec.Cmd, log io.Reader) {
	if n.logFile != nil {
		log = io.TeeReader(log, n.logFile)
	}
	lines := bufio.NewReaderSize(log, maxLine)
	for complete := true; ; {
		text, err := lines.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			break // the process has exited
		}
		if err == nil && complete {
			n.log(bytes.TrimSpace(text))
		}
		complete = err == nil
	}
	_ = cmd.Wait() // the exit code is in the ProcessState
	n.end(cmd.ProcessState.ExitCode())
}

func (p process) signal(sig syscall.Signal) error { return p.cmd.Process.Signal(sig) }
