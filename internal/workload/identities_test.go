package workload

import (
	"encoding/base64"
	"strings"
	"testing"
)

func unsignedJWT(claims string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
}

func TestReadTokens(t *testing.T) {
	a, b, scoped := unsignedJWT(`{"iss":"did:plc:a","exp":2000000000}`), unsignedJWT(`{"iss":"did:plc:b","exp":1900000000}`), unsignedJWT(`{"iss":"did:plc:b","lxm":"x.sing"}`)
	tokens, err := ReadTokens("# comment\n" + a + "\n\n" + b + "\n" + scoped + "\n")
	if err != nil {
		t.Fatal(err)
	}
	if len(tokens.DIDs) != 2 || tokens.DIDs[0] != "did:plc:a" || tokens.Expires.Unix() != 1900000000 {
		t.Errorf("got DIDs %v that expire at %v, want two and the earliest expiry", tokens.DIDs, tokens.Expires)
	}
	for i, want := range []string{scoped, b, b} { // the endpoint's token, then the general one
		if token, err := tokens.Token("did:plc:b", "x.sing"); token != want || err != nil {
			t.Errorf("token %d = %s, %v; want %s", i, token, err, want)
		}
	}
	if token, err := tokens.Token("did:plc:b", "x.talk"); token != b || err != nil {
		t.Errorf("token for another endpoint = %s, %v; want the general token", token, err)
	}
	if _, err := tokens.Token("did:plc:c", "x.sing"); err == nil {
		t.Error("got a token for an unknown account, want an error")
	}
	for _, bad := range []string{"", "# nothing", "abc", "a.b.c", "e30.e30.c2ln", strings.Repeat("x", 1<<17)} {
		if _, err := ReadTokens(bad); err == nil || (len(bad) > 5 && strings.Contains(err.Error(), bad)) {
			t.Errorf("ReadTokens(%.20q) = %v, want an error that does not quote the input", bad, err)
		}
	}
}
