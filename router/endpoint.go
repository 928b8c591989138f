package router

import (
	"net/http"
	"reflect"
	"regexp"
	"strings"

	"catbird/conversation"
	"catbird/internal/stage"
	"catbird/router/xrpc"
)

// Prefix is the common prefix of all method names (NSIDs) of the API.
const Prefix = "blue.catbird.mls."

// endpoints returns the table of all endpoints. A row has the name, the handler, the [class] under overload, for POST
// the size of the largest body, for a procedure its [scope], and then any [trait]. After a change, run make api.
func endpoints() []endpoint {
	return []endpoint{
		procedure("createSession", (*Router).createSession, classOpening, maxBodyDefault,
			ownDevice(func(in *createSessionInput) string { return in.DeviceID }), freshStatus, admitsVisitors),
		procedure("deleteSession", (*Router).deleteSession, classRemoval, maxBodyDefault, anyDevice, whileRefused, whileErasing),
		procedure("createConvo", (*Router).createConvo, classOrdinary, maxBodyMembers, anyDevice),
		procedure("addMembers", (*Router).addMembers, classOrdinary, maxBodyMembers, anyDevice),
		procedure("leaveConvo", (*Router).leaveConvo, classRemoval, maxBodyCommit, anyDevice),
		procedure("commit", (*Router).commit, classRemoval, maxBodyCommit, anyDevice), // the handler treats a key update as classOrdinary
		procedure("sendMessage", (*Router).sendMessage, classSend, maxBodyMessage, anyDevice, frequent),
		procedure("deleteMessages", (*Router).deleteMessages, classRemoval, maxBodyDefault, anyDevice),
		procedure("reportMessage", (*Router).reportMessage, classOrdinary, maxBodyMessage, anyDevice),
		query("getMessages", (*Router).getMessages, classSend, hintWithConvo, largeRead),
		procedure("updateRead", (*Router).updateRead, classOrdinary, maxBodyDefault, anyDevice, frequent).withCall((*Router).callUpdateRead),
		query("getEpoch", (*Router).getEpoch, classSend),
		query("getCommits", (*Router).getCommits, classSend, largeRead),
		query("getConvos", (*Router).getConvos, classOrdinary, queued, largeRead),
		query("getWelcome", (*Router).getWelcome, classOrdinary, largeRead),
		procedure("confirmWelcome", (*Router).confirmWelcome, classOrdinary, maxBodyDefault,
			ownDevice(func(in *confirmWelcomeInput) string { return in.DeviceID })),
		procedure("publishKeyPackage", (*Router).publishKeyPackage, classOrdinary, maxBodyKeyPackage, anyDevice, needsServiceToken),
		query("getKeyPackages", (*Router).getKeyPackages, classOrdinary, largeRead),
		procedure("publishKeyPackages", (*Router).publishKeyPackages, classOrdinary, maxBodyKeyPackages,
			ownDevice(func(in *publishKeyPackagesInput) string { return in.DeviceID })),
		query("listKeyPackages", (*Router).listKeyPackages, classOrdinary),
		query("getDevices", (*Router).getDevices, classOrdinary, queued),
		query("getDeviceState", (*Router).getDeviceState, classOrdinary, queued),
		postQuery("getUpdates", (*Router).getUpdates, classOpening, maxBodyUpdates, queued, largeRead),
		procedure("removeDevice", (*Router).removeDevice, classRemoval, maxBodyDefault,
			ownDevice(func(in *removeDeviceInput) string { return in.DeviceID }), whileRefused, ownLimits),
		procedure("createHistoryRequest", (*Router).createHistoryRequest, classOrdinary, maxBodyDefault,
			ownDevice(func(in *createHistoryRequestInput) string { return in.DeviceID })),
		query("getHistoryRequests", (*Router).getHistoryRequests, classOrdinary),
		procedure("updateHistoryRequest", (*Router).updateHistoryRequest, classOrdinary, maxBodyDefault,
			ownDevice(func(in *updateHistoryRequestInput) string { return in.DeviceID })),
		procedure("deleteHistoryRequest", (*Router).deleteHistoryRequest, classOrdinary, maxBodyDefault, anyDevice),
		query("getMembers", (*Router).getMembers, classSend),
		query("getDirect", (*Router).getDirect, classOrdinary),
		query("getReachable", (*Router).getReachable, classOrdinary),
		query("getGroupInfo", (*Router).getGroupInfo, classOrdinary, largeRead),
		query("getPublicState", (*Router).getPublicState, classOrdinary, largeRead).withCost(publicStateCost),
		procedure("putBookmark", (*Router).putBookmark, classOrdinary, maxBodyBookmark, anyDevice),
		query("getBookmark", (*Router).getBookmark, classOrdinary),
		procedure("putNotice", (*Router).putNotice, classOrdinary, maxBodyDefault, anyDevice),
		query("getNotices", (*Router).getNotices, classOrdinary),
		query("getWelcomes", (*Router).getWelcomes, classOrdinary),
		procedure("acceptConvo", (*Router).acceptConvo, classOrdinary, maxBodyDefault, anyDevice),
		procedure("replaceConvo", (*Router).replaceConvo, classOrdinary, maxBodyDefault, anyDevice),
		procedure("putLink", (*Router).putLink, classOrdinary, maxBodyDefault, (*Router).checkLinkSigner),
		procedure("deleteLink", (*Router).deleteLink, classRemoval, maxBodyDefault, anyDevice),
		query("getLinks", (*Router).getLinks, classOrdinary),
		procedure("requestToJoin", (*Router).requestToJoin, classOrdinary, maxBodyDefault, anyDevice),
		procedure("refuseJoinRequest", (*Router).refuseJoinRequest, classOrdinary, maxBodyDefault, anyDevice),
		procedure("blockAccount", (*Router).blockAccount, classRemoval, maxBodyDefault, anyDevice),
		procedure("unblockAccount", (*Router).unblockAccount, classOrdinary, maxBodyDefault, anyDevice),
		query("getBlocks", (*Router).getBlocks, classOrdinary),
		procedure("muteConvo", (*Router).muteConvo, classOrdinary, maxBodyDefault, anyDevice),
		procedure("unmuteConvo", (*Router).unmuteConvo, classOrdinary, maxBodyDefault, anyDevice),
		procedure("archiveConvo", (*Router).archiveConvo, classOrdinary, maxBodyDefault, anyDevice),
		procedure("unarchiveConvo", (*Router).unarchiveConvo, classOrdinary, maxBodyDefault, anyDevice),
		query("getOutdated", (*Router).getOutdated, classHint),
		query("getPushKey", (*Router).getPushKey, classOrdinary),
		procedure("putPushSubscription", (*Router).putPushSubscription, classOrdinary, maxBodyDefault,
			ownDevice(func(in *putPushSubscriptionInput) string { return in.DeviceID })),
		procedure("deletePushSubscription", (*Router).deletePushSubscription, classOrdinary, maxBodyDefault,
			ownDevice(func(in *deletePushSubscriptionInput) string { return in.DeviceID })),
		procedure("testPush", (*Router).testPush, classOrdinary, maxBodyDefault,
			ownDevice(func(in *testPushInput) string { return in.DeviceID })),
		procedure("createUpload", (*Router).createUpload, classOpening, maxBodyDefault,
			ownBackup(func(in *createUploadInput) string { return in.BackupID })),
		query("getDownload", (*Router).getDownload, classOrdinary),
		procedure("deleteUpload", (*Router).deleteUpload, classOrdinary, maxBodyDefault, anyDevice),
		procedure("putBackup", (*Router).putBackup, classOrdinary, maxBodyBackup, (*Router).checkDeviceAndBackup),
		query("getBackups", (*Router).getBackups, classOpening),
		procedure("deleteBackup", (*Router).deleteBackup, classOrdinary, maxBodyDefault,
			ownBackup(func(in *deleteBackupInput) string { return in.BackupID })),
		query("exportAccount", (*Router).exportAccount, classOrdinary, needsServiceToken, whileRefused, largeRead),
		procedure("deleteAccount", (*Router).deleteAccount, classRemoval, maxBodyDefault, anyDevice, needsServiceToken, whileRefused, whileErasing),
		procedure("sendEphemeral", (*Router).sendEphemeral, classHint, maxBodyDefault, anyDevice, frequent).withCall((*Router).callSendEphemeral),
		subscription("subscribeEvents", (*Router).subscribeEvents, classOpening, queued),
	}
}

