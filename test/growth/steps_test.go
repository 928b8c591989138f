package growth

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/admin"
)

// step is one use of a route or a job. Steps run in order, and may rely on earlier ones.
type step struct {
	// name starts with the name of the route or the job.
	name string
	// grows has the dimensions with which the step's cost may grow. If they include data, docs/performance.md must give
	// the reason.
	grows dimension
	// run prepares the step, and calls measure.
	run func(*world)
}

var steps = slices.Concat(deviceSteps, conversationSteps, logSteps, fileSteps, linkSteps, pushSteps, accountSteps, adminSteps, jobSteps)

// call returns a step that needs no preparation.
func call(name string, grows dimension, f func(context.Context, *world) error) step {
	return step{name, grows, func(w *world) { w.measure(func(ctx context.Context) error { return f(ctx, w) }) }}
}

// as returns a step in which an account that has a session calls the API.
func as(did, name string, grows dimension, f func(context.Context, *world, *catbird.Caller) error) step {
	return step{name, grows, func(w *world) {
		caller := w.caller(did)
		w.measure(func(ctx context.Context) error { return f(ctx, w, caller) })
	}}
}

// newcomer stands for another account in each round.
const newcomer = "did:plc:newcomer"

func (w *world) did(did string) string {
	if did == newcomer {
		return fmt.Sprint(did, w.round)
	}
	return did
}

func (w *world) caller(did string) *catbird.Caller {
	caller := w.api.As(w.did(did))
	must(caller.AccessToken(w.Context()))
	return caller
}

// id returns an id that differs in each round.
func (w *world) id(n int) string { return fmt.Sprintf("cc%030x%032x", w.round, n) }

func (w *world) keyPackage(name string) []byte { return fmt.Append(nil, name, w.round) }

func (w *world) publish(ctx context.Context, a *catbird.Caller, name string) error {
	return errorOf(a.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: w.keyPackage(name), CipherSuite: suite}}, false))
}

func (w *world) message(convo string) catbird.SendMessage {
	epoch := must(w.store.Epoch(w.Context(), convo, alice))
	return catbird.SendMessage{ConvoID: convo, Epoch: epoch, Ciphertext: []byte("hello")}
}

func (w *world) send(did string, m catbird.SendMessage) {
	caller := w.caller(did)
	w.measure(func(ctx context.Context) error { return errorOf(caller.SendMessage(ctx, m)) })
}

var deviceSteps = []step{
	call("createSession", 0, func(ctx context.Context, w *world) error {
		return errorOf(w.client("phone").As(alice).AccessToken(ctx))
	}),
	call("createSession: the stored key of a did:plc", 0, func(ctx context.Context, w *world) error {
		return errors.Join(w.store.SaveSigningKey(ctx, alice, persistence.SigningKey{Key: w.id(0)}), errorOf(w.store.SigningKey(ctx, alice)))
	}),
	call("createSession: the key of a device", 0, func(ctx context.Context, w *world) error {
		return errors.Join(errorOf(w.store.SaveDeviceKey(ctx, alice, "phone", []byte("key"), time.Now().Unix())),
			errorOf(w.store.DeviceKey(ctx, alice, "phone")), w.store.DeleteDeviceKeys(ctx, alice))
	}),
	as(newcomer, "publishKeyPackages", 0, func(ctx context.Context, w *world, a *catbird.Caller) error { return w.publish(ctx, a, "first") }),
	as(newcomer, "publishKeyPackage", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.PublishKeyPackage(ctx, catbird.PublishKeyPackage{KeyPackage: w.keyPackage("second"), CipherSuite: suite})
	}),
	call("publishKeyPackages: of a new device", convos, func(ctx context.Context, w *world) error {
		return w.publish(ctx, w.client(w.id(0)).As(alice), "laptop")
	}),
	as(alice, "listKeyPackages", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.ListKeyPackages(ctx)) }),
	as(alice, "getKeyPackages", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetKeyPackages(ctx, []string{bob}, suite))
	}),
	as(alice, "getReachable", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetReachable(ctx, []string{bob}, suite))
	}),
	as(alice, "getDevices", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetDeviceStatus(ctx, "lost"))
	}),
	as(alice, "createHistoryRequest", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.CreateHistoryRequest(ctx, w.id(0))
	}),
	as(alice, "getHistoryRequests", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetHistoryRequests(ctx))
	}),
	as(alice, "updateHistoryRequest", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.SetHistoryKey(ctx, w.id(0), []byte("key"))
	}),
	as(alice, "deleteHistoryRequest", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.DeleteHistoryRequest(ctx, w.id(0))
	}),
	as(alice, "removeDevice", convos, func(ctx context.Context, w *world, a *catbird.Caller) error { return a.RemoveDevice(ctx, w.id(0)) }),
	{"deleteSession", 0, func(w *world) { w.measure(w.caller("did:plc:member1").DeleteSession) }},
}

