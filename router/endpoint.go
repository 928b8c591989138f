package router

import (
	"net/http"
	"reflect"

	"catbird/conversation"
	"catbird/router/xrpc"
)

// Prefix is the common prefix of all method names (NSIDs) of the API.
const Prefix = "blue.catbird.mls."

// endpoints returns the table of all endpoints. To add one, write its function and
// add a line here.
func endpoints() []endpoint {
	return []endpoint{
		procedure("createSession", opCreateSession, maxBodyDefault, (*Router).createSession),
		procedure("deleteSession", opDeleteSession, maxBodyDefault, (*Router).deleteSession),
		procedure("createConvo", conversation.OpCreate, maxBodyMembers, (*Router).createConvo),
		procedure("addMembers", conversation.OpAddMembers, maxBodyMembers, (*Router).addMembers),
		procedure("leaveConvo", conversation.OpLeave, maxBodyCommit, (*Router).leaveConvo),
		procedure("commit", conversation.OpCommit, maxBodyCommit, (*Router).commit),
		procedure("sendMessage", conversation.OpSend, maxBodyMessage, (*Router).sendMessage),
		query("getMessages", conversation.OpGetMessages, (*Router).getMessages),
		procedure("updateRead", opUpdateRead, maxBodyDefault, (*Router).updateRead),
		query("getEpoch", conversation.OpGetEpoch, (*Router).getEpoch),
		query("getCommits", opGetCommits, (*Router).getCommits),
		query("getConvos", opGetConvos, (*Router).getConvos),
		query("getWelcome", opGetWelcome, (*Router).getWelcome),
		procedure("confirmWelcome", opConfirmWelcome, maxBodyDefault, (*Router).confirmWelcome),
		procedure("publishKeyPackage", conversation.OpPublishKeyPackage, maxBodyKeyPackage, (*Router).publishKeyPackage),
		query("getKeyPackages", opGetKeyPackages, (*Router).getKeyPackages),
		procedure("publishKeyPackages", "publish_key_packages", maxBodyKeyPackages, (*Router).publishKeyPackages),
		query("listKeyPackages", "list_key_packages", (*Router).listKeyPackages),
		query("getDevices", "get_devices", (*Router).getDevices),
		procedure("removeDevice", "remove_device", maxBodyDefault, (*Router).removeDevice),
		query("getMembers", "get_members", (*Router).getMembers),
		query("getGroupInfo", "get_group_info", (*Router).getGroupInfo),
		query("getWelcomes", "get_welcomes", (*Router).getWelcomes),
		procedure("acceptConvo", "accept_convo", maxBodyDefault, (*Router).acceptConvo),
		procedure("replaceConvo", conversation.OpReplace, maxBodyDefault, (*Router).replaceConvo),
		procedure("sendEphemeral", opSendEphemeral, maxBodyDefault, (*Router).sendEphemeral),
		subscription("subscribeEvents", opSubscribeEvents, (*Router).subscribeEvents),
	}
}

// endpoint is one method of the API.
type endpoint struct {
	name          string          // without Prefix; "" for requests that match no endpoint
	op            conversation.Op // the name in logs and metrics
	method        string          // HTTP method
	maxBody       int64           // bytes
	input, output reflect.Type    // compared with the API's documentation by tests
	// serve decodes the input and calls the endpoint's function.
	serve func(rt *Router, r *request) (output any, err error)
}

func (e *endpoint) nsid() string { return Prefix + e.name }

// Operations that are not commands of package conversation.
const (
	opCreateSession  conversation.Op = "create_session"
	opDeleteSession  conversation.Op = "delete_session"
	opGetCommits     conversation.Op = "get_commits"
	opGetConvos      conversation.Op = "get_convos"
	opUpdateRead     conversation.Op = "update_read"
	opGetWelcome     conversation.Op = "get_welcome"
	opConfirmWelcome conversation.Op = "confirm_welcome"
	opGetKeyPackages conversation.Op = "get_key_packages"
	opUnknown        conversation.Op = "unknown"

	opSendEphemeral   conversation.Op = "send_ephemeral"
	opSubscribeEvents conversation.Op = "subscribe_events"
)

// Maximum body sizes: the largest MLS objects of an endpoint in base64, plus room
// for escape sequences and the other fields.
const (
	maxBodyDefault     = 64 << 10
	maxBodyKeyPackage  = conversation.MaxKeyPackage*3/2 + maxBodyDefault
	maxBodyKeyPackages = conversation.MaxKeyPackages*conversation.MaxKeyPackage*7/5 + maxBodyKeyPackage
	maxBodyMessage     = conversation.MaxMessage*7/5 + maxBodyDefault
	maxBodyCommit      = (conversation.MaxCommit+conversation.MaxGroupInfo)*7/5 + maxBodyDefault
	maxBodyMembers     = (conversation.MaxCommit+conversation.MaxWelcome+conversation.MaxGroupInfo)*7/5 + 4*maxBodyDefault
)

// query returns an endpoint that is called with GET and URL parameters.
func query[In, Out any](name string, op conversation.Op, f func(*Router, *request, *In) (Out, error)) endpoint {
	decoder := xrpc.NewQueryDecoder[In]()
	return endpoint{
		name: name, op: op, method: http.MethodGet,
		input: reflect.TypeFor[In](), output: reflect.TypeFor[Out](),
		serve: func(rt *Router, r *request) (any, error) {
			in := new(In)
			if err := decoder.Decode(r.http.URL.RawQuery, in); err != nil {
				return nil, err
			}
			return f(rt, r, in)
		},
	}
}

// subscription returns an endpoint that turns the request into a WebSocket. It has no output.
func subscription[In any](name string, op conversation.Op, f func(*Router, *request, *In) error) endpoint {
	e := query(name, op, func(rt *Router, r *request, in *In) (any, error) { return nil, f(rt, r, in) })
	e.output = nil
	return e
}

// procedure returns an endpoint that is called with POST and a JSON body. If In has no
// required fields, the body may be empty.
func procedure[In, Out any](name string, op conversation.Op, maxBody int64, f func(*Router, *request, *In) (Out, error)) endpoint {
	decoder := xrpc.NewBodyDecoder[In]()
	needsBody := decoder.Decode([]byte("{}"), new(In)) != nil
	return endpoint{
		name: name, op: op, method: http.MethodPost, maxBody: maxBody,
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
			r.changing = true
			return f(rt, r, in)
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
