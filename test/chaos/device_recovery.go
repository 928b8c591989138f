package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	catbird "catbird/clients/go"
)

const ruleRecovery = "devices, GroupInfos and replacements are as acknowledged"

// deviceRecoveries repeatedly runs the steps that accounts take after they lose a device and their
// group breaks. Each round races two replacements; the linearizability check reports it if both
// succeed.
type deviceRecoveries struct {
	completed int
	findings  []Finding
}

var errWrongState = errors.New("wrong state")

// run runs rounds until stop is closed. It always completes the current round.
func (r *deviceRecoveries) run(ctx context.Context, api *catbird.Client, stop <-chan struct{}) {
	for {
		var refusal *catbird.Error
		switch err := recoverOnce(ctx, api); {
		case err == nil:
			r.completed++
		case errors.Is(err, errWrongState), errors.As(err, &refusal) && refusal.Status < 500: // faults cause only other errors
			r.findings = append(r.findings, Finding{Rule: ruleRecovery, Text: err.Error()})
		}
		select {
		case <-stop:
			return
		case <-time.After(500 * time.Millisecond):
		}
	}
}

func recoverOnce(ctx context.Context, api *catbird.Client) error {
	const suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
	alice, bob := api.As("did:plc:"+rand.Text()), api.As("did:plc:"+rand.Text())
	var convos [3]string // the old one and two successors
	for i := range convos {
		convos[i] = hex.EncodeToString([]byte(rand.Text()))
		if _, err := alice.CreateConvo(ctx, catbird.CreateConvo{GroupID: convos[i], CipherSuite: suite, IdempotencyKey: "create"}); err != nil {
			return err
		}
	}
	old, data := convos[0], []byte(rand.Text())
	if _, err := bob.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: data, CipherSuite: suite}}, true); err != nil {
		return err
	}
	_, err := alice.AddMembers(ctx, catbird.AddMembers{
		ConvoID: old, DIDs: []string{bob.DID()}, Commit: data, Welcome: data, GroupInfo: data, IdempotencyKey: "add",
		KeyPackageHashes: []catbird.KeyPackageHash{{DID: bob.DID(), Hash: fmt.Sprintf("%x", sha256.Sum256(data))}},
	})
	if err != nil {
		return err
	}
	welcome, welcomeErr := bob.GetWelcome(ctx, old)
	info, infoErr := bob.GetGroupInfo(ctx, old)
	var replaced [3]error
	var race sync.WaitGroup
	for _, i := range []int{1, 2} {
		race.Go(func() { replaced[i] = alice.ReplaceConvo(ctx, old, convos[i]) })
	}
	_, _ = bob.SendMessage(ctx, catbird.SendMessage{ConvoID: old, Epoch: 1, Ciphertext: []byte("late"), IdempotencyKey: "late"}) // the history has the outcome
	race.Wait()
	removeErr := bob.RemoveDevice(ctx, deviceID)
	members, membersErr := alice.GetMembers(ctx, old)
	list, listErr := alice.GetConvos(ctx, 0, "")
	if err := errors.Join(welcomeErr, infoErr, removeErr, membersErr, listErr); err != nil {
		return err
	}
	correct := bytes.Equal(welcome.Welcome, data) && bytes.Equal(info.GroupInfo, data) &&
		!slices.ContainsFunc(members.Members, func(m catbird.Member) bool { return len(m.Devices) > 0 })
	for _, c := range list.Conversations {
		for _, i := range []int{1, 2} {
			if replaced[i] == nil && ((c.ReplacedBy == convos[i]) != (c.ID == old) || (c.Replaces == old) != (c.ID == convos[i])) {
				correct = false
			}
		}
	}
	if !correct {
		return fmt.Errorf("%w: %+v %+v %+v %+v", errWrongState, welcome, info, members, list)
	}
	return nil
}
