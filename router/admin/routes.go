package admin

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"catbird/conversation"
	"catbird/persistence"
	_ "catbird/router/ginmode" // no debug output
)

// handler returns a status and a body, or an error.
type handler func(r *http.Request) (status int, body any, err error)

// newRoutes returns the handler for all routes of the API. The comment of each route is its row in docs/admin.md.
func (a *API) newRoutes() http.Handler {
	engine := gin.New()
	engine.RedirectTrailingSlash = false
	engine.UseEscapedPath = true      // an escaped slash does not separate segments
	engine.UnescapePathValues = false // gin would turn "+" into a space
	engine.Use(a.reportErrors)
	// Status of the node, with its `subscriptions` and `maxSubscriptions`.
	a.route(engine, "GET /node", a.getNode)
	// What `catbirdctl status` needs: `did`, the public `url`, the largest `upload`, the `disk`, when a lack of space
	// last deleted old data (`evictedAt`), and the recently used
	// `push` services with their `failures`.
	a.route(engine, "GET /service", a.getService)
	// The size of the database in `bytes`, and an estimate of the `dailyBytes` that messages add.
	a.route(engine, "GET /growth", a.getGrowth)
	// All nodes as the queried node sees them. `activeActors`, `ringVersion` and `checks` are `null` if a node does not
	// respond within a second. `private` is `true` for a node that applies the list of allowed accounts.
	// `checks.problems` has the problems of a node's `/health`, one on each line. Each of the cluster's `findings` has a
	// `kind`, `node`, `text` and `advice`, and whether it is a `problem`. `absent` has the nodes that use the same
	// database but are not members, and those that have died. `variants` has the hidden settings that must agree but
	// differ: nodes with the same value have the same number.
	a.route(engine, "GET /cluster", a.getCluster)
	// Removes the finding that the named node has died.
	a.route(engine, "DELETE /cluster/nodes/{name}", limited(a.deleteNode))
	// For the parameter `convoId`, the node that `shouldOwn` the conversation, its `lease` in Redis, and its `claim` in
	// the database. The claim is authoritative, and `null` if no node has the conversation in memory. The three can
	// differ while a conversation moves. `leaseUnknown` is `true` if Redis did not respond.
	a.route(engine, "GET /cluster/owner", limited(a.getOwner))
	// `actorSystem` and `rolloutPercent`. During a [rollback](operations.md#turn-actors-off), `rollback` has its time `at`,
	// whether it has `ended` for this node, and whether it is `unsaved` in the database.
	a.route(engine, "GET /flags", a.getFlags)
	// Changes the given flags. Returns when the node has released the conversations that actors no longer serve. With the
	// parameter `all`, it stores `rolloutPercent`, and can start or end a rollback. Set `all` to the current time in
	// RFC 3339, and pass the same value to every node.
	a.route(engine, "PUT /flags", a.putFlags)
	// The [rollout](migration.md#turn-actors-on): its `state` (`none`, `running`, `held`, `paused`, `done`, `aborted` or
	// `rolledBack`) with a `reason`, the stored `percent`, the `steps`, the current `step` from 1 with its `secondsLeft`,
	// the measurements of `actors` and `direct`, the `criteria`, `duplicateEpochs`, and a `history`.
	a.route(engine, "GET /rollout", a.getRollout)
	// Applies the body's `action`: `start`, which can have `steps`, `pause`, `resume`, `advance` or `reset`.
	a.route(engine, "POST /rollout", a.postRollout)
	// The conversations in the node's memory. Each has the number of requests in its `mailbox`, and is `trusted` if the
	// node may answer from memory. Parameters: `limit` (1 to 1000, default 100), `cursor`.
	a.route(engine, "GET /actors", a.getActors)
	// Counts the node's client requests for `duration` (default `2s`, at most `1m`). The `total`, and the busiest
	// `conversations` and `accounts`, have `requests`, `writes`, `errors`, their total `seconds` and `maxSeconds`, and the
	// `queue` of writes at the end. A conversation has an `owner` if actors serve it.
	a.route(engine, "GET /traffic", a.getTraffic)
	// The settings that apply now, by name, without secrets.
	a.route(engine, "GET /settings", a.getSettings)
	// The node's background `jobs`. Each has a `name`, its usual interval in `everySeconds`, and whether it is `running`
	// and `onePerCluster`. Its `lastRun` on this node is `null`, or has `startedAt`, `seconds` and, if it failed, `error`.
	a.route(engine, "GET /jobs", a.getJobs)
	// The current `level` and the `configured` one. If they differ, `until` is when the configured level returns.
	a.route(engine, "GET /log-level", a.getLogLevel)
	// Applies the body's `level` for its `duration` (default `15m`, at most `24h`). An empty `level` restores the
	// configured one.
	a.route(engine, "PUT /log-level", a.putLogLevel)
	// A profile for `go tool pprof`: `heap`, `allocs`, `goroutine` or `threadcreate`, or a recording of `cpu`, `mutex` or
	// `block` for `duration` (default `10s`, at most `1m`). The last two include their earlier recordings.
	a.route(engine, "GET /profiles/{name}", a.getProfile)
	// The body of `/health/ready`, always with status 200.
	a.route(engine, "GET /readiness", a.getReadiness)
	// The same text as `/metrics` on `SERVER_PORT`.
	a.route(engine, "GET /metrics", a.getMetrics)
	// Counts and up to 10 examples each of `duplicateEpochs`, `missingEpochs`, `sequenceGaps`, `epochMismatches` (a
	// conversation disagrees with its log), and `missingFiles` if there are any. Parameter: `since`, such as `48h` or
	// `7d`.
	a.route(engine, "GET /integrity", a.getIntegrity)
	// Creator, members with unread counts, `leftAt` of former members, and the number of messages and commits by epoch.
	a.route(engine, "GET /conversations/{convoId}", limited(a.getConversation))
	// The account's `devices`, what it has `used` of its `limits`, its `ban`, why it is `refused`, and its latest
	// `conversations`. With the parameter `convoId`, it has only that conversation, and the account's `membership` in it.
	a.route(engine, "GET /accounts/{did}", a.forAccount(a.getAccount))
	// What only this node has about the account: the devices that are `connected`, and the last `pushes` to its devices.
	a.route(engine, "GET /accounts/{did}/activity", a.forAccount(a.getActivity))
	// A page of what is stored about the account. Parameter: `cursor`.
	a.route(engine, "GET /exports/{did}", a.forAccount(a.getExport))
	// Whether the server is `erasing` the account, with the `step` and `requestedAt`. After the erasure, `erasing` is
	// `false`.
	a.route(engine, "GET /erasures/{did}", a.forAccount(a.getErasure))
	// Starts the erasure of the account, which cannot be undone.
	a.route(engine, "PUT /erasures/{did}", a.forAccount(a.putErasure))
	// A page of open reports, or of all reports with `closed=true`. Pass `cursor` for the next page.
	a.route(engine, "GET /reports", limited(a.getReports))
	// A report with its decoded and its encoded content.
	a.route(engine, "GET /reports/{id}", limited(a.getReport))
	// Where to download an encrypted file of a reported message.
	a.route(engine, "GET /reports/{id}/files/{number}", limited(a.getReportedFile))
	// Closes a report. The body can have a `note`.
	a.route(engine, "POST /reports/{id}/close", limited(a.closeReport))
	// The `accounts` of up to 100 parameters `did`, with their handles as in `GET /allowed`.
	a.route(engine, "GET /handles", limited(a.getHandles))
	// A page of bans. Pass `cursor` for the next page.
	a.route(engine, "GET /bans", limited(a.getBans))
	// Bans a DID with all its fragments. The body can have a `note`. `warnings` reports if a restore could undo the ban.
	// An unban and an erasure return such `warnings` too.
	a.route(engine, "PUT /bans/{account}", limited(a.putBan))
	// Ends a ban.
	a.route(engine, "DELETE /bans/{account}", limited(a.deleteBan))
	// Whether the node is `private`, and a page of the allowed `accounts`, each with its `did` and, if it can be
	// verified, its `handle`. A handle that the account only declares is in `unverifiedHandle`. `mayInvite` is true if
	// the account's links let visitors in, and `invitedBy` is the DID whose link let the account in. Pass `cursor` for
	// the next page.
	a.route(engine, "GET /allowed", limited(a.getAllowed))
	// Allows an account. The parameter `mayInvite` (`true` or `false`) sets whether its links let visitors in. `warnings`
	// reports if the change may have no effect.
	a.route(engine, "PUT /allowed/{account}", limited(a.setAccess(persistence.ActionAllow)))
	// Disallows an account. `wasAllowed` says whether it was on the list.
	a.route(engine, "DELETE /allowed/{account}", limited(a.setAccess(persistence.ActionDisallow)))
	// The bans and erasures of another database that you must repeat or discard, with `did`, `action` and `at`.
	a.route(engine, "GET /decisions", a.getDecisions)
	// Repeats or discards those bans and erasures. The body has their number as `repeat` or as `discard`.
	a.route(engine, "POST /decisions", a.resolveDecisions)
	// `state`, `problems` and `lastSweep` of the store for files.
	a.route(engine, "GET /files", a.getFiles)
	// Makes the node's database the owner of the store for files. With a bucket, this takes up to 90 seconds, unless the
	// body has `force`.
	a.route(engine, "POST /files/take", a.takeFiles)
	// Counts the files that the database does not list. With their number as `delete` in the body, it deletes them.
	a.route(engine, "POST /files/sweep", a.sweepFiles)
	// Returns 202, and moves all conversations off the node. If no other node is ready, or the others lack room for its
	// subscriptions, it returns 400 unless the parameter `force` is `true`.
	a.route(engine, "POST /drain", a.postDrain)
	// Undoes a drain. Returns 400 if the node is stopping.
	a.route(engine, "DELETE /drain", a.deleteDrain)
	engine.NoRoute(a.handle(func(*http.Request) (int, any, error) {
		return 0, nil, conversation.NewError(conversation.MethodNotFound, "there is no such method")
	}))
	return normalizePaths(engine)
}

