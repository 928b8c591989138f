package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Load is the result of a [Plan].
type Load struct {
	Requests  int
	Errors    int
	FirstErr  string
	Took      time.Duration
	Latencies []time.Duration // sorted
}

// PerSecond returns the throughput.
func (l Load) PerSecond() float64 { return float64(l.Requests) / max(l.Took.Seconds(), 1e-9) }

// Quantile returns the quantile q of the latency, 0 to 1.
func (l Load) Quantile(q float64) time.Duration {
	if len(l.Latencies) == 0 {
		return 0
	}
	return l.Latencies[min(int(q*float64(len(l.Latencies))), len(l.Latencies)-1)]
}

// Plan describes connections that each send one request after another. It is for requests that need less
// CPU time than catbirdctl load. Next writes the n-th request of a connection into buf. It is called
// concurrently for different connections.
type Plan struct {
	Address     string
	Connections int
	For         time.Duration
	Next        func(buf *bytes.Buffer, connection, n int)
}

// Run sends the requests. It uses little CPU time, because the server runs on the same machine.
func (p Plan) Run(ctx context.Context) (Load, error) {
	ctx, cancel := context.WithTimeout(ctx, p.For)
	defer cancel()
	parts := make([]Load, p.Connections)
	errs := make([]error, p.Connections)
	var wg sync.WaitGroup
	start := time.Now()
	for i := range p.Connections {
		wg.Go(func() { parts[i], errs[i] = p.connection(ctx, i) })
	}
	wg.Wait()
	all := Load{Took: time.Since(start)}
	for i, part := range parts {
		if errs[i] != nil {
			return Load{}, fmt.Errorf("connection %d: %w", i, errs[i])
		}
		all.Requests += part.Requests
		all.Errors += part.Errors
		if all.FirstErr == "" {
			all.FirstErr = part.FirstErr
		}
		all.Latencies = append(all.Latencies, part.Latencies...)
	}
	slices.Sort(all.Latencies)
	return all, nil
}

// side is a [side] that runs the plan for d.
func (p Plan) side(ctx context.Context, d time.Duration) (sample, error) {
	p.For = d
	l, err := p.Run(ctx)
	return sample{rate: l.PerSecond(), p99: float64(l.Quantile(.99)) / 1e6, errors: l.Errors, firstErr: l.FirstErr}, err
}

func (p Plan) connection(ctx context.Context, i int) (l Load, err error) {
	conn, err := net.Dial("tcp", p.Address)
	if err != nil {
		return l, err
	}
	defer conn.Close()
	in := bufio.NewReaderSize(conn, 64<<10)
	var buf bytes.Buffer
	for n := 0; ctx.Err() == nil; n++ {
		buf.Reset()
		p.Next(&buf, i, n)
		sent := time.Now()
		if _, err := conn.Write(buf.Bytes()); err != nil {
			return l, err
		}
		status, body, err := readResponse(in)
		if err != nil {
			return l, err
		}
		l.Latencies = append(l.Latencies, time.Since(sent))
		l.Requests++
		if status != http.StatusOK {
			l.Errors++
			if l.FirstErr == "" {
				l.FirstErr = fmt.Sprintf("%d %s", status, body)
			}
		}
	}
	return l, nil
}

// readResponse reads an HTTP/1.1 response with a Content-Length. body is only set for errors.
func readResponse(in *bufio.Reader) (status int, body string, err error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return 0, "", err
	}
	if len(line) < 12 {
		return 0, "", fmt.Errorf("bad status line %q", line)
	}
	if status, err = strconv.Atoi(string(line[9:12])); err != nil {
		return 0, "", err
	}
	length := 0
	for {
		line, err = in.ReadSlice('\n')
		if err != nil {
			return 0, "", err
		}
		if len(line) <= 2 {
			break
		}
		if v, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(v))); err != nil {
				return 0, "", err
			}
		}
	}
	if status == http.StatusOK {
		_, err = in.Discard(length)
		return status, "", err
	}
	b := make([]byte, length)
	_, err = io.ReadFull(in, b)
	return status, string(b), err
}

// writeGet writes a complete request.
func writeGet(buf *bytes.Buffer, path, token string) {
	fmt.Fprintf(buf, "GET %s HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer %s\r\n\r\n", path, token)
}
