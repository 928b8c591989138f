//go:build !linux

package harness

import (
	"os/exec"
	"syscall"
)

// dieWithParent only gives the process its own process group. Only Linux has a parent-death signal,
// so nodes keep running if this process is killed.
func dieWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
