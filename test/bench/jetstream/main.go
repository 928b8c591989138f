// Command jetstream measures ordered, durable, conditional appends in NATS JetStream, to compare them with
// sendMessage. "serve" runs a server, and "load" publishes messages to it. Each prints one line of JSON.
// "chat" also has a durable consumer for each member, and runs the rounds that it reads from its input.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "jetstream:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 0 {
		return errors.New("usage: jetstream serve|load|chat [flags]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	flags := flag.NewFlagSet("jetstream "+args[0], flag.ExitOnError)
	switch args[0] {
	case "serve":
		dir := flags.String("dir", "", "directory for the streams")
		_ = flags.Parse(args[1:]) // ExitOnError
		return serve(ctx, *dir)
	case "load":
		var l load
		flags.StringVar(&l.url, "url", "", "URL of the server")
		flags.IntVar(&l.subjects, "subjects", 1000, "subjects to publish to")
		flags.IntVar(&l.clients, "clients", 64, "number of concurrent publishers")
		flags.IntVar(&l.size, "size", 1024, "message size in bytes")
		flags.Float64Var(&l.rate, "rate", 0, "messages a second, evenly spaced; 0: as fast as possible")
		flags.DurationVar(&l.duration, "duration", 5*time.Second, "how long to publish")
		_ = flags.Parse(args[1:])
		return l.run(ctx)
	case "chat":
		url := flags.String("url", "", "URL of the server")
		positions := flags.String("positions", "file", "where the consumers keep their positions: file or memory")
		conversations := flags.Int("conversations", 1000, "number of streams")
		_ = flags.Parse(args[1:])
		if *positions != "file" && *positions != "memory" {
			return fmt.Errorf("-positions: %q is neither file nor memory", *positions)
		}
		return chat(ctx, *url, *conversations, *positions == "memory")
	default:
		return fmt.Errorf("unknown command %q", args[0])
	}
}

// serve runs a server on a free port until ctx is done. As with PostgreSQL's defaults, a message is
// on disk before it is acknowledged (sync_interval: always).
func serve(ctx context.Context, dir string) error {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: dir, SyncAlways: true, NoLog: true, NoSigs: true,
	})
	if err != nil {
		return err
	}
	s.Start()
	defer s.WaitForShutdown()
	defer s.Shutdown()
	if !s.ReadyForConnections(10 * time.Second) {
		return errors.New("the server is not ready after 10 s")
	}
	if err := json.NewEncoder(os.Stdout).Encode(map[string]string{"url": s.ClientURL()}); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

type load struct {
	url                     string
	subjects, clients, size int
	duration                time.Duration
	rate                    float64
}

// subject receives the messages of one conversation.
type subject struct {
	mu   sync.Mutex
	name string
	last uint64 // sequence of its last message
}

// result is printed as JSON.
type result struct {
	PerSecond float64 `json:"perSecond"`
	P95       float64 `json:"p95"` // milliseconds
	P99       float64 `json:"p99"` // milliseconds
	OK        int     `json:"ok"`
	Failed    int     `json:"failed"`
	Error     string  `json:"error,omitempty"` // the first one
}

func (l load) run(ctx context.Context) error {
	conn, err := nats.Connect(l.url)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "convos", Subjects: []string{"convos.*"}, Storage: jetstream.FileStorage})
	if err != nil {
		return err
	}
	subjects := make([]subject, l.subjects)
	for i := range subjects {
		subjects[i].name = fmt.Sprintf("convos.%d", i)
	}
	var (
		mu        sync.Mutex
		out       result
		latencies []time.Duration
		wg        sync.WaitGroup
	)
	start := time.Now()
	for client := range l.clients {
		wg.Go(func() {
			var mine []time.Duration
			var failed int
			var first error
			body := make([]byte, l.size)
			for n := client; l.awaitTurn(start, n) && ctx.Err() == nil; n += l.clients {
				took, err := subjects[rand.IntN(len(subjects))].publish(ctx, js, body)
				if err == nil {
					mine = append(mine, took)
					continue
				}
				if failed++; first == nil {
					first = err
				}
			}
			mu.Lock()
			defer mu.Unlock()
			latencies = append(latencies, mine...)
			if out.Failed += failed; first != nil && out.Error == "" {
				out.Error = first.Error()
			}
		})
	}
	wg.Wait()
	out.OK = len(latencies)
	out.PerSecond = float64(out.OK) / time.Since(start).Seconds()
	if slices.Sort(latencies); out.OK > 0 {
		out.P95 = float64(latencies[out.OK*95/100]) / float64(time.Millisecond)
		out.P99 = float64(latencies[out.OK*99/100]) / float64(time.Millisecond)
	}
	return json.NewEncoder(os.Stdout).Encode(out)
}

// awaitTurn waits until message n is due, and reports whether the load still lasts.
func (l load) awaitTurn(start time.Time, n int) bool {
	if l.rate > 0 {
		<-time.After(min(l.duration, time.Duration(float64(n)/l.rate*float64(time.Second))) - time.Since(start))
	}
	return time.Since(start) < l.duration
}

// publish appends a message if the subject has not changed. The returned latency does not include waiting
// for other clients of the subject.
func (s *subject) publish(ctx context.Context, js jetstream.JetStream, body []byte) (time.Duration, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	start := time.Now()
	ack, err := js.Publish(ctx, s.name, body, jetstream.WithExpectLastSequencePerSubject(s.last))
	if err != nil {
		return 0, err
	}
	s.last = ack.Sequence
	return time.Since(start), nil
}
