package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/persistence/postgres/transfer"
	"catbird/router"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

func reusableTokens(c *config.Config) { c.Auth.EnforceJTI, c.Auth.EnforceLXM = false, false }

// transferred copies the embedded database in dir, which must stay unchanged, to PostgreSQL.
func transferred(t *testing.T, dir string) harness.Option {
	t.Helper()
	url, file := servers.Postgres(t), filepath.Join(dir, "catbird.db")
	before := must(os.ReadFile(file))
	if _, err := transfer.Run(t.Context(), transfer.Config{Dir: dir, URL: url}); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(before, must(os.ReadFile(file))) {
		t.Error("the transfer changed its source")
	}
	for _, entry := range must(os.ReadDir(dir)) {
		if entry.IsDir() && entry.Name() != "blobs" && entry.Name() != "moderation" {
			t.Errorf("the transfer left %s behind", entry.Name())
		}
	}
	return harness.Postgres(url)
}

func dataDirOf(database harness.Option) string {
	var c config.Config
	database(&c)
	return c.Database.DataDir
}

func TestTransferOfReleasedDatabases(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			if release != releases[0] {
				tier.Long(t, "needs fewer migrations than the oldest release")
			}
			f := openFixture(t, release, "sqlite")
			f.moved = hasSettings(release)
			n := startWithoutCleanup(t, f.database, transferred(t, f.dir), harness.Actors(true), reusableTokens)
			f.check(t, n)
		})
	}
}

// post returns a request without an idempotency key.
func post(caller, endpoint string, body object) exchange {
	return exchange{Caller: caller, Endpoint: endpoint, Body: body}
}

func publishFor(caller, device, keyPackage string) exchange {
	return post(caller, "publishKeyPackages", object{"deviceId": device, "keyPackages": []object{{"keyPackage": b64(keyPackage), "cipherSuite": suite}}})
}

// historyWrites continues the script with earlier periods of membership, past and confirmed
// welcomes, consent, partly read logs and removed devices.
func historyWrites() []exchange {
	add := func(key, keyPackage string) exchange {
		return write(alice, "addMembers", key, object{
			"convoId": "aa05", "didList": []string{erin}, "commit": b64(key), "welcomeMessage": b64(key), "keyPackageHashes": keyPackageRef(erin, keyPackage),
		}, nil)
	}
	return []exchange{
		publishFor(erin, "tablet", "erin 3"), publishFor(erin, "tablet", "erin 4"), publishFor(erin, "stolen", "erin 5"),
		post(erin, "removeDevice", object{"deviceId": "stolen"}),
		post(dave, "removeDevice", object{"deviceId": ""}),
		write(alice, "createConvo", "c5", object{"groupId": "aa05", "cipherSuite": suite}, nil),
		add("first period", "erin 3"),
		message(alice, "aa05", "in the first period", 1),
		write(alice, "leaveConvo", "l5", object{"convoId": "aa05", "targetDid": erin, "commit": b64("removal")}, nil),
		message(alice, "aa05", "between the periods", 2),
		add("second period", "erin 4"),
		message(alice, "aa05", "read", 3), message(alice, "aa05", "unread", 3),
		post(erin, "updateRead", object{"convoId": "aa05", "seq": 6}),
		post(erin, "acceptConvo", object{"convoId": "aa05"}),
		post(erin, "blockAccount", object{"did": dave}), post(carol, "blockAccount", object{"did": alice}),
		post(carol, "confirmWelcome", object{"convoId": "aa01", "success": true}),
		write(bob, "createConvo", "c6", object{"groupId": "aa06", "cipherSuite": suite, "direct": true, "initialMembers": []string{erin}}, nil),
		post(erin, "createHistoryRequest", object{"deviceId": "tablet", "requestId": strings.Repeat("ab", 32)}),
	}
}

const backupID = "0123456789abcdef0123456789abcdef"

// allReads returns every query for every account, conversation and device of the script.
func allReads(t *testing.T) (reads []exchange) {
	t.Helper()
	queries := []string{"getConvos", "getConvos?accepted=true", "getConvos?accepted=false", "getDevices", "getBlocks", "exportAccount?limit=1"}
	queries = append(queries, "getPushKey", "getHistoryRequests", "getLinks", "getBackups", "getBackups?backupId="+backupID, "getDirect?did="+erin, "getReachable?dids="+erin+"&dids="+bob)
	queries = append(queries, "getDeviceState?deviceId=phone", "getOutdated?notifications=1:aa01&notifications=0:aa02")
	devices := []string{"", "deviceId=phone", "deviceId=tablet", "deviceId=stolen"}
	for _, device := range devices {
		queries = append(queries, "getDevices?"+device, "listKeyPackages?"+device, "getWelcomes?"+device, "getWelcomes?former=true&"+device)
	}
	for i := 1; i <= 5; i++ {
		convo := fmt.Sprintf("convoId=aa%02d", i)
		for _, q := range []string{"getMessages?markRead=false&", "getEpoch?", "getCommits?fromEpoch=0&", "getMembers?", "getGroupInfo?", "getBookmark?", "getNotices?kind=timer&"} {
			queries = append(queries, q+convo)
		}
		for _, device := range devices[:3] {
			queries = append(queries, "getWelcome?"+convo+"&"+device, "getWelcome?afterSeq=0&"+convo+"&"+device)
		}
	}
	for _, did := range []string{alice, bob, carol, dave, erin} {
		reads = append(reads, exchange{Caller: alice, Endpoint: "getKeyPackages?dids=" + did})
		for _, q := range queries {
			reads = append(reads, exchange{Caller: did, Endpoint: q})
		}
	}
	return append(reads, exchange{Caller: grace, Endpoint: "getPublicState?epoch=2&convoId=" + protectedConvo})
}

