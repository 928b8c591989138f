package router

import (
	"net/http"
	"reflect"
	"regexp"
	"strings"

	"catbird/conversation"
	"catbird/router/xrpc"
)

// Prefix is the common prefix of all method names (NSIDs) of the API.
const Prefix = "blue.catbird.mls."

// endpoints returns the table of all endpoints. After a change, run make api.
func endpoints() []endpoint {
	return []endpoint{
		procedure("createSession", maxBodyDefault, (*Router).createSession),
		procedure("deleteSession", maxBodyDefault, (*Router).deleteSession),
		procedure("createConvo", maxBodyMembers, (*Router).createConvo),
		procedure("addMembers", maxBodyMembers, (*Router).addMembers),
		procedure("leaveConvo", maxBodyCommit, (*Router).leaveConvo),
		procedure("commit", maxBodyCommit, (*Router).commit),
		frequentProcedure("sendMessage", maxBodyMessage, (*Router).sendMessage),
		procedure("deleteMessages", maxBodyDefault, (*Router).deleteMessages),
		procedure("reportMessage", maxBodyMessage, (*Router).reportMessage),
		query("getMessages", (*Router).getMessages),
		frequentProcedure("updateRead", maxBodyDefault, (*Router).updateRead),
		query("getEpoch", (*Router).getEpoch),
		query("getCommits", (*Router).getCommits),
		query("getConvos", (*Router).getConvos),
		query("getWelcome", (*Router).getWelcome),
		procedure("confirmWelcome", maxBodyDefault, (*Router).confirmWelcome),
		procedure("publishKeyPackage", maxBodyKeyPackage, (*Router).publishKeyPackage),
		query("getKeyPackages", (*Router).getKeyPackages),
		procedure("publishKeyPackages", maxBodyKeyPackages, (*Router).publishKeyPackages),
		query("listKeyPackages", (*Router).listKeyPackages),
		query("getDevices", (*Router).getDevices),
		query("getDeviceState", (*Router).getDeviceState),
		frequentProcedure("getUpdates", maxBodyUpdates, (*Router).getUpdates),
		procedure("removeDevice", maxBodyDefault, (*Router).removeDevice),
		procedure("createHistoryRequest", maxBodyDefault, (*Router).createHistoryRequest),
		query("getHistoryRequests", (*Router).getHistoryRequests),
		procedure("updateHistoryRequest", maxBodyDefault, (*Router).updateHistoryRequest),
		procedure("deleteHistoryRequest", maxBodyDefault, (*Router).deleteHistoryRequest),
		query("getMembers", (*Router).getMembers),
		query("getDirect", (*Router).getDirect),
		query("getReachable", (*Router).getReachable),
		query("getGroupInfo", (*Router).getGroupInfo),
		query("getPublicState", (*Router).getPublicState).withCost(publicStateCost),
		procedure("putBookmark", maxBodyBookmark, (*Router).putBookmark),
		query("getBookmark", (*Router).getBookmark),
		procedure("putNotice", maxBodyDefault, (*Router).putNotice),
		query("getNotices", (*Router).getNotices),
		query("getWelcomes", (*Router).getWelcomes),
		procedure("acceptConvo", maxBodyDefault, (*Router).acceptConvo),
		procedure("replaceConvo", maxBodyDefault, (*Router).replaceConvo),
		procedure("putLink", maxBodyDefault, (*Router).putLink),
		procedure("deleteLink", maxBodyDefault, (*Router).deleteLink),
		query("getLinks", (*Router).getLinks),
		procedure("requestToJoin", maxBodyDefault, (*Router).requestToJoin),
		procedure("refuseJoinRequest", maxBodyDefault, (*Router).refuseJoinRequest),
		procedure("blockAccount", maxBodyDefault, (*Router).blockAccount),
		procedure("unblockAccount", maxBodyDefault, (*Router).unblockAccount),
		query("getBlocks", (*Router).getBlocks),
		procedure("muteConvo", maxBodyDefault, (*Router).muteConvo),
		procedure("unmuteConvo", maxBodyDefault, (*Router).unmuteConvo),
		procedure("archiveConvo", maxBodyDefault, (*Router).archiveConvo),
		procedure("unarchiveConvo", maxBodyDefault, (*Router).unarchiveConvo),
		query("getOutdated", (*Router).getOutdated),
		query("getPushKey", (*Router).getPushKey),
		procedure("putPushSubscription", maxBodyDefault, (*Router).putPushSubscription),
		procedure("deletePushSubscription", maxBodyDefault, (*Router).deletePushSubscription),
		procedure("testPush", maxBodyDefault, (*Router).testPush),
		procedure("createUpload", maxBodyDefault, (*Router).createUpload),
		query("getDownload", (*Router).getDownload),
		procedure("deleteUpload", maxBodyDefault, (*Router).deleteUpload),
		procedure("putBackup", maxBodyBackup, (*Router).putBackup),
		query("getBackups", (*Router).getBackups),
		procedure("deleteBackup", maxBodyDefault, (*Router).deleteBackup),
		query("exportAccount", (*Router).exportAccount),
		procedure("deleteAccount", maxBodyDefault, (*Router).deleteAccount),
		frequentProcedure("sendEphemeral", maxBodyDefault, (*Router).sendEphemeral),
		subscription("subscribeEvents", (*Router).subscribeEvents),
	}
}

