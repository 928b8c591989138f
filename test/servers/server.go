package servers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Server is a PostgreSQL, PgBouncer or Redis server. Its methods are safe for concurrent use.
type Server struct {
	name       string
	url        string
	dir        string
	program    []string
	stopSignal string // for a graceful shutdown
	killSignal syscall.Signal
	account    *account
	ready      func(ctx context.Context, url string) error

	mu    sync.Mutex
	shell *exec.Cmd // runs the watchdog; nil while stopped
	stdin *os.File  // the shell stops the server when this closes
}

// startTimeout limits how long a server takes to start.
const startTimeout = 60 * time.Second

// watchdog is a shell script that runs a server until standard input closes. Then it removes the
// directory, unless it has read "keep".
const watchdog = `
"$@" </dev/null >>"$DIR/log" 2>&1 &
pid=$!
echo $pid >"$DIR/pid"
read -r word
for p in $pid $(ps -A -o pid=,ppid= | awk -v p=$pid '$2 == p { print $1 }'); do
	kill -s CONT $p 2>/dev/null # it may be frozen
done
kill -s "$STOP_BY" $pid 2>/dev/null
wait $pid
[ "$word" = keep ] || rm -rf "$DIR"
`

// account is the user that runs PostgreSQL and PgBouncer, which refuse to run as root.
type account struct{ uid, gid uint32 }

// unprivilegedAccount returns an account without privileges, or nil if this process does not run as
// root.
func unprivilegedAccount() (*account, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, err1 := strconv.ParseUint(u.Uid, 10, 32)
		gid, err2 := strconv.ParseUint(u.Gid, 10, 32)
		if err1 == nil && err2 == nil && uid != 0 {
			return &account{uint32(uid), uint32(gid)}, nil
		}
	}
	return nil, errors.New("running as root, and there is no user postgres or nobody to start PostgreSQL as")
}

func (a *account) apply(c *exec.Cmd) {
	// In its own session, the server does not receive Ctrl-C from the terminal, and has its own share of the CPU.
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if a != nil {
		c.SysProcAttr.Credential = &syscall.Credential{Uid: a.uid, Gid: a.gid}
		c.Env = append(os.Environ(), "HOME=/")
	}
}

// createWorkDir creates a directory that the account can write to.
func createWorkDir(name string, a *account) (string, error) {
	dir, err := os.MkdirTemp("", "catbird-"+name+"-")
	if err != nil {
		return "", fmt.Errorf("create a directory for %s: %w", name, err)
	}
	if a != nil {
		if err := os.Chown(dir, int(a.uid), int(a.gid)); err != nil {
			return "", fmt.Errorf("change the owner of the directory of %s: %w", name, err)
		}
	}
	return dir, nil
}

// givenPorts has the ports that FreeAddress has tried. Their servers may not listen yet, or be restarting.
var givenPorts sync.Map

// FreeAddress returns an unused address of the loopback interface. The operating system never
// gives its port to another listener or connection, because the port is below the range from
// which it chooses (Linux: 32768, others: 49152). A process gets no port twice.
func FreeAddress() (host, port string, err error) {
	const first, last, attempts = 20_000, 32_000, 100
	for range attempts {
		candidate := first + rand.IntN(last-first)
		if _, taken := givenPorts.LoadOrStore(candidate, true); taken {
			err = errors.New("this process has used the port before")
			continue
		}
		var l net.Listener
		if l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", candidate)); err == nil {
			defer l.Close()
			return net.SplitHostPort(l.Addr().String())
		}
	}
	return "", "", fmt.Errorf("find a free port: %w", err)
}

// URL returns the URL of the server.
func (s *Server) URL() string { return s.url }

