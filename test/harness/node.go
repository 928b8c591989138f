package harness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"catbird/server"
)

// Node is a running node of a [Cluster]. A restart creates a new Node. Its methods
// are safe for concurrent use.
type Node struct {
	Name string
	URL  string // of the client API
	// Server is nil if the node is a separate process.
	Server *server.Server

	run      runner
	secret   string         // CLUSTER_SECRET
	logFile  io.WriteCloser // nil if the log is not kept
	ready    chan struct{}
	done     chan struct{} // closed when the node has exited
	exitCode int           // valid once done is closed

	mu                        sync.Mutex
	clients, internal, gossip string
	public                    string
	handoff                   Handoff
	last                      []string // the newest lines of the log, oldest first
	messages                  []string // the distinct messages of the log, up to keptMessages
	stopped                   bool     // frozen by SIGSTOP
}

// runner runs a node as a process, or in this process. It calls [Node.log] for each line
// of the log, and [Node.end] once.
type runner interface {
	signal(sig syscall.Signal) error
}

// Handoff is what a node logged about moving its conversations to other nodes after
// SIGTERM.
type Handoff struct {
	Moved       int
	Began, Last time.Time
}

// Took returns how long it took to move all conversations.
func (h Handoff) Took() time.Duration { return h.Last.Sub(h.Began) }

// ClientAddr returns the address of the client API, host:port.
func (n *Node) ClientAddr() string { return n.get(&n.clients) }

// InternalAddr returns the address of the admin API, host:port.
func (n *Node) InternalAddr() string { return n.get(&n.internal) }

// PublicAddr returns the address of the public port, or "" without SERVICE_DOMAIN.
func (n *Node) PublicAddr() string { return n.get(&n.public) }

// GossipAddr returns the gossip address, host:port, or "" if the node is not in a cluster.
func (n *Node) GossipAddr() string { return n.get(&n.gossip) }

func (n *Node) get(s *string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *s
}

// Handoff returns the progress of the node's hand-off so far.
func (n *Node) Handoff() Handoff {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.handoff
}

// Signal sends a signal to the node. Nodes in this process support SIGTERM and
// SIGKILL.
func (n *Node) Signal(sig syscall.Signal) error {
	if err := n.run.signal(sig); err != nil {
		return fmt.Errorf("sending %v to node %s: %w", sig, n.Name, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = sig == syscall.SIGSTOP || n.stopped && sig != syscall.SIGCONT
	return nil
}

func (n *Node) frozen() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stopped
}

func (n *Node) kill() {
	_ = n.run.signal(syscall.SIGKILL) // the node may have exited
	<-n.done
}

// end is called when the node has exited, after its last log line.
func (n *Node) end(exitCode int) {
	if n.logFile != nil {
		n.logFile.Close()
	}
	n.exitCode = exitCode
	close(n.done)
}

const (
	keptLines    = 5
	keptMessages = 500
)

// requestLine identifies the log lines of requests. They are skipped, because there may be
// thousands per second.
var requestLine = []byte(`"msg":"request"`)

// log processes a line of the node's log.
func (n *Node) log(text []byte) {
	if bytes.Contains(text, requestLine) {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = append(n.last, string(text))
	if len(n.last) > keptLines {
		n.last = slices.Delete(n.last, 0, 1)
	}
	var line struct {
		Message  string    `json:"msg"`
		Clients  string    `json:"clients"`
		Internal string    `json:"internal"`
		Address  string    `json:"address"`
		Time     time.Time `json:"time"`
		Moved    int       `json:"moved"`
	}
	if json.Unmarshal(text, &line) != nil {
		return
	}
	if len(n.messages) < keptMessages && !slices.Contains(n.messages, line.Message) {
		n.messages = append(n.messages, line.Message)
	}
	switch line.Message {
	case "node started":
		n.URL, n.clients, n.internal = "http://"+line.Clients, line.Clients, line.Internal
	case "serving the domain":
		n.public = line.Address
	case "gossip started":
		n.gossip = line.Address
	case "draining":
		n.handoff = Handoff{Began: line.Time, Last: line.Time}
	case "handed conversations over":
		n.handoff.Moved += line.Moved
		n.handoff.Last = line.Time
	case "node ready":
		select {
		case <-n.ready:
		default:
			close(n.ready)
		}
	}
}

// Logged reports whether the node has logged a message that contains text.
func (n *Node) Logged(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.messages, func(message string) bool { return strings.Contains(message, text) })
}

// LastLines returns the newest lines of the node's log.
func (n *Node) LastLines() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.last, "\n")
}
