package main

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload"
	"catbird/test/faults"
	"catbird/test/harness"
	"catbird/test/linearizability"
)

// endpoint chooses where a request is sent: the host, and the transport that can reach it. The host
// is "" if no node is running.
type endpoint func() (host string, transport http.RoundTripper)

// anyNode sends each request to a random node that is running.
func anyNode(c *faults.Cluster) endpoint {
	return func() (string, http.RoundTripper) {
		names := c.Names()
		if len(names) == 0 {
			return "", nil
		}
		return names[rand.N(len(names))], c.Transport()
	}
}

// oneNode sends all requests to one node.
func oneNode(c *faults.Cluster, name string) endpoint {
	return func() (string, http.RoundTripper) { return name, c.Transport() }
}

const balancerName = "balancer"

// balancer sends all requests to the load balancer.
func balancer(c *faults.Cluster) endpoint {
	return func() (string, http.RoundTripper) { return balancerName, c.Balancer }
}

// recorder is the transport of the simulated clients. It records every attempt of a request in the
// history. Clients send their DID as the service token, and recorder replaces it with a signed
// token.
type recorder struct {
	history   *linearizability.Recorder
	endpoints []endpoint // client n uses endpoint n, modulo their number
	callers   sync.Map   // DIDs by access token
}

// didAsToken is the token source of clients that use a recorder.
func didAsToken(did, _ string) (string, error) { return did, nil }

var signToken = catbird.HS256([]byte(harness.Secret), "")

// RoundTrip implements [http.RoundTripper].
func (r *recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	number := workload.ClientNumber(req.Context())
	host, transport := r.endpoints[number%len(r.endpoints)]()
	if host == "" {
		return nil, &net.OpError{Op: "dial", Err: errors.New("no node is running")}
	}
	var body []byte
	if req.Body != nil {
		defer req.Body.Close()
		var err error
		if body, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
	}
	endpoint := strings.TrimPrefix(req.URL.Path, "/xrpc/"+catbird.Prefix)
	token := strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer ")
	caller := token
	if did, ok := r.callers.Load(token); ok {
		caller = did.(string)
	} else {
		var err error
		if token, err = signToken(caller, catbird.Prefix+endpoint); err != nil {
			return nil, err
		}
	}
	out := req.Clone(req.Context())
	out.URL.Host, out.Host, out.Body = host, host, io.NopCloser(bytes.NewReader(body))
	out.Header.Set("Authorization", "Bearer "+token)

	op := parseOperation(endpoint, req.URL.Query(), body)
	op.Client, op.Node, op.Caller = number, host, caller
	var pending *linearizability.Pending
	if op.Kind != "" {
		pending = r.history.Invoke(op)
	}
	resp, response, err := exchange(transport, out)
	switch {
	case pending == nil && err == nil && endpoint == "createConvo":
		r.recordConvo(response)
	case pending == nil && err == nil && endpoint == "createSession":
		r.recordSession(caller, response)
	case pending == nil:
	case err != nil:
		pending.Return(transportErrorOutput(err))
	default:
		pending.Return(parseOutput(op.Kind, resp.StatusCode, response))
	}
	return resp, err
}

// exchange sends a request and reads the whole response.
func exchange(transport http.RoundTripper, req *http.Request) (*http.Response, []byte, error) {
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(response))
	return resp, response, nil
}

// recordConvo records a conversation that was created.
func (r *recorder) recordConvo(response []byte) {
	var convo catbird.Convo
	if json.Unmarshal(response, &convo) != nil || convo.ID == "" {
		return // the client reports the error
	}
	startState := linearizability.Convo{ID: convo.ID, Creator: convo.Creator}
	for _, m := range convo.Members {
		startState.Members = append(startState.Members, m.DID)
	}
	r.history.Start(startState)
}

// recordSession maps a new access token to its account.
func (r *recorder) recordSession(caller string, response []byte) {
	var session struct {
		AccessToken string `json:"accessToken"`
	}
	if json.Unmarshal(response, &session) == nil && session.AccessToken != "" {
		r.callers.Store(session.AccessToken, caller)
	}
}