// Start starts the server again after Stop or Kill, and waits until it responds. It does nothing if the
// server is running.
func (s *Server) Start() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shell != nil {
		return nil
	}
	stdin, input, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	defer stdin.Close()
	_ = os.Remove(filepath.Join(s.dir, "pid"))
	c := exec.Command("/bin/sh", append([]string{"-c", watchdog, "watchdog"}, s.program...)...)
	s.account.apply(c)
	c.Dir = s.dir
	if c.Env == nil {
		c.Env = os.Environ()
	}
	c.Env = append(c.Env, "DIR="+s.dir, "STOP_BY="+s.stopSignal, "LC_ALL=C")
	c.Stdin = stdin
	if err := c.Start(); err != nil {
		input.Close()
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	s.shell, s.stdin = c, input
	if err := s.awaitReady(); err != nil {
		log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
		s.stopShell("")
		return fmt.Errorf("%s does not respond: %w\n%s", s.name, err, tail(string(log), 2000))
	}
	return nil
}

func tail(s string, n int) string {
	if len(s) > n {
		s = s[len(s)-n:]
	}
	return s
}

// awaitReady waits until the server responds.
func (s *Server) awaitReady() error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for {
		err := s.ready(ctx, s.url)
		if err == nil {
			return nil
		}
		if pid, perr := s.pid(); perr == nil && !isAlive(pid) {
			return errors.New("it exited immediately")
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Stop shuts the server down gracefully. Start continues with its data.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopShell("keep")
}

// Kill crashes the server. Start continues with the data as the crash left it.
func (s *Server) Kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if pid, err := s.pid(); err == nil && s.shell != nil {
		_ = syscall.Kill(pid, s.killSignal)
	}
	s.stopShell("keep")
}

// Restart stops the server and starts it again.
func (s *Server) Restart() error {
	s.Stop()
	return s.Start()
}

// Close stops the server and removes its data.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopShell("")
	_ = os.RemoveAll(s.dir)
}

// stopShell makes the shell stop the server, and waits for both.
func (s *Server) stopShell(word string) {
	if s.shell == nil {
		return
	}
	if word != "" {
		fmt.Fprintln(s.stdin, word)
	}
	s.stdin.Close()
	_ = s.shell.Wait()
	s.shell, s.stdin = nil, nil
}

// Freeze suspends all processes of the server (SIGSTOP). Connections stay open without a response.
func (s *Server) Freeze() error { return s.signal(syscall.SIGSTOP) }

// Thaw resumes a frozen server.
func (s *Server) Thaw() error { return s.signal(syscall.SIGCONT) }

func (s *Server) signal(sig syscall.Signal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	pid, err := s.pid()
	if err != nil {
		return err
	}
	// Signal the parent first, so that it does not start more children.
	if err := syscall.Kill(pid, sig); err != nil {
		return fmt.Errorf("signal %s: %w", s.name, err)
	}
	for _, child := range childPIDs(pid) {
		_ = syscall.Kill(child, sig) // it may have exited
	}
	return nil
}

func (s *Server) pid() (int, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, "pid"))
	if err != nil {
		return 0, fmt.Errorf("%s is not running: %w", s.name, err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || pid <= 1 {
		return 0, fmt.Errorf("%s is not running", s.name)
	}
	return pid, nil
}

func isAlive(pid int) bool { return syscall.Kill(pid, 0) == nil }

// childPIDs returns the child processes of pid.
func childPIDs(pid int) []int {
	out, err := exec.Command("ps", "-A", "-o", "pid=,ppid=").Output()
	if err != nil {
		return childPIDsFromProc(pid)
	}
	var found []int
	for line := range strings.Lines(string(out)) {
		var child, parent int
		if _, err := fmt.Sscan(line, &child, &parent); err == nil && parent == pid {
			found = append(found, child)
		}
	}
	return found
}

// childPIDsFromProc is used if ps is not installed.
func childPIDsFromProc(pid int) []int {
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	var found []int
	for _, path := range stats {
		b, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		// "pid (name) state ppid ...", where name can contain any character
		_, rest, _ := strings.Cut(string(b[strings.LastIndexByte(string(b), ')')+1:]), " ")
		fields := strings.Fields(rest)
		if len(fields) < 2 || fields[1] != strconv.Itoa(pid) {
			continue
		}
		if child, err := strconv.Atoi(filepath.Base(filepath.Dir(path))); err == nil {
			found = append(found, child)
		}
	}
	return found
}