// trait is a way in which the router treats an endpoint differently from most.
type trait uint16

const (
	// noToken lets anybody call the endpoint, within the rate limit of their address.
	noToken trait = 1 << iota
	// needsServiceToken refuses a session that a device's key has started, because the endpoint acts for the whole
	// account or for its default device.
	needsServiceToken
	// frequent makes a procedure rely on the verifier's cache, like a query. Other procedures check in the store that
	// the token is not revoked.
	frequent
	// whileRefused serves accounts that are banned, not allowed or inactive, so that they keep control of their data.
	whileRefused
	// whileErasing also lets an account that is being erased through the gate.
	whileErasing
	// freshStatus looks up whether the account is active, however recent the last lookup is.
	freshStatus
	// admitsVisitors passes the request of an unlisted account to the handler, because a link in it could let the
	// account in. The handler must call admitVisitor if request.unlisted is set.
	admitsVisitors
	// ownLimits counts the requests apart from the account's others, so that a stolen device cannot keep its owner from
	// removing it.
	ownLimits
	// queued makes the requests wait in [connects], because every client sends them when it connects.
	queued
	// hintWithConvo lowers the class to classHint if the parameter withConvo is true, as it is for a notification.
	hintWithConvo
	// largeRead limits how many requests read at a time, because each may load many MiB before it can reserve them.
	largeRead
)

