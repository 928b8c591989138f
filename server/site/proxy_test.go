package site

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProxyThatDropsWebSocketsIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var watch ProxyWatch
		logs := func(url, key, upgrade, connection string) bool {
			var out strings.Builder
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
			r.Header = http.Header{"Sec-Websocket-Key": {key}, "Upgrade": {upgrade}, "Connection": {connection}}
			watch.Observe(r, slog.New(slog.NewTextHandler(&out, nil)))
			return strings.Contains(out.String(), "proxy="+r.RemoteAddr)
		}
		if logs("/", "", "", "close") || logs("/", "key", "websocket", "keep-alive, Upgrade") || logs("https://chat.test/", "key", "", "close") {
			t.Error("a request that no proxy has changed is logged")
		}
		if !logs("/", "key", "", "close") || logs("/", "key", "", "close") {
			t.Error("want one line for two requests")
		}
		time.Sleep(proxyWarningInterval) //nolint:forbidigo // advances the clock of synctest
		if !logs("/", "key", "websocket", "close") {
			t.Error("a proxy that passes only Upgrade on is not logged")
		}
	})
}
