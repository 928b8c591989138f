package network

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// namespace is an unnamed network namespace. The kernel removes it when it is closed and no
// process runs in it.
type namespace struct{ f *os.File }

func newNamespace() (*namespace, error) {
	ns := &namespace{}
	err := runOnNewThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("create a network namespace: %w", err)
		}
		f, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			return fmt.Errorf("open a network namespace: %w", err)
		}
		ns.f = f
		return nil
	})
	if err != nil {
		return nil, err
	}
	return ns, nil
}

// do calls f in the namespace. Sockets that f opens and processes that it starts belong to the
// namespace, but goroutines that it starts do not.
func (ns *namespace) do(f func() error) error {
	return runOnNewThread(func() error {
		if err := unix.Setns(int(ns.f.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter a network namespace: %w", err)
		}
		return f()
	})
}

// path returns the path of the namespace for other programs, valid while this one runs.
func (ns *namespace) path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), ns.f.Fd()) }

func (ns *namespace) close() { _ = ns.f.Close() }

// runOnNewThread calls f on a new thread, which then ends, because other goroutines must not run in
// the namespace.
func runOnNewThread(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		done <- f()
	}()
	return <-done
}
