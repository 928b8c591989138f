package server_test

import (
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
)

const quotaSuite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"

func TestQuotasAndAllowedAccounts(t *testing.T) {
	t.Parallel()
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		settings := harness.Settings(database, harness.Actors(true))
		settings.Moderation = config.Moderation{MaxConvos: 2, MaxBytes: 10_000, AllowedAccounts: " did:plc:alice,\nat://did:plc:bob "}
		n := harness.StartWithOptions(t, server.Options{Config: settings, Logger: harness.Logger(t), ModerationInterval: 50 * time.Millisecond})
		api := harness.Client(t, nil, n.URL)
		_, err := api.As("did:plc:carol").GetConvos(t.Context(), 1, "")
		wantCode(t, err, conversation.AccountNotAllowed, "an account that is not listed")
		checkConvoQuota(t, api)
		checkByteQuota(t, api.As("did:plc:alice"), api.As("did:plc:bob"))
	})
}

// checkConvoQuota leaves alice and bob in the conversation a1.
func checkConvoQuota(t *testing.T, api *catbird.Client) {
	t.Helper()
	ctx, alice, bob := t.Context(), api.As("did:plc:alice"), api.As("did:plc:bob")
	create := func(as *catbird.Caller, id string, members ...string) error {
		_, err := as.CreateConvo(ctx, catbird.CreateConvo{GroupID: id, CipherSuite: quotaSuite, InitialMembers: members, IdempotencyKey: id})
		return err
	}
	wantCode(t, create(alice, "a1", "did:plc:carol"), conversation.KeyPackageNotFound, "invite an account that is not listed")
	wantCode(t, create(alice, "a1", "did:plc:bob"), "", "the first conversation")
	wantCode(t, create(alice, "a2", "did:plc:bob"), "", "the second conversation")
	wantCode(t, create(alice, "a2", "did:plc:bob"), "", "a retry at the limit")
	wantCode(t, create(api.As("did:plc:alice#phone"), "a3"), conversation.QuotaExceeded, "the third conversation")
	wantCode(t, create(api.As("did:plc:bob#phone"), "b1"), "", "a conversation besides two invitations")
	wantCode(t, bob.AcceptConvo(ctx, "a1"), "", "accept")
	wantCode(t, bob.AcceptConvo(ctx, "a1"), "", "accept again at the limit")
	wantCode(t, bob.AcceptConvo(ctx, "a2"), conversation.QuotaExceeded, "accept beyond the limit")
	_, err := alice.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: "a2"})
	wantCode(t, err, "", "leave")
	wantCode(t, create(alice, "a3", "did:plc:bob"), "", "a conversation after leaving one")
	wantCode(t, alice.ReplaceConvo(ctx, "a3", "a1"), "", "replace")
	wantCode(t, bob.AcceptConvo(ctx, "a3"), "", "accept a replaced conversation at the limit")
}

func checkByteQuota(t *testing.T, alice, bob *catbird.Caller) {
	t.Helper()
	ctx := t.Context()
	large := catbird.SendMessage{ConvoID: "a1", Ciphertext: make([]byte, 50_000), IdempotencyKey: "large"}
	small := catbird.SendMessage{ConvoID: "a1", Ciphertext: []byte("small")}
	awaitSend := func(as *catbird.Caller, want conversation.Code) {
		harness.Await(t, "a send that ends with "+string(want), func() bool {
			_, err := as.SendMessage(ctx, small)
			return catbird.NameOf(err) == want
		})
	}
	first, err := alice.SendMessage(ctx, large)
	wantCode(t, err, "", "the message that exceeds the quota")
	awaitSend(alice, conversation.QuotaExceeded)
	if again, err := alice.SendMessage(ctx, large); err != nil || again.Seq != first.Seq {
		t.Errorf("a retry: got %v, %v; want seq %d", again, err, first.Seq)
	}
	_, err = alice.SendMessage(ctx, catbird.SendMessage{ConvoID: "a1", Ciphertext: []byte("deletion"), Silent: true})
	wantCode(t, err, "", "a small silent message")
	_, err = bob.SendMessage(ctx, small)
	wantCode(t, err, "", "a message of another member")
	wantCode(t, alice.DeleteMessages(ctx, "a1", first.Seq), "", "delete")
	awaitSend(alice, "")

	_, err = bob.SendMessage(ctx, large)
	wantCode(t, err, "", "bob exceeds the quota")
	awaitSend(bob, conversation.QuotaExceeded)
	_, err = bob.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: "a1"})
	wantCode(t, err, "", "leave over the quota")
}
