package catbird_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// Send a message and read it back. The conversation's id is its MLS group id in hexadecimal.
func Example() {
	client, err := catbird.New(catbird.Config{
		BaseURLs: []string{"http://node-a:8080", "http://node-b:8080"},
		Token:    catbird.HS256([]byte("the JWT_SECRET of the servers, 32 bytes or more"), ""),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	alice := client.As("did:plc:alice2222222222222222222")
	convo, err := alice.CreateConvo(ctx, catbird.CreateConvo{
		GroupID:        "0a1b2c",
		CipherSuite:    "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519",
		IdempotencyKey: "create 0a1b2c",
	})
	if err != nil {
		log.Fatal(err)
	}
	sent, err := alice.SendMessage(ctx, catbird.SendMessage{
		ConvoID:    convo.ID,
		Ciphertext: []byte("an MLS PrivateMessage"),
		Epoch:      convo.Epoch,
		MsgID:      "message 1", // makes it safe to retry
	})
	if err != nil {
		log.Fatal(err)
	}
	page, err := alice.GetMessages(ctx, catbird.GetMessages{ConvoID: convo.ID, SinceSeq: new(sent.Seq - 1)})
	if err != nil {
		log.Fatal(err)
	}
	for _, m := range page.Messages {
		fmt.Println(m.Seq, m.Sender, len(m.Ciphertext))
	}
}

// Handle the errors of a commit. If other members committed first, the error contains their commits.
func ExampleError() {
	var caller *catbird.Caller // from Client.As
	var commit []byte          // from the MLS library, created at this epoch:
	epoch := int64(7)

	_, err := caller.Commit(context.Background(), catbird.SubmitCommit{
		ConvoID: "0a1b2c", Commit: commit, ExpectedEpoch: &epoch, IdempotencyKey: "commit after epoch 7",
	})
	var apiError *catbird.Error
	switch {
	case err == nil:
		fmt.Println("apply the commit")
	case errors.As(err, &apiError) && apiError.Name == conversation.EpochMismatch:
		fmt.Println("apply", len(apiError.Commits), "commits of others, then create a new one")
	case catbird.OutcomeUnknown(err):
		fmt.Println("the commit may have been stored: send the same request again later")
	default:
		log.Fatal(err)
	}
}

// Receive every message once and in order, even across restarts.
func ExampleCaller_Subscribe() {
	var caller *catbird.Caller              // from Client.As
	known := map[string]int64{"0a1b2c": 41} // the last seq that the program has stored

	err := caller.Subscribe(context.Background(), known, func(e catbird.Event) error {
		switch e.Kind {
		case catbird.EventMessage:
			fmt.Println("decrypt and store", e.ConvoID, e.Message.Seq, *e.Message.Ciphertext)
		case catbird.EventWelcome:
			fmt.Println("call GetWelcome, and AcceptConvo to receive the messages of", e.ConvoID)
		}
		return nil
	})
	log.Fatal(err)
}

// Register a new device, and join one of the account's conversations by an external commit.
func Example_newDevice() {
	var tokens catbird.TokenSource          // from the account's PDS
	var keyPackages []catbird.NewKeyPackage // from the MLS library, as is join
	join := func(groupInfo []byte) (commit, nextGroupInfo []byte) { return nil, nil }

	client, err := catbird.New(catbird.Config{BaseURLs: []string{"https://chat.example.org"}, Token: tokens, DeviceID: "laptop"})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx, bob := context.Background(), client.As("did:plc:bob222222222222222222222")

	// Replace the key packages of an earlier installation: their private keys are lost.
	if _, err := bob.PublishKeyPackages(ctx, keyPackages, true); err != nil {
		log.Fatal(err)
	}
	info, err := bob.GetGroupInfo(ctx, "0a1b2c")
	if err != nil {
		log.Fatal(err)
	}
	commit, next := join(info.GroupInfo)
	_, err = bob.Commit(ctx, catbird.SubmitCommit{ConvoID: "0a1b2c", Commit: commit, GroupInfo: next, IdempotencyKey: rand.Text()})
	if err != nil {
		log.Fatal(err) // after EpochMismatch, start again with GetGroupInfo
	}
}
