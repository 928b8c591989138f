package upgrade

import (
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/router/admin"
	"catbird/test/harness"
)

func TestReleasedDatabases(t *testing.T) {
	if *record != "" {
		recordRelease(t, *record)
		return
	}
	for _, release := range releases {
		stores := []string{"sqlite", "postgres"}
		if hasFeatures(release) {
			stores = append(stores, "backup")
		}
		if hasLinks(release) {
			stores = append(stores, "nightly")
		}
		if hasMentions(release) {
			stores = append(stores, "shared", "shared-copy")
		}
		for _, store := range stores {
			for _, actors := range []bool{true, false} {
				if !actors && testing.Short() {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/actors=%v", release, store, actors), func(t *testing.T) {
					f := openFixture(t, release, store)
					n := startWithoutCleanup(t, f.database, harness.Actors(actors), reusableTokens)
					if actors && hasRollback(release) {
						endRollback(t, n.Admin(t))
					}
					f.check(t, n)
					if hasLinks(release) {
						signInByKey(t, n.URL)
					}
				})
			}
		}
	}
}

func checkIntegrity(t *testing.T, node *admin.Client) {
	t.Helper()
	if found, err := node.Integrity(t.Context(), ""); err != nil || !found.Clean() {
		t.Errorf("integrity check: %+v, %v", found, err)
	}
}

// check retries all writes, and repeats all reads, which shows that no retry was stored. It then
// continues to write.
func (f *fixture) check(t *testing.T, n *harness.Node) {
	t.Helper()
	operator := n.Admin(t)
	f.awaitErasure(t, operator)
	for _, e := range f.Writes {
		// A time in a request is part of the request's digest, so the test cannot shift it. If this machine's clock is
		// far behind that time, the node refuses the key package.
		if at, ok := e.Body["expires"].(string); ok && time.Until(must(time.Parse(time.RFC3339, at))) > conversation.MaxKeyPackageLife {
			e, e.Conflict = e.expect(object{"error": "ExpirationTooFar"}), nil
		}
		// Release 0.1 stored digests in another form, so a retry can look like another request.
		if f.release == releases[0] {
			if status, _ := e.call(t, n.URL); status == http.StatusConflict {
				e = e.expect(object{"error": "IdempotencyConflict"})
			}
		}
		f.checkResponse(t, n.URL, e)
		if e.Conflict != nil {
			e.Body = maps.Clone(e.Body)
			maps.Copy(e.Body, e.Conflict)
			f.checkResponse(t, n.URL, e.expect(object{"error": "IdempotencyConflict"}))
		}
	}
	for _, e := range f.Reads {
		f.checkResponse(t, n.URL, e)
	}
	for _, e := range f.Admin {
		if got, err := operator.Request(t.Context(), http.MethodGet, e.Endpoint, nil); err != nil || !f.contains(decode(got), e.Response) {
			t.Errorf("%s:\n got %s, %v\nwant %v", e.Endpoint, got, err, e.Response)
		}
	}
	if f.moved { // this follows the reads, because taking the files postpones the expiry of unsent uploads
		if _, err := operator.TakeFiles(t.Context(), false); err != nil {
			t.Fatal(err)
		}
	}
	f.checkFiles(t, n.URL)
	f.checkLater(t, n.URL)
	checkNewWrites(t, n.URL)
	checkIntegrity(t, operator)
}

// awaitErasure waits until the node has finished the recorded erasure by itself.
func (r *recording) awaitErasure(t *testing.T, operator *admin.Client) {
	t.Helper()
	if r.Erasing != "" {
		harness.Await(t, "the erasure to finish", func() bool { return !must(operator.Erasure(t.Context(), r.Erasing)).Erasing })
	}
}

func (f *fixture) checkFiles(t *testing.T, url string) {
	t.Helper()
	client := harness.Client(t, nil, url)
	for _, want := range f.Files {
		var got strings.Builder
		err := client.As(want.Caller).Download(t.Context(), want.Convo, want.ID, &got)
		if want.Text != "" {
			if err != nil || got.String() != want.Text {
				t.Errorf("download: got %q, %v, want %q", &got, err, want.Text)
			}
			continue
		}
		if catbird.NameOf(err) != conversation.UploadNotFound {
			t.Errorf("download of an erased file: got %v, want UploadNotFound", err)
		}
		harness.Await(t, "the bytes of the erased file to go", func() bool {
			return !slices.ContainsFunc(slices.Collect(maps.Keys(readBlobs(t, f.dir))), func(path string) bool { return strings.HasSuffix(path, want.ID) })
		})
	}
}

func (f *fixture) checkLater(t *testing.T, url string) {
	t.Helper()
	for _, e := range f.Later {
		f.checkResponse(t, url, framed(e))
	}
}

// framed gives a new message of the protected conversation the framing of MLS, which those in the recordings lack.
func framed(e exchange) exchange {
	if e.Endpoint == "sendMessage" && e.Body["convoId"] == protectedConvo {
		epoch := must(strconv.ParseUint(fmt.Sprint(e.Body["epoch"]), 10, 64))
		e.Body = maps.Clone(e.Body)
		e.Body["ciphertext"] = encode(mlstest.PrivateMessage(must(hex.DecodeString(protectedConvo)), epoch, []byte("later")))
	}
	return e
}

// checkResponse requires success, unless e's response has an error.
func (f *fixture) checkResponse(t *testing.T, url string, e exchange) {
	t.Helper()
	_, refused := e.Response.(object)["error"]
	if status, got := e.call(t, url); (status != http.StatusOK) != refused || !f.contains(got, e.Response) {
		t.Errorf("%s: %s %v:\n got %d %v\nwant %v", e.Caller, e.Endpoint, e.Body, status, got, e.Response)
	}
}

// checkNewWrites continues a conversation of the script, which ended at epoch 5 and seq 9.
func checkNewWrites(t *testing.T, url string) {
	t.Helper()
	var f fixture
	add := write(alice, "addMembers", "new", object{"convoId": "aa01", "didList": []string{dave}, "commit": b64("commit 6"), "groupInfo": b64("info 6")}, nil)
	add.Response = object{"newEpoch": 6.0}
	send := message(dave, "aa01", "new", 6)
	send.Response = object{"seq": 11.0}
	for _, e := range []exchange{
		add, send, add, send,
		{Caller: bob, Endpoint: "getGroupInfo?convoId=aa01", Response: object{"epoch": 6.0}},
		{Caller: bob, Endpoint: "getMessages?convoId=aa01&sinceSeq=10", Response: object{"messages": []any{object{"sender": dave}}}},
		write(bob, "createConvo", "new", object{"groupId": "bb01", "cipherSuite": suite, "initialMembers": []string{carol}}, nil),
	} {
		if e.Response == nil {
			e.Response = object{}
		}
		f.checkResponse(t, url, e)
	}
}

// startWithoutCleanup starts a node that keeps expired rows, which the recorded exports still have.
func startWithoutCleanup(t *testing.T, options ...harness.Option) *harness.Node {
	t.Helper()
	return harness.Start(t, options...)
}
