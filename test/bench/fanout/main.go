// Command fanout compares Catbird's delivery of live events with centrifuge, the library behind
// Centrifugo. It is a separate module, so that Catbird does not depend on centrifuge.
//
// It starts a copy of itself as the server, connects subscribers, and has the server publish 1 KiB
// messages. It prints the server's memory per idle connection and the deliveries per second.
// Neither side stores anything: Catbird runs its router and its hub without a database.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
)

var (
	side        = flag.String("side", "catbird", "catbird or centrifuge")
	connections = decimalFlag("connections", 1000, "number of subscribers")
	members     = decimalFlag("members", 2, "subscribers of each conversation")
	burst       = decimalFlag("burst", 1, "messages for each conversation before waiting for their delivery")
	duration    = flag.Duration("duration", time.Second, "how long to publish")
	isServer    = flag.Bool("serve", false, "run as the server and read commands from standard input")
)

// decimalFlag is like flag.Int, but does not read 010 as octal.
func decimalFlag(name string, value int, usage string) *int {
	flag.Func(name, fmt.Sprintf("%s (default %d)", usage, value), func(text string) (err error) {
		value, err = strconv.Atoi(text)
		return err
	})
	return &value
}

func main() {
	flag.Parse()
	run := measure
	if *isServer {
		run = serve
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "fanout:", err)
		os.Exit(1)
	}
}

// measure runs the benchmark and prints the result as JSON. It does not close its connections,
// because the process exits afterward.
func measure() error {
	server := exec.Command(os.Args[0], append(os.Args[1:], "-serve")...)
	server.Stderr = os.Stderr
	commands, inErr := server.StdinPipe()
	responses, outErr := server.StdoutPipe()
	if err := errors.Join(inErr, outErr, server.Start()); err != nil {
		return err
	}
	defer server.Wait()
	defer commands.Close()
	var address string
	var before, after float64
	if _, err := fmt.Fscan(responses, &address, &before); err != nil {
		return fmt.Errorf("start the server: %w", err)
	}
	var received atomic.Int64
	round, complete := int64(*connections**burst), make(chan struct{}, 1)
	for i := range *connections {
		ws, err := connect(address, i)
		if err != nil {
			return fmt.Errorf("connection %d: %w", i, err)
		}
		go receive(ws, func() {
			if received.Add(1)%round == 0 {
				complete <- struct{}{}
			}
		})
	}
	fmt.Fprintln(commands, "memory")
	if _, err := fmt.Fscan(responses, &after); err != nil {
		return fmt.Errorf("read the server's memory: %w", err)
	}
	start := time.Now()
	for time.Since(start) < *duration {
		fmt.Fprintln(commands, "publish")
		select {
		case <-complete:
		case <-time.After(30 * time.Second):
			return errors.New("messages were lost")
		}
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"bytes": (after - before) / float64(*connections), "perSecond": float64(received.Load()) / time.Since(start).Seconds(),
	})
}

// connect subscribes as user and returns once the subscription is active.
func connect(address string, user int) (*websocket.Conn, error) {
	dialer := websocket.Dialer{ReadBufferSize: 16 << 10}
	ws, _, err := dialer.Dial("ws://"+address+"/xrpc/blue.catbird.mls.subscribeEvents", http.Header{"Authorization": {fmt.Sprint("Bearer ", user)}})
	if err == nil && *side == "centrifuge" {
		err = ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"id":1,"connect":{"token":"%d"}}`, user))
	}
	if err == nil {
		_, _, err = ws.ReadMessage()
	}
	return ws, err
}

// receive calls delivered for each message. A centrifuge frame has one message per line.
func receive(ws *websocket.Conn, delivered func()) {
	var frame bytes.Buffer
	for _, r, err := ws.NextReader(); err == nil; _, r, err = ws.NextReader() {
		frame.Reset()
		_, _ = frame.ReadFrom(r) // NextReader returns the error again
		for line := range bytes.Lines(frame.Bytes()) {
			if len(line) > len(ciphertext) {
				delivered()
			}
		}
	}
}
