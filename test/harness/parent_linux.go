package harness

import (
	"os/exec"
	"syscall"
)

// dieWithParent makes the kernel kill the process when the thread that started it ends. The
// process gets its own session, so that Ctrl-C in the terminal does not reach it. Linux also shares the CPU
// by session: all nodes and their clients would together get as much as one connection of PostgreSQL.
func dieWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setsid: true}
}
