package router

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"

	"catbird/conversation"
	"catbird/router/xrpc"
)

// replayFirstRelease handles an IdempotencyConflict that may be caused by a record of release
// 471b7d8, whose digests have another format. It returns the stored result if that release would
// have accepted the request as a retry, and otherwise err.
func (rt *Router) replayFirstRelease(r *request, change *conversation.Request, op conversation.Op, input any, err error) (conversation.PriorResult, error) {
	if conversation.CodeOf(err) != conversation.IdempotencyConflict {
		return conversation.PriorResult{}, err
	}
	digest := firstReleaseDigest(input)
	if digest == nil {
		return conversation.PriorResult{}, err
	}
	retry := &conversation.Request{Convo: change.Convo, Caller: change.Caller, Key: change.Key, Digest: digest}
	return rt.priorResult(r, retry, op, err)
}

// replayOversized handles the refusal of an invalid command. Release 471b7d8 accepted larger commits
// and welcomes, so an addMembers that is too large now may be the retry of a stored one.
func (rt *Router) replayOversized(r *request, convo, key string, command conversation.Command, refusal error) (conversation.Result, error) {
	if key == "" || command.Op() != conversation.OpAddMembers || conversation.CodeOf(refusal) != conversation.MessageTooLarge {
		return conversation.Result{}, refusal
	}
	retry := &conversation.Request{Convo: convo, Caller: r.caller, Key: key, Digest: firstReleaseDigest(command)}
	if retry.Digest == nil || checkKey(key) != nil {
		return conversation.Result{}, refusal
	}
	prior, err := rt.priorResult(r, retry, command.Op(), refusal)
	return prior.Result, err
}

// firstReleaseDigest returns the digest that release 471b7d8 stored for input: the hash of its JSON
// form. It returns nil if that release had no such request, or if input sets a later field.
func firstReleaseDigest(input any) []byte {
	fields, isCommand := firstReleaseFields(input)
	if fields == nil || conversation.SetsAddedField(input) {
		return nil
	}
	var b, escaped bytes.Buffer
	if err := encode(&b, fields); err != nil {
		return nil
	}
	text := b.Bytes()
	if isCommand { // commands were encoded with the defaults of json.Encoder
		json.HTMLEscape(&escaped, text)
		text = append(escaped.Bytes(), '\n')
	}
	sum := sha256.Sum256(text)
	return sum[:]
}

// firstReleaseFields converts input to the struct of release 471b7d8. The names and the order of
// these fields must never change.
func firstReleaseFields(input any) (fields any, isCommand bool) {
	switch c := input.(type) {
	case conversation.Send:
		return struct {
			Ciphertext                    []byte
			Epoch                         int64
			ClientID, EmbedType, EmbedURI string
		}{c.Ciphertext, c.Epoch, c.ClientID, c.EmbedType, c.EmbedURI}, true
	case conversation.AddMembers:
		return struct {
			DIDs            []string
			Commit, Welcome []byte
			KeyPackages     []conversation.KeyPackageRef
			Expected        *int64
		}{c.DIDs, c.Commit, c.Welcome, c.KeyPackages, c.ExpectedEpoch}, true
	case conversation.Leave:
		return struct {
			Target   string
			Commit   []byte
			Expected *int64
		}{c.Target, c.Commit, c.ExpectedEpoch}, true
	case conversation.Commit:
		return struct {
			Commit   []byte
			Expected *int64
		}{c.Commit, c.ExpectedEpoch}, true
	case conversation.CreateConvo:
		return struct {
			Creator, CipherSuite string
			Initial              []string
			Welcome              []byte
			KeyPackages          []conversation.KeyPackageRef
			Commit               []byte
			Epoch                int64
			Name, Description    string
		}{c.Creator, c.CipherSuite, c.InitialMembers, c.Welcome, c.KeyPackages, c.Commit, c.Epoch, c.Name, c.Description}, false
	case publishKeyPackageInput:
		return struct {
			KeyPackage     []byte     `json:"keyPackage"`
			CipherSuite    string     `json:"cipherSuite"`
			Expires        *xrpc.Time `json:"expires"`
			IdempotencyKey string     `json:"idempotencyKey"`
		}{c.KeyPackage, c.CipherSuite, c.Expires, c.IdempotencyKey}, false
	}
	return nil, false
}
