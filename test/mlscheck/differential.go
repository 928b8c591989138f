package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/internal/mimi"
	"catbird/mls"
)

const suiteName = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"

// input is something that both the server and the client parse.
type input struct {
	// Kind is "create", "commit", "proposal", "keyPackage", "message" or "content".
	Kind      string `json:"kind"`
	Data      []byte `json:"data"`
	GroupInfo []byte `json:"groupInfo"`
	Welcome   []byte `json:"welcome"`
	// Protected makes "create" start a protected conversation. Otherwise only package mls checks the group.
	Protected bool `json:"protected"`
	// Sender is the account that sends a message or its content.
	Sender string `json:"sender"`
}

// reading is what the server has found in an input.
type reading struct {
	Error      string      `json:"error,omitempty"`
	Leaves     []leaf      `json:"leaves,omitempty"`
	Members    []string    `json:"members,omitempty"`
	Admins     []string    `json:"admins,omitempty"`
	Tag        string      `json:"tag,omitempty"`
	IsProposal bool        `json:"isProposal"`
	Text       string      `json:"text"`
	Files      []mimi.File `json:"files,omitempty"`
}

type leaf struct {
	Index        uint32 `json:"index"`
	DID          string `json:"did"`
	DeviceID     string `json:"deviceId"`
	SignatureKey string `json:"signatureKey"`
}

func describe(index uint32, l *mls.LeafNode) leaf {
	did, device, _ := strings.Cut(string(l.Credential.Identity), "#")
	return leaf{index, did, device, hex.EncodeToString(l.SignatureKey)}
}

// server follows one group. A refused input changes nothing.
type server struct {
	convo   string
	group   *mls.Group
	pending []*mls.Proposal
	state   conversation.State
}

func environment() conversation.Env {
	return conversation.Env{Now: time.Now().UTC(), Policy: conversation.Policy{MaxMembers: 100, NoCommitLimit: true}}
}

func (s *server) read(in input) reading {
	handle := map[string]func(*server, input) (reading, error){
		"create": (*server).create, "commit": (*server).commit, "proposal": (*server).proposal,
		"keyPackage": (*server).keyPackage, "message": (*server).message, "content": (*server).content,
	}[in.Kind]
	next := *s
	result, err := handle(&next, in)
	if err != nil {
		return reading{Error: err.Error()}
	}
	*s = next
	return result
}

func (s *server) create(in input) (reading, error) {
	info, err := mls.ParseGroupInfo(in.GroupInfo)
	if err != nil {
		return reading{}, err
	}
	*s = server{convo: hex.EncodeToString(info.Context.GroupID)}
	if s.group, err = mls.NewGroup(info, nil); err != nil || !in.Protected {
		return reading{}, err
	}
	c, err := s.group.VerifyFirstCommit(in.Data, time.Now())
	if err != nil {
		return reading{}, err
	}
	create := conversation.CreateConvo{Creator: s.account(c.Sender), CipherSuite: suiteName, Commit: in.Data, GroupInfo: in.GroupInfo, Welcome: in.Welcome}
	create.InitialMembers, create.KeyPackages = invitees(c)
	s.state, _, err = create.Create(environment(), &conversation.Request{Convo: s.convo, Caller: create.Creator})
	return reading{}, err
}

func (s *server) account(index uint32) string { return describe(index, s.group.Leaf(index)).DID }

func invitees(c *mls.Commit) (dids []string, refs []conversation.KeyPackageRef) {
	for _, a := range c.Added {
		did, hash := describe(0, a.KeyPackage.Leaf).DID, sha256.Sum256(a.KeyPackage.Message())
		dids, refs = append(dids, did), append(refs, conversation.KeyPackageRef{DID: did, Hash: hash[:]})
	}
	return slices.Compact(slices.Sorted(slices.Values(dids))), refs
}

