package main

import (
	"context"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"
)

// Control sequences of terminals.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l" // use the alternate screen and hide the cursor
	leaveScreen = "\x1b[?25h\x1b[?1049l"
	home        = "\x1b[H"
	endOfLine   = "\x1b[K"
	endOfScreen = "\x1b[J"
)

// The size of a terminal that does not report one.
const defaultWidth, defaultHeight = 80, 24

// screen is a terminal that shows snapshots until a key is pressed. close restores it.
type screen struct {
	out    io.Writer
	size   func() (width, height int)
	colors bool

	tty      *os.File      // keyboard input, or nil
	original *term.State   // restored by close
	keys     chan struct{} // closed when no more keys are read
}

// openScreen prepares the terminal. ok is false if the output is not a terminal.
func openScreen(s streams) (_ *screen, ok bool) {
	f, ok := s.out.(*os.File)
	if !ok || !isTerminal(f) {
		return nil, false
	}
	sc := &screen{out: f, colors: os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb", size: func() (width, height int) {
		_ = withFD(f, func(fd int) (err error) { width, height, err = term.GetSize(fd); return err })
		if width < 1 || height < 1 {
			return defaultWidth, defaultHeight
		}
		return width, height
	}}
	// Use a separate file descriptor, so that close can interrupt a pending read.
	if tty, err := os.OpenFile(s.tty, os.O_RDWR|syscall.O_NOCTTY, 0); err == nil {
		sc.tty = tty
		if withFD(tty, func(fd int) (err error) { sc.original, err = term.MakeRaw(fd); return err }) != nil {
			sc.original = nil
		}
	}
	_, _ = io.WriteString(sc.out, enterScreen) // draw returns the error
	return sc, true
}

func isTerminal(f *os.File) (is bool) {
	_ = withFD(f, func(fd int) error { is = term.IsTerminal(fd); return nil })
	return is
}

// withFD calls do with the file descriptor of f. Unlike File.Fd, it does not make the
// file blocking.
func withFD(f *os.File, do func(fd int) error) error {
	c, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var inner error
	if err := c.Control(func(fd uintptr) { inner = do(int(fd)) }); err != nil {
		return err
	}
	return inner
}

// untilQuit returns a copy of ctx that is canceled when the user presses q, Ctrl-C or Ctrl-D.
func (s *screen) untilQuit(ctx context.Context) context.Context {
	if s.tty == nil {
		return ctx
	}
	ctx, quit := context.WithCancel(ctx)
	s.keys = make(chan struct{})
	go func() {
		defer close(s.keys)
		defer quit()
		var b [64]byte
		for {
			n, err := s.tty.Read(b[:])
			if err != nil || strings.ContainsAny(string(b[:n]), "qQ\x03\x04") {
				return
			}
		}
	}()
	return ctx
}

// draw replaces the contents of the screen with the lines that frame returns.
func (s *screen) draw(frame func(width, height int, colors bool) []string) error {
	var b strings.Builder
	b.WriteString(home)
	width, height := s.size()
	for i, line := range frame(width, height, s.colors) {
		if i > 0 {
			b.WriteString("\r\n")
		}
		b.WriteString(line + endOfLine)
	}
	b.WriteString(endOfScreen)
	_, err := io.WriteString(s.out, b.String())
	return err
}

// close restores the terminal.
func (s *screen) close() {
	_, _ = io.WriteString(s.out, leaveScreen) // fails only if the terminal is gone
	if s.tty == nil {
		return
	}
	if s.original != nil {
		_ = withFD(s.tty, func(fd int) error { return term.Restore(fd, s.original) })
	}
	// If the read cannot be interrupted, it ends with the process.
	if s.tty.SetReadDeadline(time.Now()) == nil && s.keys != nil {
		<-s.keys
	}
	_ = s.tty.Close()
}