// parseOperation returns the operation of a request. Its kind is "" if the history does not
// contain requests to this endpoint.
func parseOperation(endpoint string, query url.Values, body []byte) (op linearizability.Op) {
	switch kind := linearizability.Kind(endpoint); kind {
	case linearizability.GetEpoch, linearizability.GetMessages:
		op.Kind, op.Convo = kind, query.Get("convoId")
		op.Input.Limit, _ = strconv.Atoi(query.Get("limit"))
		if since, err := strconv.ParseInt(query.Get("sinceSeq"), 10, 64); err == nil {
			op.Input.Since = &since
		}
		return op
	case linearizability.SendMessage, linearizability.Commit, linearizability.AddMembers, linearizability.LeaveConvo, linearizability.ReplaceConvo:
		op.Kind = kind
	default:
		return op
	}
	var in struct { // the fields of all requests
		ConvoID        string        `json:"convoId"`
		Ciphertext     catbird.Bytes `json:"ciphertext"`
		Commit         []byte        `json:"commit"`
		Epoch          *int64        `json:"epoch"`
		ExpectedEpoch  *int64        `json:"expectedEpoch"`
		DIDs           []string      `json:"didList"`
		NewConvoID     string        `json:"newConvoId"`
		TargetDID      string        `json:"targetDid"`
		IdempotencyKey string        `json:"idempotencyKey"`
	}
	_ = json.Unmarshal(body, &in) // the client has encoded it
	op.Convo = in.ConvoID
	op.Input = linearizability.Input{Epoch: in.ExpectedEpoch, DIDs: in.DIDs, Payload: hex.EncodeToString(in.Commit) + in.NewConvoID, Key: in.IdempotencyKey}
	if op.Kind == linearizability.SendMessage {
		op.Input.Epoch, op.Input.Payload = in.Epoch, hex.EncodeToString(in.Ciphertext)
	}
	if in.TargetDID != "" {
		op.Input.DIDs = []string{in.TargetDID}
	}
	return op
}

// unreachable is the code of requests that reached no node.
const unreachable conversation.Code = "unreachable"

// transportErrorOutput returns the output of a request without a response.
func transportErrorOutput(err error) linearizability.Output {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return linearizability.Output{Outcome: linearizability.Failed, Code: unreachable}
	}
	return linearizability.Lost()
}

// parseOutput returns the output of a response.
func parseOutput(kind linearizability.Kind, status int, response []byte) linearizability.Output {
	var in struct { // the fields of all responses
		Error        conversation.Code `json:"error"`
		CurrentEpoch int64             `json:"currentEpoch"`
		NewEpoch     int64             `json:"newEpoch"`
		Epoch        int64             `json:"epoch"`
		Seq          int64             `json:"seq"`
		LastSeq      int64             `json:"lastSeq"`
		MessageID    string            `json:"messageId"`
		Messages     []catbird.Message `json:"messages"`
	}
	if json.Unmarshal(response, &in) != nil {
		return linearizability.Lost()
	}
	if status != http.StatusOK {
		return linearizability.Refusal(in.Error, in.CurrentEpoch)
	}
	out := linearizability.Output{Outcome: linearizability.Succeeded}
	switch kind {
	case linearizability.GetEpoch:
		out.Epoch = in.CurrentEpoch
	case linearizability.SendMessage:
		out.Epoch, out.Seq, out.MessageID = in.Epoch, in.Seq, in.MessageID
	case linearizability.GetMessages:
		out.Seq = in.LastSeq
		for _, m := range in.Messages {
			out.Rows = append(out.Rows, linearizability.Row{
				ID: m.ID, Kind: conversation.Kind(m.MessageType), Sender: m.Sender, Epoch: m.Epoch, Seq: m.Seq, Payload: hex.EncodeToString(m.Ciphertext),
			})
		}
	default:
		out.Epoch = in.NewEpoch
	}
	return out
}