// route adds a route such as "GET /conversations/{convoId}". A route for GET also serves HEAD.
func (a *API) route(engine *gin.Engine, pattern string, h handler) {
	method, path, _ := strings.Cut(strings.NewReplacer("{", ":", "}", "").Replace(pattern), " ")
	if a.cfg.CheckDatabase != nil && !slices.Contains(nodePaths, path) && !slices.Contains(diagnosisPaths, path) {
		h = a.withDatabase(h)
	}
	engine.Handle(method, path, a.handle(h))
	if method == http.MethodGet {
		engine.HEAD(path, a.handle(h))
	}
}

// nodePaths are the routes that describe or control the node itself.
var nodePaths = []string{"/node", "/service", "/cluster", "/flags", "/actors", "/drain"}

// withDatabase refuses requests while the node uses another database than its cluster.
func (a *API) withDatabase(h handler) handler {
	return func(r *http.Request) (int, any, error) {
		if err := a.cfg.CheckDatabase(); err != nil {
			return 0, nil, err
		}
		return h(r)
	}
}

// normalizePaths redirects paths with "//", "." or "..", and decodes needless escape sequences.
func normalizePaths(next http.Handler) http.Handler {
	mux := http.NewServeMux() // ServeMux does the redirects
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		segments := strings.Split(r.URL.EscapedPath(), "/")
		for i, s := range segments {
			segments[i] = url.PathEscape(unescape(s))
		}
		r = r.Clone(r.Context())
		r.URL.RawPath = strings.Join(segments, "/")
		next.ServeHTTP(w, r)
	})
	return mux
}

// unescape decodes a segment of URL.EscapedPath, which is always valid.
func unescape(segment string) string {
	s, _ := url.PathUnescape(segment)
	return s
}

// handle turns h into the last handler of a route.
func (a *API) handle(h handler) gin.HandlerFunc {
	return func(c *gin.Context) {
		for _, p := range c.Params {
			c.Request.SetPathValue(p.Key, unescape(p.Value))
		}
		ctx, cancel := context.WithTimeout(c.Request.Context(), longestRequest)
		defer cancel()
		status, body, err := h(c.Request.WithContext(ctx))
		if err != nil {
			_ = c.Error(err) // returns its argument
			return
		}
		if own, ok := body.(http.Handler); ok { // such a body is not JSON, and writes itself
			own.ServeHTTP(c.Writer, c.Request)
			return
		}
		a.respond(c.Writer, status, body)
	}
}

// reportErrors is the middleware that responds with the error of a handler.
func (a *API) reportErrors(c *gin.Context) {
	c.Next()
	if failure := c.Errors.Last(); failure != nil {
		a.respondError(c.Writer, c.Request, failure.Err)
	}
}