// endpoint is one method of the API.
type endpoint struct {
	name          string          // without Prefix
	nsid          string          // with Prefix; "" for requests that match no endpoint
	op            conversation.Op // the name in logs and metrics
	method        string          // HTTP method
	class         class
	traits        trait
	maxBody       int64        // bytes
	cost          int          // as how many requests it counts toward the rate limit; 0 means 1
	input, output reflect.Type // for Describe
	// serve decodes the input and calls the endpoint's function.
	serve func(rt *Router, r *request) (output any, err error)
	// serveCall serves a call over a subscription. It is nil if the endpoint takes no calls.
	serveCall func(*Router, *request, *call) error
}

func (e *endpoint) has(t trait) bool { return e.traits&t != 0 }

func (e endpoint) withCost(cost int) endpoint {
	e.cost = cost
	return e
}

func (e endpoint) withCall(serve func(*Router, *request, *call) error) endpoint {
	e.serveCall = serve
	return e
}

// opUnknown is the operation of requests that match no endpoint.
const opUnknown conversation.Op = "unknown"

var upperCaseLetter = regexp.MustCompile(`[A-Z]`)

// opOf returns the name of a method in logs and metrics: get_epoch for getEpoch.
func opOf(name string) conversation.Op {
	return conversation.Op(strings.ToLower(upperCaseLetter.ReplaceAllString(name, "_$0")))
}

// Maximum body sizes: the largest MLS objects of an endpoint in base64, plus room
// for escape sequences and the other fields.
const (
	maxBodyDefault     = 64 << 10
	maxBodyKeyPackage  = conversation.MaxKeyPackage*3/2 + maxBodyDefault
	maxBodyKeyPackages = conversation.MaxKeyPackages*conversation.MaxKeyPackage*7/5 + maxBodyKeyPackage
	maxBodyMessage     = conversation.MaxMessage*7/5 + maxBodyDefault
	maxBodyBookmark    = conversation.MaxRoster*7/5 + maxBodyDefault
	maxBodyBackup      = conversation.MaxManifest*7/5 + conversation.MaxBackupUploads*40 + maxBodyDefault
	maxBodyUpdates     = MaxKnown<<10 + maxBodyDefault
	maxBodyCommit      = (conversation.MaxCommit+conversation.MaxGroupInfo)*7/5 + maxBodyDefault
	maxBodyMembers     = (conversation.MaxCommit+conversation.MaxWelcome+conversation.MaxGroupInfo)*7/5 + 4*maxBodyDefault
)

