package admin

import (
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

// newRoutes returns the handler for all routes of the API.
func (a *API) newRoutes() http.Handler {
	engine := gin.New()
	engine.RedirectTrailingSlash = false
	engine.UseEscapedPath = true      // an escaped slash does not separate segments
	engine.UnescapePathValues = false // gin would turn "+" into a space
	engine.Use(a.reportErrors)
	a.route(engine, "GET /node", a.getNode)
	a.route(engine, "GET /service", a.getService)
	a.route(engine, "GET /cluster", a.getCluster)
	a.route(engine, "GET /cluster/owner", a.getOwner)
	a.route(engine, "GET /flags", a.getFlags)
	a.route(engine, "PUT /flags", a.putFlags)
	a.route(engine, "GET /actors", a.getActors)
	a.route(engine, "GET /integrity", a.getIntegrity)
	a.route(engine, "GET /conversations/{convoId}", a.getConversation)
	a.route(engine, "GET /exports/{did}", a.forAccount(a.getExport))
	a.route(engine, "GET /erasures/{did}", a.forAccount(a.getErasure))
	a.route(engine, "PUT /erasures/{did}", a.forAccount(a.putErasure))
	a.route(engine, "GET /reports", limited(a.getReports))
	a.route(engine, "GET /reports/{id}", limited(a.getReport))
	a.route(engine, "GET /reports/{id}/files/{number}", limited(a.getReportedFile))
	a.route(engine, "POST /reports/{id}/close", limited(a.closeReport))
	a.route(engine, "GET /bans", limited(a.getBans))
	a.route(engine, "PUT /bans/{account}", limited(a.putBan))
	a.route(engine, "DELETE /bans/{account}", limited(a.deleteBan))
	a.route(engine, "GET /allowed", limited(a.getAllowed))
	a.route(engine, "PUT /allowed/{account}", limited(a.setAccess(persistence.ActionAllow)))
	a.route(engine, "DELETE /allowed/{account}", limited(a.setAccess(persistence.ActionDisallow)))
	a.route(engine, "GET /decisions", a.getDecisions)
	a.route(engine, "POST /decisions", a.resolveDecisions)
	a.route(engine, "GET /files", a.getFiles)
	a.route(engine, "POST /files/take", a.takeFiles)
	a.route(engine, "POST /files/sweep", a.sweepFiles)
	a.route(engine, "POST /drain", a.postDrain)
	engine.NoRoute(a.handle(func(*http.Request) (int, any, error) {
		return 0, nil, conversation.NewError(conversation.MethodNotFound, "there is no such method")
	}))
	return normalizePaths(engine)
}

// route adds a route such as "GET /conversations/{convoId}". A route for GET also serves HEAD.
func (a *API) route(engine *gin.Engine, pattern string, h handler) {
	method, path, _ := strings.Cut(strings.NewReplacer("{", ":", "}", "").Replace(pattern), " ")
	if a.cfg.CheckDatabase != nil && !slices.Contains(nodePaths, path) {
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
	mux := http.NewServeMux() // for its redirects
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
		status, body, err := h(c.Request)
		if err != nil {
			_ = c.Error(err) // returns its argument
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
