// Package crashes counts how often a node has started again without having been stopped, whatever restarts it.
//
// A node that becomes ready adds the time to a file in its data directory, and deletes the file when it is stopped.
// Every line but the first therefore follows a crash. Without a writable data directory, nothing is counted.
package crashes

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const (
	fileName  = "catbird.starts"
	maxStarts = 100
)

func readStarts(dataDir string) []string {
	text, _ := os.ReadFile(filepath.Join(dataDir, fileName))
	return strings.Fields(string(text))
}

// Record records a start of the node as soon as ready is closed. The caller must call stopped once the node has ended.
// onRequest is true if the node was asked to stop.
func Record(dataDir string, ready <-chan struct{}) (stopped func(onRequest bool)) {
	path, ended := filepath.Join(dataDir, fileName), make(chan struct{})
	var recording sync.WaitGroup
	recording.Go(func() {
		select {
		case <-ready:
			starts := append(readStarts(dataDir), time.Now().Format(time.RFC3339))
			_ = os.WriteFile(path, []byte(strings.Join(starts[max(len(starts)-maxStarts, 0):], "\n")+"\n"), 0o600)
		case <-ended:
		}
	})
	return func(onRequest bool) {
		close(ended)
		if recording.Wait(); onRequest {
			_ = os.Remove(path)
		}
	}
}

// Recorded reports whether a start is recorded, without which Since cannot count.
func Recorded(dataDir string) bool { return len(readStarts(dataDir)) > 0 }

// Since returns the number of starts after a crash since a time.
func Since(dataDir string, since time.Time) (n int) {
	for i, line := range readStarts(dataDir) {
		if at, err := time.Parse(time.RFC3339, line); i > 0 && err == nil && at.After(since) {
			n++
		}
	}
	return n
}
