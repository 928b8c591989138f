package admin

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"

	"catbird/conversation"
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
	read := []string{http.MethodGet, http.MethodHead}
	engine.Match(read, "/node", a.handle(a.getNode))
	engine.Match(read, "/cluster", a.handle(a.getCluster))
	engine.Match(read, "/cluster/owner", a.handle(a.getOwner))
	engine.Match(read, "/flags", a.handle(a.getFlags))
	engine.PUT("/flags", a.handle(a.putFlags))
	engine.Match(read, "/actors", a.handle(a.getActors))
	engine.Match(read, "/integrity", a.handle(a.getIntegrity))
	engine.Match(read, "/conversations/:convoId", a.handle(a.getConversation))
	engine.POST("/drain", a.handle(a.postDrain))
	engine.NoRoute(a.handle(func(*http.Request) (int, any, error) {
		return 0, nil, conversation.NewError(conversation.MethodNotFound, "there is no such method")
	}))
	return normalizePaths(engine)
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
