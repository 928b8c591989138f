package server_test

import (
	"net/http"
	"strings"
	"testing"

	"catbird/server/config"
	"catbird/test/harness"
)

func TestServiceDID(t *testing.T) {
	for configured, want := range map[string]string{"did:plc:service": "did:plc:service", "did:web:chat.test#mls": "did:web:chat.test"} {
		n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Auth.ServiceDID = configured })
		status, header, body := harness.Get(t, n.URL+"/xrpc/_service")
		if status != http.StatusOK || strings.TrimSpace(body) != `{"did":"`+want+`"}` || header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("%s: got %d %v %s", configured, status, header, body)
		}
		status, header, body = harness.Get(t, n.URL+"/.well-known/did.json")
		if header.Get("Access-Control-Allow-Origin") != "*" || status == http.StatusOK && !strings.Contains(body, `"#catbird_mls"`) {
			t.Errorf("the document of %s: got %d %v %s", configured, status, header, body)
		}
	}
}