var conversationSteps = []step{
	// The quota counts the account's conversations.
	as(alice, "createConvo", convos, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return errorOf(a.CreateConvo(ctx, catbird.CreateConvo{GroupID: w.id(1), CipherSuite: suite, InitialMembers: []string{bob}, IdempotencyKey: "key"}))
	}),
	{"replaceConvo", 0, func(w *world) {
		must(w.caller(alice).CreateConvo(w.Context(), catbird.CreateConvo{GroupID: w.id(2), CipherSuite: suite}))
		w.measure(func(ctx context.Context) error { return w.caller(alice).ReplaceConvo(ctx, w.id(1), w.id(2)) })
	}},
	as(alice, "getDirect", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetDirect(ctx, bob)) }),
	as(alice, "getDeviceState", convos, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetDeviceState(ctx)) }),
	{"getUpdates", members | convos, func(w *world) {
		caller, seq := w.caller(alice), must(w.store.Convo(w.Context(), live, alice)).LastSeq
		in := catbird.GetUpdates{Known: []catbird.KnownConvo{{ConvoID: live, LastSeq: max(seq-2, 0)}}}
		w.measure(func(ctx context.Context) error { return errorOf(caller.GetUpdates(ctx, in)) })
	}},
	as(alice, "getOutdated", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetOutdated(ctx, []catbird.Notification{{ConvoID: live, Seq: 1}}))
	}),
	as(alice, "getEpoch", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetEpoch(ctx, live)) }),
	as(alice, "addMembers", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		used := catbird.KeyPackageHash{DID: w.did(newcomer), Hash: fmt.Sprintf("%x", sha256.Sum256(w.keyPackage("first")))}
		return errorOf(a.AddMembers(ctx, catbird.AddMembers{
			ConvoID: live, DIDs: []string{used.DID}, KeyPackageHashes: []catbird.KeyPackageHash{used}, IdempotencyKey: w.id(0),
			Commit: []byte("commit"), Welcome: []byte("welcome"), GroupInfo: []byte("info"),
		}))
	}),
	as(newcomer, "getWelcomes", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errors.Join(errorOf(a.GetWelcomes(ctx, 20, "")), errorOf(a.GetAllWelcomes(ctx, 20, "")))
	}),
	as(newcomer, "getWelcome", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetWelcome(ctx, live)) }),
	as(newcomer, "confirmWelcome", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.ConfirmWelcome(ctx, catbird.ConfirmWelcome{ConvoID: live, Success: true}))
	}),
	as(newcomer, "acceptConvo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return a.AcceptConvo(ctx, live) }),
	as(newcomer, "putBookmark", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		b := catbird.Bookmark{Bookmark: []byte("bookmark"), Roster: []byte(w.id(0))}
		return errors.Join(a.PutBookmark(ctx, live, b), a.PutBookmark(ctx, live, b))
	}),
	as(newcomer, "getBookmark", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetBookmark(ctx, live)) }),
	as(newcomer, "putNotice", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return errors.Join(a.PutNotice(ctx, live, "deletion", []byte(w.id(0))), a.PutNotice(ctx, live, "timer", []byte("timer")))
	}),
	// Each member has set a timer.
	as(newcomer, "getNotices", members, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetNotices(ctx, live, "timer", ""))
	}),
	as(newcomer, "getGroupInfo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetGroupInfo(ctx, live))
	}),
	as(alice, "getMembers", members, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetMembers(ctx, live)) }),
	{"getMembers: what has changed", 0, func(w *world) {
		known := must(w.caller(alice).GetMembers(w.Context(), live))
		check(w.T, w.publish(w.Context(), w.client("tablet").As(w.did(newcomer)), "tablet"))
		w.measure(func(ctx context.Context) error { return errorOf(w.caller(alice).UpdateMembers(ctx, live, known)) })
	}},
	as(newcomer, "leaveConvo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: live, IdempotencyKey: "leave"}))
	}),
	as(alice, "commit", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return errorOf(a.Commit(ctx, catbird.SubmitCommit{ConvoID: live, Commit: []byte("commit"), IdempotencyKey: w.id(0)}))
	}),
	as(alice, "subscribeEvents", convos, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		events, err := a.OpenEvents(ctx)
		if err != nil {
			return err
		}
		defer events.Close()
		for {
			if e, err := events.Next(); err != nil || e.Kind == catbird.EventReady {
				return err
			}
		}
	}),
	as(alice, "getConvos", members|convos, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		first, err := a.GetConvos(ctx, 10, "")
		return cmp.Or(err, errorOf(a.GetConvos(ctx, 10, first.Cursor)), errorOf(a.GetInvitations(ctx, 10, "")))
	}),
	as(alice, "getConvos: without members", convos, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetConvosWithoutMembers(ctx, 10, ""))
	}),
	as(alice, "sendEphemeral", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return a.SendEphemeral(ctx, live, []byte("typing"))
	}),
}

