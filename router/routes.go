package router

import (
	"net/http"

	"github.com/gin-gonic/gin"

	_ "catbird/router/ginmode" // no debug output
)

// HeaderOwner names the node that owns a conversation. Responses contain it, clients repeat it,
// and load balancers route by it. Nodes ignore it in requests.
const HeaderOwner = "Catbird-Owner"

// ServeHTTP serves one request of the API.
func (rt *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) { rt.engine.ServeHTTP(w, r) }

// newEngine returns a gin engine with one route for each endpoint of the table.
func (rt *Router) newEngine(table []endpoint) *gin.Engine {
	engine := gin.New()
	engine.RedirectTrailingSlash = false
	engine.HandleMethodNotAllowed = true // sets the header Allow
	engine.ForwardedByClientIP = false   // originOf applies Config.TrustedProxies
	handlers := func(e *endpoint) gin.HandlersChain {
		return gin.HandlersChain{rt.observe(e), rt.guard, rt.serve}
	}
	xrpc := engine.Group("/xrpc")
	for i := range table {
		xrpc.Handle(table[i].method, table[i].nsid, handlers(&table[i])...)
	}
	engine.NoRoute(handlers(&unknownEndpoint)...)
	engine.NoMethod(handlers(&wrongMethod)...)
	return engine
}

// requestWriter passes a request from one handler to the next, as the Writer of their
// gin.Context. Context.Set would allocate a map for each request.
type requestWriter struct {
	gin.ResponseWriter
	request request
}

func requestOf(c *gin.Context) *request { return &c.Writer.(*requestWriter).request }

// observe returns the first middleware of e. It creates the request with its id and span, recovers
// from panics, and records the result.
func (rt *Router) observe(e *endpoint) gin.HandlerFunc {
	return func(c *gin.Context) {
		w := &requestWriter{c.Writer, request{endpoint: e, http: c.Request, writer: c.Writer, start: rt.config.Clock()}}
		c.Writer = w
		r := &w.request
		rt.startTracing(r)
		w.Header()[headerRequestID] = []string{r.tracing.id}
		if rt.config.Draining() {
			w.Header()["Connection"] = connectionClose // the client's next request goes to another node
		}
		defer func() {
			c.Abort() // after a panic, gin would continue with the next handler
			// The runtime keeps the stopped timer of r.ctx for a while, and the timer keeps r in memory. Clear these
			// fields, so that r does not also keep the buffers of net/http, which a WebSocket no longer needs.
			c.Writer = w.ResponseWriter
			w.ResponseWriter, r.http, r.writer = nil, nil, nil
		}()
		defer rt.finish(r)
		c.Next()
	}
}

// guard is the middleware that applies the timeout, authentication and limits.
func (rt *Router) guard(c *gin.Context) {
	r := requestOf(c)
	r.setTimeout(rt.config.RequestTimeout)
	defer func() { r.cancel() }()
	defer rt.inFlight.release(r)
	err := rt.admit(r)
	if err == nil && r.caller != "" && r.unlisted == nil { // an account that is not allowed must cause no lookup
		err = rt.checkStatus(r)
	}
	if err != nil {
		rt.respondError(r, err)
		c.Abort()
		return
	}
	c.Next()
}

// serve calls the request's endpoint and writes the response.
func (rt *Router) serve(c *gin.Context) {
	r := requestOf(c)
	output, err := rt.serveInTurn(r)
	if err == nil || r.missed != nil { // other errors may go to a caller who is not a member
		rt.nameOwner(r)
	}
	if err == nil && !r.written { // the handler of a WebSocket writes its own response
		r.status = http.StatusOK
		err = r.respond(http.StatusOK, output)
	}
	if err != nil {
		rt.respondError(r, err)
	}
}

// nameOwner sets HeaderOwner if the request is about a conversation that has an owner.
func (rt *Router) nameOwner(r *request) {
	if r.convo == "" || rt.config.OwnerName == nil {
		return
	}
	if r.owner[0] = rt.config.OwnerName(r.convo); r.owner[0] != "" {
		r.writer.Header()[HeaderOwner] = r.owner[:]
	}
}

// connectionWriter returns the ResponseWriter of net/http. gin's wrapper hides the method with which
// http.MaxBytesReader closes the connection.
func (r *request) connectionWriter() http.ResponseWriter {
	return r.writer.(interface{ Unwrap() http.ResponseWriter }).Unwrap()
}
