package setup

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/server/config"
	"catbird/test/tier"
)

// make test STEP=systemd tests these checks with DNS, nginx and a real node.

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

const loopback = "127.0.0.1"

func serve(t *testing.T, h http.Handler) (port int, stop func()) {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.Listener.Addr().(*net.TCPAddr).Port, server.Close
}

func settings(clientPort, httpPort int) *config.Config {
	return &config.Config{
		Server: config.Server{Host: loopback, Port: clientPort, InternalHost: loopback},
		Site:   config.Site{Domain: "chat.test", CA: "https://127.0.0.1:1", Host: loopback, HTTPPort: httpPort},
	}
}

func TestPortOfAnotherProgramIsRefused(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has /proc")
	}
	port, _ := serve(t, http.NotFoundHandler())
	c := settings(0, port)
	want := fmt.Sprintf("PUBLIC_HTTP_PORT: port %d is in use by setup.test", port)
	if err := CheckPorts(t.Context(), c, 0); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := CheckPorts(t.Context(), c, os.Getpid()); err != nil {
		t.Errorf("the port of the replaced process: %v", err)
	}
	c.Site.Domain = ""
	if err := CheckPorts(t.Context(), c, 0); err != nil {
		t.Errorf("a port that the node does not open: %v", err)
	}
}

func TestProbeRecognizesItsOwnPort(t *testing.T) {
	other, _ := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	own, release := serve(t, http.NotFoundHandler())
	release()
	at := func(port int) netip.AddrPort { return netip.MustParseAddrPort(fmt.Sprint(loopback, ":", port)) }
	if !mayArrive(t.Context(), at(own), loopback, own) || mayArrive(t.Context(), at(other), loopback, own) {
		t.Error("the probe confuses its port with that of another server")
	}
}

func TestSettled(t *testing.T) {
	for _, c := range []struct {
		health  string
		expiry  time.Duration
		settled bool
	}{{"{}", time.Hour, true}, {"{}", -time.Hour, false}, {`{"problems":["the certificate of chat.test: refused"]}`, -time.Hour, true}} {
		port, _ := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "%s\ncertificate_expiry_timestamp_seconds %g\n", c.health, float64(time.Now().Add(c.expiry).Unix()))
		}))
		if err := CheckSettled(t.Context(), settings(port, 0)); (err == nil) != c.settled {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