var logSteps = []step{
	{"sendMessage", 0, func(w *world) { w.send(alice, w.message(live)) }},
	{"sendMessage: again", 0, func(w *world) {
		m := w.message(live)
		m.IdempotencyKey = w.id(0)
		w.send(alice, m)
		w.send(alice, m)
	}},
	as(bob, "getMessages: the newest", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetMessages(ctx, catbird.GetMessages{ConvoID: live, Limit: 20, KeepUnread: true}))
	}),
	as(bob, "getMessages: the oldest", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return errorOf(a.GetMessages(ctx, catbird.GetMessages{ConvoID: live, Limit: 20, SinceSeq: new(int64(20 * w.round)), Deleted: true}))
	}),
	as(bob, "getPublicState", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		_, err := a.GetPublicState(ctx, live, 1)
		if catbird.NameOf(err) == conversation.PublicStateNotFound { // the conversation is plain, but both queries run
			return nil
		}
		return err
	}),
	as(bob, "getCommits", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.GetCommits(ctx, live, 1, new(int64(10))))
	}),
	as("did:plc:member2", "updateRead: an old message", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.UpdateRead(ctx, live, int64(10+10*w.round))
	}),
	as("did:plc:member3", "updateRead: the newest message", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.UpdateRead(ctx, live, int64(w.log+w.round*10))
	}),
	as(alice, "deleteMessages: an old one", members, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.DeleteMessages(ctx, live, int64(6+2*w.round))
	}),
	as(alice, "deleteMessages: as an admin", members, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.DeleteMessages(ctx, live, int64(7+2*w.round))
	}),
	// The first round looks up that member's position.
	{"deleteMessages: with a member of release 0.3", members, func(w *world) {
		w.measure(func(ctx context.Context) error { return w.caller(alice).DeleteMessages(ctx, idle, int64(6+2*w.round)) })
	}},
	call("reportMessage", 0, func(ctx context.Context, w *world) (err error) {
		w.report, err = w.api.As(fmt.Sprint("did:plc:member", 4+w.round)).ReportMessage(ctx, catbird.ReportMessage{ConvoID: live, Seq: 2, Content: reportedContent})
		return err
	}),
}

func (w *world) upload(ctx context.Context, convo string) (id string, err error) {
	return w.api.As(alice).Upload(ctx, convo, strings.NewReader("file"), 4)
}

