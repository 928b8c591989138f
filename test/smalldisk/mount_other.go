//go:build !linux

package smalldisk

import (
	"errors"
	"syscall"
	"testing"
)

func newNamespace() *syscall.SysProcAttr { return nil }

func mount(*testing.T, string, int64) error { return errors.ErrUnsupported }
