package router

import (
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/gorilla/websocket"
)

// ProbeQuery is the query that turns a request into a probe. Probes use the paths of real requests, so a proxy
// treats them alike. They need no token and change nothing.
const ProbeQuery = "catbird-probe"

// ProbeHeader is in every response to a probe, and so distinguishes it from that of a proxy.
const ProbeHeader = "Catbird-Probe"

// LargestBody is the size of the largest request to the API, in bytes.
const LargestBody = maxBodyMembers

// LargestUpload returns the size of the largest upload, given that of the largest file.
func LargestUpload(maxFile int64) int64 { return maxFile + encryptionOverhead }

// ServeProbe opens and closes a WebSocket, or discards a body of at most maxBody bytes. The server's timeouts apply.
func ServeProbe(w http.ResponseWriter, r *http.Request, maxBody int64) {
	w.Header().Set(ProbeHeader, "1")
	if r.Method == http.MethodGet {
		ws, err := upgrader.Upgrade(w, r, http.Header{ProbeHeader: {"1"}})
		if err != nil {
			http.Error(w, "this is not the handshake of a WebSocket", http.StatusBadRequest)
			return
		}
		_ = ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""), time.Now().Add(closeTimeout))
		_ = ws.Close() // the client notices a failure of both
		return
	}
	switch _, err := io.Copy(io.Discard, http.MaxBytesReader(w, r.Body, maxBody)); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		w.WriteHeader(http.StatusRequestTimeout)
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}