func (s *server) commit(in input) (result reading, err error) {
	var c *mls.Commit
	if s.group, c, err = s.group.ApplyCommit(in.Data, s.pending, time.Now()); err != nil {
		return result, err
	}
	s.pending = nil
	if err := s.checkAttached(in); err != nil {
		return result, err
	}
	for index, l := range s.group.Leaves() {
		result.Leaves = append(result.Leaves, describe(index, l))
	}
	if !s.state.Protected {
		return result, nil
	}
	change, err := s.decide(s.account(c.Sender), s.commandFor(c, in, result.Leaves))
	if err != nil {
		return result, err
	}
	result.Members, result.Admins = s.state.Members.List(), change.Group.Admins
	return result, nil
}

// checkAttached checks the GroupInfo and the welcome of the commit that has led to the group.
func (s *server) checkAttached(in input) error {
	info, err := mls.ParseGroupInfo(in.GroupInfo)
	if err != nil {
		return err
	}
	_, err = info.ExternalPub()
	if err == nil && in.Welcome != nil {
		_, err = mls.ParseWelcome(in.Welcome)
	}
	return errors.Join(err, s.group.VerifyGroupInfo(info))
}

// commandFor returns the request with which a client would send the commit.
func (s *server) commandFor(c *mls.Commit, in input, after []leaf) conversation.Command {
	if dids, refs := invitees(c); len(dids) > 0 {
		return conversation.AddMembers{DIDs: dids, Commit: in.Data, GroupInfo: in.GroupInfo, Welcome: in.Welcome, KeyPackages: refs}
	}
	for _, did := range s.state.Members.List() {
		if !slices.ContainsFunc(after, func(l leaf) bool { return l.DID == did }) {
			return conversation.Leave{Target: did, Commit: in.Data, GroupInfo: in.GroupInfo}
		}
	}
	return conversation.Commit{Commit: in.Data, GroupInfo: in.GroupInfo}
}

// decide applies a request to the conversation, in which everybody has accepted.
func (s *server) decide(caller string, command conversation.Command) (change conversation.Change, err error) {
	if err := command.Validate(); err != nil {
		return change, err
	}
	state := s.state.WithConsent(conversation.Consent{Creator: s.state.Creator})
	change, s.state, err = conversation.Decide(environment(), state, &conversation.Request{Convo: s.convo, Caller: caller, Command: command})
	return change, err
}

func (s *server) proposal(in input) (reading, error) {
	p, err := s.group.VerifyProposal(in.Data, time.Now())
	if err != nil {
		return reading{}, err
	}
	s.pending = append(slices.Clip(s.pending), p)
	if s.state.Protected {
		_, err = s.decide(s.account(p.Sender.Index), conversation.Send{Ciphertext: in.Data, Epoch: s.state.Epoch})
	}
	return reading{}, err
}

func (*server) keyPackage(in input) (reading, error) {
	k, err := mls.ParseKeyPackage(in.Data)
	if err != nil {
		return reading{}, err
	}
	l := describe(0, k.Leaf)
	if !k.Leaf.Supports(conversation.ExtensionRoles) {
		return reading{}, errors.New("no protected conversation takes this key package")
	}
	return reading{Leaves: []leaf{l}}, errors.Join(k.Verify(time.Now()), conversation.CheckKeyPackage(in.Data, suiteName, l.DID, l.DeviceID, time.Now()))
}

func (s *server) message(in input) (result reading, err error) {
	if s.state.Protected {
		_, err = s.decide(in.Sender, conversation.Send{Ciphertext: in.Data, Epoch: s.state.Epoch})
	}
	tag, _ := conversation.ReportTag(in.Data)
	return reading{Tag: hex.EncodeToString(tag), IsProposal: conversation.IsProposal(in.Data)}, err
}

func (s *server) content(in input) (reading, error) {
	c, _ := mimi.Decode(in.Data)
	if !c.IsFrom(in.Sender, s.convo) {
		return reading{}, errors.New("the content names another sender or conversation")
	}
	return reading{Tag: hex.EncodeToString(mimi.Tag(in.Data)), Text: c.Text, Files: c.Files}, nil
}