func (w *world) messageWithFile() catbird.SendMessage {
	m := w.message(live)
	m.Attachments = []string{must(w.upload(w.Context(), live))}
	return m
}

var fileSteps = []step{
	call("createUpload", 0, func(ctx context.Context, w *world) error { return errorOf(w.upload(ctx, live)) }),
	{"sendMessage: with a file", 0, func(w *world) { w.send(alice, w.messageWithFile()) }},
	{"getDownload", 0, func(w *world) {
		m := w.messageWithFile()
		w.send(alice, m)
		w.measure(func(ctx context.Context) error {
			return w.caller(bob).Download(ctx, live, m.Attachments[0], &bytes.Buffer{})
		})
	}},
	{"deleteUpload", 0, func(w *world) {
		id := must(w.upload(w.Context(), ""))
		w.measure(func(ctx context.Context) error { return w.caller(alice).DeleteUpload(ctx, "", id) })
	}},
	as(alice, "putBackup", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		part, err := a.UploadToBackup(ctx, w.id(0)[:32], strings.NewReader("part"), 4)
		return errors.Join(err, a.PutBackup(ctx, w.id(0)[:32], 1, []byte("manifest"), part))
	}),
	as(alice, "getBackups", 0, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return errors.Join(errorOf(a.GetBackups(ctx, "")), errorOf(a.GetBackups(ctx, w.id(0)[:32])))
	}),
	as(alice, "deleteBackup", 0, func(ctx context.Context, w *world, a *catbird.Caller) error { return a.DeleteBackup(ctx, w.id(0)[:32]) }),
}

// erasable creates an account with a small conversation.
func (w *world) erasable(n int) string {
	did := fmt.Sprint("did:plc:erased", n, "x", w.round)
	a := w.caller(did)
	check(w.T, w.publish(w.Context(), a, did))
	must(a.CreateConvo(w.Context(), catbird.CreateConvo{GroupID: w.id(n), CipherSuite: suite, InitialMembers: []string{w.did(newcomer)}}))
	must(a.SendMessage(w.Context(), catbird.SendMessage{ConvoID: w.id(n), Ciphertext: []byte("hello")}))
	return did
}

// erase measures a request that erases an account, and the erasure.
func (w *world) erase(request func(context.Context) error) {
	w.measure(func(ctx context.Context) error {
		err := request(ctx)
		if err == nil {
			<-w.erased
		}
		return err
	})
}

var accountSteps = []step{
	as(alice, "blockAccount", convos, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.BlockAccount(ctx, w.did(newcomer))
	}),
	as(alice, "getBlocks", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetBlocks(ctx, 20, "")) }),
	as(alice, "unblockAccount", convos, func(ctx context.Context, w *world, a *catbird.Caller) error {
		return a.UnblockAccount(ctx, w.did(newcomer))
	}),
	as(alice, "exportAccount", convos, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return errorOf(a.ExportAccount(ctx, 100, ""))
	}),
	{"deleteAccount", 0, func(w *world) {
		did := w.erasable(3)
		w.erase(func(ctx context.Context) error { return w.api.As(did).DeleteAccount(ctx, did) })
	}},
}

// route returns a step that calls a route of the admin API.
func route(name string, grows dimension, path, body string) step {
	return call(name, grows, func(ctx context.Context, w *world) error {
		method, _, _ := strings.Cut(name, " ")
		target := strings.NewReplacer("{report}", w.report, "{newcomer}", w.did(newcomer)).Replace(path)
		return errorOf(w.admin.Request(ctx, method, target, strings.NewReader(body)))
	})
}

func wantInvalid(err error) error {
	if err == nil || !strings.Contains(err.Error(), string(conversation.InvalidRequest)) {
		return errors.Join(errors.New("want InvalidRequest"), err)
	}
	return nil
}