// handler is the function of an endpoint.
type handler[In, Out any] = func(*Router, *request, *In) (Out, error)

func newEndpoint[In, Out any](name string, f handler[In, Out], c class, traits []trait, decode func(*Router, *request, *In) error) endpoint {
	e := endpoint{name: name, nsid: Prefix + name, op: opOf(name), class: c, input: reflect.TypeFor[In](), output: reflect.TypeFor[Out]()}
	for _, t := range traits {
		e.traits |= t
	}
	e.serve = func(rt *Router, r *request) (any, error) {
		in := new(In)
		if err := decode(rt, r, in); err != nil {
			return nil, err
		}
		if r.endpoint.has(needsServiceToken) && r.isKeySession() {
			return nil, errNeedsServiceToken
		}
		r.tracing.stages.Enter(stage.Store)
		if r.endpoint.has(largeRead) {
			if err := rt.inFlight.awaitRead(r); err != nil {
				return nil, err
			}
			defer rt.inFlight.endRead(r)
		}
		out, err := f(rt, r, in)
		return &out, err
	}
	return e
}

// query returns an endpoint that is called with GET and URL parameters.
func query[In, Out any](name string, f handler[In, Out], c class, traits ...trait) endpoint {
	decoder := xrpc.NewQueryDecoder[In]()
	e := newEndpoint(name, f, c, traits, func(_ *Router, r *request, in *In) error { return decoder.Decode(r.http.URL.RawQuery, in) })
	e.method = http.MethodGet
	return e
}

// subscription returns an endpoint that turns the request into a WebSocket. It has no output.
func subscription[In any](name string, f func(*Router, *request, *In) error, c class, traits ...trait) endpoint {
	e := query(name, func(rt *Router, r *request, in *In) (any, error) { return nil, f(rt, r, in) }, c, traits...)
	e.output = nil
	return e
}

// postQuery is like query, for an input that is too large for a URL. The endpoint is called with POST and a JSON
// body, which may be empty if In has no required fields.
func postQuery[In, Out any](name string, f handler[In, Out], c class, maxBody int64, traits ...trait) endpoint {
	decoder := xrpc.NewBodyDecoder[In]()
	needsBody := decoder.Decode([]byte("{}"), new(In)) != nil
	e := newEndpoint(name, f, c, traits, func(rt *Router, r *request, in *In) error {
		body, err := rt.readBody(r)
		if err != nil {
			return err
		}
		if body.Len() > 0 || needsBody {
			err = decoder.Decode(body.Bytes(), in)
		}
		putBuffer(body)
		return err
	})
	e.method, e.maxBody = http.MethodPost, maxBody
	return e
}

// procedure returns an endpoint that writes. It is called like a postQuery, and checks the scope and the token once the
// body has arrived.
func procedure[In, Out any](name string, f handler[In, Out], c class, maxBody int64, checkScope scope[In], traits ...trait) endpoint {
	return postQuery(name, func(rt *Router, r *request, in *In) (out Out, err error) {
		if r.isKeySession() {
			err = checkScope(rt, r, in)
		}
		if err == nil && !r.endpoint.has(frequent) {
			err = rt.recheckToken(r)
		}
		if err != nil {
			return out, err
		}
		r.mayHaveWritten = true
		return f(rt, r, in)
	}, c, maxBody, traits...)
}

// unknownEndpoint and wrongMethod serve requests that match no endpoint.
var (
	unknownEndpoint = endpoint{op: opUnknown, class: classOrdinary, traits: noToken, serve: func(*Router, *request) (any, error) {
		return nil, conversation.NewError(conversation.MethodNotFound, "there is no such method")
	}}
	wrongMethod = endpoint{op: opUnknown, class: classOrdinary, traits: noToken, serve: func(_ *Router, r *request) (any, error) {
		return nil, conversation.NewError(conversation.InvalidRequest, "use HTTP method %s", r.writer.Header().Get("Allow"))
	}}
)
