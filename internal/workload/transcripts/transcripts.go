// Package transcripts contains two recorded conversations of real MLS clients (RFC 9420),
// with the exact bytes and epochs of their requests.
//
// [Small] has 4 accounts and 12 steps, [Large] has 40 accounts and 121 steps. Both add and
// remove members. Their accounts are different, so both can be replayed on one server.
//
// The package loads and checks the files. Package internal/workload replays them.
package transcripts

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Op is the endpoint that a step calls.
type Op string

// The endpoints that steps call.
const (
	CreateConvo Op = "createConvo"
	AddMembers  Op = "addMembers"
	LeaveConvo  Op = "leaveConvo"
	SendMessage Op = "sendMessage"
)

// Transcript is one recorded conversation.
type Transcript struct {
	// Name is small or large. It is not part of the file.
	Name string `json:"-"`

	Description string    `json:"description"`
	CipherSuite string    `json:"cipherSuite"`
	GroupID     string    `json:"groupId"` // hex, lower case
	Accounts    []Account `json:"people"`
	Steps       []Step    `json:"steps"`
}

// Account is a member of the group, with the key packages that it publishes before the first step.
type Account struct {
	DID         string       `json:"did"`
	KeyPackages []KeyPackage `json:"keyPackages"`
}

// KeyPackage is an MLSMessage that holds a KeyPackage (RFC 9420 section 10).
type KeyPackage struct {
	Data   []byte `json:"data"`
	SHA256 string `json:"sha256"` // of Data, hex
}

// KeyPackageHash identifies a key package that a step consumes.
type KeyPackageHash struct {
	DID  string `json:"did"`
	Hash string `json:"hash"` // SHA-256, hex
}

// Step is one request. It was sent after the response to the previous one.
type Step struct {
	Op Op     `json:"op"`
	By string `json:"by"` // the DID of the caller

	// EpochBefore and EpochAfter are the epochs before and after a change. createConvo has
	// only EpochAfter.
	EpochBefore int64 `json:"epochBefore"`
	EpochAfter  int64 `json:"epochAfter"`
	// Epoch is the epoch of a message.
	Epoch int64 `json:"epoch"`

	DIDs      []string `json:"didList"`   // addMembers
	TargetDID string   `json:"targetDid"` // leaveConvo

	Commit           []byte           `json:"commit"`
	Welcome          []byte           `json:"welcomeMessage"` // for all DIDs
	KeyPackageHashes []KeyPackageHash `json:"keyPackageHashes"`
	Ciphertext       []byte           `json:"ciphertext"` // sendMessage

	// Plaintext is the decrypted message. It is never sent to a server.
	Plaintext string `json:"plaintext"`
}

//go:embed small.json
var small []byte

//go:embed large.json
var large []byte

// Small returns a new copy of the conversation with 4 accounts.
func Small() *Transcript { return mustParse("small", small) }

// Large returns a new copy of the conversation with 40 accounts.
func Large() *Transcript { return mustParse("large", large) }

// All returns Small and Large.
func All() []*Transcript { return []*Transcript{Small(), Large()} }

// mustParse panics if an embedded file is invalid. Tests load both.
func mustParse(name string, b []byte) *Transcript {
	t, err := Parse(name, bytes.NewReader(b))
	if err != nil {
		panic(err)
	}
	return t
}

// Parse reads a transcript and checks that it is consistent. Unknown fields are an error.
func Parse(name string, r io.Reader) (*Transcript, error) {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	t := &Transcript{Name: name}
	if err := d.Decode(t); err != nil {
		return nil, fmt.Errorf("read transcript %s: %w", name, err)
	}
	if err := t.check(); err != nil {
		return nil, fmt.Errorf("check transcript %s: %w", name, err)
	}
	return t, nil
}

func (t *Transcript) check() error {
	if _, err := hex.DecodeString(t.GroupID); err != nil || t.GroupID == "" {
		return errors.New("groupId is not hexadecimal")
	}
	if len(t.Steps) == 0 || t.Steps[0].Op != CreateConvo {
		return errors.New("does not begin with createConvo")
	}
	owner := make(map[string]string) // hash to DID
	people := make(map[string]bool)
	for _, p := range t.Accounts {
		if people[p.DID] {
			return fmt.Errorf("%s occurs twice", p.DID)
		}
		people[p.DID] = true
		for i, k := range p.KeyPackages {
			if sum := sha256.Sum256(k.Data); hex.EncodeToString(sum[:]) != k.SHA256 {
				return fmt.Errorf("the hash of key package %d of %s is wrong", i, p.DID)
			}
			owner[k.SHA256] = p.DID
		}
	}
	epoch := t.Steps[0].EpochAfter
	for i := range t.Steps {
		s := &t.Steps[i]
		if err := s.check(people, owner); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
		if i > 0 && s.Op == CreateConvo {
			return fmt.Errorf("step %d: creates the conversation again", i)
		}
		if i > 0 && s.builtOn() != epoch {
			return fmt.Errorf("step %d: was sent at epoch %d, but the conversation is at %d", i, s.builtOn(), epoch)
		}
		if s.Op == AddMembers || s.Op == LeaveConvo {
			epoch = s.EpochAfter
		}
	}
	return nil
}

func (s *Step) builtOn() int64 {
	if s.Op == SendMessage {
		return s.Epoch
	}
	return s.EpochBefore
}

func (s *Step) check(people map[string]bool, owner map[string]string) error {
	if !people[s.By] {
		return fmt.Errorf("%q is not one of the accounts", s.By)
	}
	switch s.Op {
	case CreateConvo:
		return nil
	case SendMessage:
		if len(s.Ciphertext) == 0 {
			return errors.New("has no ciphertext")
		}
		return nil
	case LeaveConvo:
		if s.TargetDID != "" && !people[s.TargetDID] {
			return fmt.Errorf("%q is not one of the accounts", s.TargetDID)
		}
	case AddMembers:
		for _, did := range s.DIDs {
			if !people[did] {
				return fmt.Errorf("%q is not one of the accounts", did)
			}
		}
		for _, h := range s.KeyPackageHashes {
			if !slices.Contains(s.DIDs, h.DID) || owner[h.Hash] != h.DID {
				return fmt.Errorf("key package %s was not published by %s", h.Hash, h.DID)
			}
		}
	default:
		return fmt.Errorf("unknown operation %q", s.Op)
	}
	if len(s.Commit) == 0 || s.EpochAfter != s.EpochBefore+1 {
		return errors.New("must have a commit that leads to the next epoch")
	}
	return nil
}

// Unique gives t a new group id and new DIDs and returns t, so that the group can be replayed more
// than once on the same server. In the recorded bytes, only the group id in the headers of messages
// and commits changes.
func (t *Transcript) Unique() *Transcript {
	old, _ := hex.DecodeString(t.GroupID) // check has decoded it
	id := make([]byte, len(old))
	_, _ = rand.Read(id) // never fails
	t.GroupID = hex.EncodeToString(id)
	suffix := t.GroupID[:8]
	for i := range t.Accounts {
		t.Accounts[i].DID += suffix
	}
	for i := range t.Steps {
		s := &t.Steps[i]
		s.By += suffix
		if s.TargetDID != "" {
			s.TargetDID += suffix
		}
		for j := range s.DIDs {
			s.DIDs[j] += suffix
		}
		for j := range s.KeyPackageHashes {
			s.KeyPackageHashes[j].DID += suffix
		}
		s.Commit, s.Ciphertext = bytes.Replace(s.Commit, old, id, 1), bytes.Replace(s.Ciphertext, old, id, 1)
	}
	return t
}