var adminSteps = []step{
	route("GET /node", 0, "/node", ""),
	route("GET /growth", data|members|convos, "/growth", ""), // its sample has a fixed size, which these logs do not reach
	route("GET /service", 0, "/service", ""),
	route("GET /cluster", 0, "/cluster", ""),
	route("GET /cluster/owner", 0, "/cluster/owner?convoId="+live, ""),
	call("DELETE /cluster/nodes/{name}", 0, func(ctx context.Context, w *world) error {
		return wantInvalid(errorOf(w.admin.Forget(ctx, "unknown")))
	}),
	route("GET /flags", 0, "/flags", ""),
	route("PUT /flags", 0, "/flags", `{"actorSystem": true}`),
	route("GET /rollout", 0, "/rollout", ""),
	route("POST /rollout", 0, "/rollout", `{"action": "reset"}`),
	route("DELETE /drain", 0, "/drain", ""),
	route("GET /actors", 0, "/actors", ""),
	route("GET /traffic", 0, "/traffic?duration=1ms", ""),
	route("GET /settings", 0, "/settings", ""),
	route("GET /jobs", 0, "/jobs", ""),
	route("GET /log-level", 0, "/log-level", ""),
	call("PUT /log-level", 0, func(ctx context.Context, w *world) error {
		return wantInvalid(errorOf(w.admin.SetLogLevel(ctx, "loud", 1)))
	}),
	route("GET /profiles/{name}", 0, "/profiles/goroutine", ""),
	route("GET /readiness", 0, "/readiness", ""),
	route("GET /metrics", 0, "/metrics", ""),
	route("GET /integrity", data|convos, "/integrity", ""),
	route("GET /conversations/{convoId}", data|members, "/conversations/"+live, ""),
	route("GET /accounts/{did}", convos, "/accounts/"+alice, ""),
	route("GET /accounts/{did}: in a conversation", convos|members, "/accounts/"+alice+"?convoId="+live, ""),
	route("GET /accounts/{did}/activity", 0, "/accounts/"+alice+"/activity", ""),
	route("GET /exports/{did}", convos, "/exports/"+alice, ""),
	route("GET /erasures/{did}", 0, "/erasures/"+alice, ""),
	{"PUT /erasures/{did}", 0, func(w *world) {
		did := w.erasable(4)
		w.erase(func(ctx context.Context) error {
			return errorOf(w.admin.Request(ctx, http.MethodPut, "/erasures/"+did, nil))
		})
	}},
	route("GET /reports", 0, "/reports", ""),
	route("GET /reports/{id}", 0, "/reports/{report}", ""),
	call("GET /reports/{id}/files/{number}", 0, func(ctx context.Context, w *world) error {
		// The report has no file, so the second call makes the query that the route would make for a file.
		return errors.Join(wantInvalid(errorOf(w.admin.ReportedFile(ctx, w.report, 1))), errorOf(w.store.FindKeptUpload(ctx, otherID(1)[:16], otherID(1))))
	}),
	route("POST /reports/{id}/close", 0, "/reports/{report}/close", `{}`),
	route("GET /bans", 0, "/bans", ""),
	route("PUT /bans/{account}", data, "/bans/{newcomer}", `{}`),
	route("DELETE /bans/{account}", data, "/bans/{newcomer}", ""),
	route("PUT /allowed/{account}", data, "/allowed/{newcomer}", ""),
	route("GET /allowed", 0, "/allowed", ""),
	route("GET /handles", 0, "/handles?did=did:plc:nobody", ""),
	route("DELETE /allowed/{account}", data, "/allowed/{newcomer}", ""),
	route("GET /decisions", data, "/decisions", ""),
	call("POST /decisions", data, func(ctx context.Context, w *world) error {
		return wantInvalid(errorOf(w.admin.ResolveDecisions(ctx, admin.Resolution{Repeat: 1}))) // no decision is pending
	}),
	call("POST /decisions: what it does for each", 0, func(ctx context.Context, w *world) error {
		return w.store.ApplyDecision(ctx, persistence.Decision{Account: w.did(newcomer) + "lost", Action: persistence.ActionBan, At: time.Now()})
	}),
	route("GET /files", 0, "/files", ""),
	route("POST /files/take", 0, "/files/take", `{"force": true}`),
	route("POST /files/sweep", 0, "/files/sweep", `{}`),
}
