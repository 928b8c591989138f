// Command mlscheck lets the TypeScript tests pass their commits to package mls.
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
	"time"

	"catbird/mls"
)

type request struct {
	GroupInfo []byte `json:"groupInfo"`
	Commit    []byte `json:"commit"`
}

type response struct {
	Error string `json:"error,omitempty"`
	Epoch uint64 `json:"epoch"`
}

func main() {
	var err error
	if len(os.Args) > 1 && os.Args[1] == "differential" {
		err = serve(os.Stdin, os.Stdout, new(server).read)
	} else {
		var group *mls.Group
		err = serve(os.Stdin, os.Stdout, func(r request) response {
			next, err := validate(group, r)
			if err != nil {
				return response{Error: err.Error()}
			}
			group = next
			return response{Epoch: group.Epoch()}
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

func validate(group *mls.Group, r request) (*mls.Group, error) {
	info, err := mls.ParseGroupInfo(r.GroupInfo)
	if err != nil {
		return nil, err
	}
	if _, err := info.ExternalPub(); err != nil {
		return nil, err
	}
	switch {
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