// checkCoverage fails if the API has a query that none of the reads calls with success.
// The URLs of getDownload differ in every call, so TestTransferKeepsFiles covers it.
func checkCoverage(t *testing.T, reads []exchange) {
	t.Helper()
	for _, e := range router.Describe().Methods {
		if e.HTTPMethod == http.MethodGet && e.Name != "subscribeEvents" && e.Name != "getDownload" && !slices.ContainsFunc(reads, func(read exchange) bool {
			name, _, _ := strings.Cut(read.Endpoint, "?")
			return name == e.Name && read.Response.(object)["error"] == nil
		}) {
			t.Errorf("%s is not compared: add it to allReads", e.Name)
		}
	}
}

// callWithToken returns the response of getDevices for an access token.
func callWithToken(t *testing.T, url, token string) (status int, body string) {
	t.Helper()
	r := must(http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/xrpc/blue.catbird.mls.getDevices", nil))
	r.Header.Set("Authorization", "Bearer "+token)
	r.Close = true
	resp, err := (&http.Client{Timeout: harness.DefaultTimeout}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode, string(must(io.ReadAll(resp.Body)))
}

func TestTransferKeepsEveryAnswer(t *testing.T) {
	embedded := harness.SQLite(t)
	old := startWithoutCleanup(t, embedded, harness.Actors(true), reusableTokens)
	writes, _ := script(lastRelease)
	writes = append(writes, historyWrites()...)
	writes = append(writes, post(erin, "putBookmark", object{"convoId": "aa05", "bookmark": b64("bookmark"), "roster": b64("roster")}))
	writes = append(writes, post(erin, "putNotice", object{"convoId": "aa05", "kind": "timer", "notice": b64("notice")}))
	writes = append(writes, post(erin, "muteConvo", object{"convoId": "aa05"}), post(erin, "archiveConvo", object{"convoId": "aa05"}))
	for _, e := range writes {
		delete(e.Body, "expires") // the answers must not depend on the time
		e.succeed(t, old.URL)
	}
	features{t: t, url: old.URL, recording: &recording{}}.protectedGroup()
	tablet := harness.Client(t, func(cfg *catbird.Config) { cfg.DeviceID = "tablet" }, old.URL).As(erin)
	if err := tablet.PutPushSubscription(t.Context(), must(harness.NewPushSubscription(t.Context(), tablet, "https://localhost:1/"))); err != nil {
		t.Fatal(err)
	}
	if err := tablet.PutBackup(t.Context(), backupID, 1, []byte("manifest")); err != nil {
		t.Fatal(err)
	}
	link := must(harness.CreateLink(t.Context(), tablet))
	must(harness.Client(t, nil, old.URL).As(dave).RequestToJoin(t.Context(), link.Request(dave)))
	retries := slices.DeleteFunc(writes, func(e exchange) bool { return e.Body["idempotencyKey"] == nil })
	for i, e := range retries {
		retries[i].Response = e.succeed(t, old.URL)
	}
	token := post(erin, "createSession", object{"deviceId": "phone"}).succeed(t, old.URL).(object)["accessToken"].(string)
	reads := allReads(t)
	for i, e := range reads {
		_, reads[i].Response = e.call(t, old.URL)
	}
	checkCoverage(t, reads)
	t.Logf("comparing %d reads and %d retries", len(reads), len(retries))
	if err := old.Server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}

	n := startWithoutCleanup(t, transferred(t, dataDirOf(embedded)), harness.Actors(true), reusableTokens)
	for _, e := range slices.Concat(retries, reads) { // the reads also show that no retry was stored
		_, got := e.call(t, n.URL)
		if strings.HasPrefix(e.Endpoint, "getMembers?") { // a cursor belongs to one database
			delete(got.(object), "cursor")
			delete(e.Response.(object), "cursor")
		}
		if strings.HasPrefix(e.Endpoint, "getConvos") { // a membersTag also belongs to one database
			for _, view := range slices.Concat(got.(object)["conversations"].([]any), e.Response.(object)["conversations"].([]any)) {
				delete(view.(object), "membersTag")
			}
		}
		if !reflect.DeepEqual(got, e.Response) {
			t.Errorf("%s: %s:\n got %s\nwant %s", e.Caller, e.Endpoint, must(json.Marshal(got)), must(json.Marshal(e.Response)))
		}
	}
	if status, body := callWithToken(t, n.URL, token); status != http.StatusOK || !strings.Contains(body, "phone") {
		t.Errorf("with the access token from before the transfer: got %d %s", status, body)
	}
	checkNewWrites(t, n.URL)
	checkKeyPackagesAfterTransfer(t, n.URL)
	checkIntegrity(t, n.Admin(t))
}

// checkKeyPackagesAfterTransfer publishes and uses a key package, which needs new ids from both
// sequences. A key package that was used before the transfer cannot be published again.
func checkKeyPackagesAfterTransfer(t *testing.T, url string) {
	t.Helper()
	var f fixture
	publishFor(erin, "tablet", "erin 3").succeed(t, url)
	f.checkResponse(t, url, exchange{Caller: erin, Endpoint: "listKeyPackages?deviceId=tablet", Response: object{"keyPackages": []any{}}})
	publishFor(erin, "tablet", "erin 6").succeed(t, url)
	post(alice, "addMembers", object{
		"convoId": "aa02", "didList": []string{erin}, "commit": b64("new"), "welcomeMessage": b64("new"), "keyPackageHashes": keyPackageRef(erin, "erin 6"),
	}).succeed(t, url)
}
