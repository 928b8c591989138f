// Command mlscheck lets the TypeScript tests and benchmarks pass their commits to package mls.
//
// It reads one JSON request per line from standard input, and writes one JSON response per line. A
// request without a commit sets the group. A request with a commit advances the group, if the commit
// is valid and its GroupInfo describes exactly the resulting epoch. Bytes are base64.
//
// With the argument "differential", it responds to an [input] with what the server reads in it.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"catbird/mls"
)

type request struct {
	GroupInfo []byte `json:"groupInfo"`
	Commit    []byte `json:"commit"`
	// Stored loads the GroupInfo as a server loads its own copy, without verifying the tree.
	Stored bool `json:"stored"`
	// Repeat is the number of times to validate the commit, for a measurement. The default is 1.
	Repeat int `json:"repeat"`
}

type response struct {
	Error string  `json:"error,omitempty"`
	Epoch uint64  `json:"epoch"`
	CPUMs float64 `json:"cpuMs"` // of one validation, including garbage collection
}

func main() {
	var err error
	if len(os.Args) > 1 && os.Args[1] == "differential" {
		err = serve(os.Stdin, os.Stdout, new(server).read)
	} else {
		var group *mls.Group
		err = serve(os.Stdin, os.Stdout, func(r request) (result response) {
			group, result = measure(group, r)
			return result
		})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mlscheck:", err)
		os.Exit(1)
	}
}

func serve[Request, Response any](in io.Reader, out io.Writer, handle func(Request) Response) error {
	requests, responses := json.NewDecoder(in), json.NewEncoder(out)
	for requests.More() {
		var r Request
		if err := requests.Decode(&r); err != nil {
			return fmt.Errorf("read a request: %w", err)
		}
		if err := responses.Encode(handle(r)); err != nil {
			return fmt.Errorf("write a response: %w", err)
		}
	}
	return nil
}

// measure returns the next group, or the same one if the request is refused.
func measure(group *mls.Group, r request) (*mls.Group, response) {
	var next *mls.Group
	count, start := max(r.Repeat, 1), cpuTime()
	for range count {
		var err error
		if next, err = validate(group, r); err != nil {
			return group, response{Error: err.Error()}
		}
	}
	return next, response{Epoch: next.Epoch(), CPUMs: (cpuTime() - start).Seconds() * 1000 / float64(count)}
}

func validate(group *mls.Group, r request) (*mls.Group, error) {
	info, err := mls.ParseGroupInfo(r.GroupInfo)
	if err != nil {
		return nil, err
	}
	if _, err := info.ExternalPub(); err != nil {
		return nil, err
	}
	switch {
	case r.Commit == nil && r.Stored:
		return mls.RestoreGroup(info, nil)
	case r.Commit == nil:
		return mls.NewGroup(info, nil)
	case group == nil:
		return nil, errors.New("the first request must be a GroupInfo without a commit")
	}
	next, _, err := group.ApplyCommit(r.Commit, nil, time.Now())
	if err != nil {
		return nil, err
	}
	return next, next.VerifyGroupInfo(info)
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err) // only for invalid arguments
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
