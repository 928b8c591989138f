package server_test

import (
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/router"
	"catbird/test/harness"
)

func TestHistoryRequests(t *testing.T) {
	const suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
	ctx, n, id := t.Context(), harness.Start(t, harness.SQLite(t)), strings.Repeat("a", 64)
	device := func(name string) *catbird.Caller {
		return harness.Client(t, func(c *catbird.Config) { c.DeviceID = name }, n.URL).As("did:plc:alice")
	}
	want := func(err error, code conversation.Code) {
		t.Helper()
		if (err == nil) != (code == "") || catbird.NameOf(err) != code {
			t.Fatalf("got %v, want %q", err, code)
		}
	}
	phone, laptop := device("phone"), device("laptop")
	want(phone.CreateHistoryRequest(ctx, id), conversation.NotAuthorized)
	for i, d := range []*catbird.Caller{phone, laptop} {
		_, err := d.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: []byte{byte(i)}, CipherSuite: suite}}, true)
		want(err, "")
	}
	want(phone.CreateHistoryRequest(ctx, "a"), conversation.InvalidRequest)
	want(phone.CreateHistoryRequest(ctx, id), "")
	want(device("tablet").SetHistoryKey(ctx, id, []byte("k")), conversation.NotAuthorized)
	want(laptop.SetHistoryKey(ctx, id, nil), conversation.InvalidRequest)
	want(laptop.SetHistoryKey(ctx, id, make([]byte, router.MaxHistoryKey+1)), conversation.MessageTooLarge)
	want(laptop.SetHistoryKey(ctx, id, []byte("old")), "")
	want(phone.SetHistoryKey(ctx, id, []byte("new")), "")
	want(laptop.SetHistoryArchive(ctx, id, make([]byte, router.MaxHistoryArchive+1)), conversation.MessageTooLarge)
	want(laptop.SetHistoryArchive(ctx, id, make([]byte, router.MaxHistoryArchive)), "")

	got, err := phone.GetHistoryRequests(ctx)
	if want(err, ""); len(got) != 1 {
		t.Fatalf("got %d requests, want 1", len(got))
	}
	if r := got[0]; r.RequestID != id || r.DeviceID != "phone" || r.ResponderID != "laptop" || string(r.ResponderKey) != "old" ||
		string(r.RequesterKey) != "new" || len(r.Archive) != router.MaxHistoryArchive || r.ExpiresAt.Sub(r.CreatedAt).Hours() != 24 {
		t.Fatalf("got %+v", r)
	}
	want(laptop.DeleteHistoryRequest(ctx, id), "")
	if got, err = phone.GetHistoryRequests(ctx); err != nil || len(got) != 0 {
		t.Fatalf("got %+v, %v after the deletion", got, err)
	}
}