// endpoint is one method of the API.
type endpoint struct {
	name          string          // without Prefix; "" for requests that match no endpoint
	nsid          string          // with Prefix
	op            conversation.Op // the name in logs and metrics
	method        string          // HTTP method
	maxBody       int64           // bytes
	cost          int             // as how many requests it counts toward the rate limit; 0 means 1
	input, output reflect.Type    // for Describe
	// serve decodes the input and calls the endpoint's function.
	serve func(rt *Router, r *request) (output any, err error)
}

func (e endpoint) withCost(cost int) endpoint {
	e.cost = cost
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

// query returns an endpoint that is called with GET and URL parameters.
func query[In, Out any](name string, f func(*Router, *request, *In) (Out, error)) endpoint {
	decoder := xrpc.NewQueryDecoder[In]()
	return endpoint{
		name: name, nsid: Prefix + name, op: opOf(name), method: http.MethodGet,
		input: reflect.TypeFor[In](), output: reflect.TypeFor[Out](),
		serve: func(rt *Router, r *request) (any, error) {
			in := new(In)
			if err := decoder.Decode(r.http.URL.RawQuery, in); err != nil {
				return nil, err
			}
			if err := rt.checkDeviceScope(r, in); err != nil {
				return nil, err
			}
			out, err := f(rt, r, in)
			return &out, err
		},
	}
}

// subscription returns an endpoint that turns the request into a WebSocket. It has no output.
func subscription[In any](name string, f func(*Router, *request, *In) error) endpoint {
	e := query(name, func(rt *Router, r *request, in *In) (any, error) { return nil, f(rt, r, in) })
	e.output = nil
	return e
}

// procedure returns an endpoint that is called with POST and a JSON body. If In has no
// required fields, the body may be empty. Once the body has arrived, it checks in the store that the
// token is not revoked.
func procedure[In, Out any](name string, maxBody int64, f func(*Router, *request, *In) (Out, error)) endpoint {
	return frequentProcedure(name, maxBody, func(rt *Router, r *request, in *In) (out Out, err error) {
		if err := rt.recheckToken(r); err != nil {
			return out, err
		}
		return f(rt, r, in)
	})
}

// frequentProcedure is like procedure, but relies on the verifier's cache, like a query.
func frequentProcedure[In, Out any](name string, maxBody int64, f func(*Router, *request, *In) (Out, error)) endpoint {
	decoder := xrpc.NewBodyDecoder[In]()
	needsBody := decoder.Decode([]byte("{}"), new(In)) != nil
	return endpoint{
		name: name, nsid: Prefix + name, op: opOf(name), method: http.MethodPost, maxBody: maxBody,
		input: reflect.TypeFor[In](), output: reflect.TypeFor[Out](),
		serve: func(rt *Router, r *request) (any, error) {
			body, err := rt.readBody(r)
			if err != nil {
				return nil, err
			}
			in := new(In)
			if body.Len() > 0 || needsBody {
				err = decoder.Decode(body.Bytes(), in)
			}
			putBuffer(body)
			if err != nil {
				return nil, err
			}
			if err := rt.checkDeviceScope(r, in); err != nil {
				return nil, err
			}
			r.mayHaveWritten = true
			out, err := f(rt, r, in)
			return &out, err
		},
	}
}

// unknownEndpoint and wrongMethod serve requests that match no endpoint.
var (
	unknownEndpoint = endpoint{op: opUnknown, serve: func(*Router, *request) (any, error) {
		return nil, conversation.NewError(conversation.MethodNotFound, "there is no such method")
	}}
	wrongMethod = endpoint{op: opUnknown, serve: func(_ *Router, r *request) (any, error) {
		return nil, conversation.NewError(conversation.InvalidRequest, "use HTTP method %s", r.writer.Header().Get("Allow"))
	}}
)
