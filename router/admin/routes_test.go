package admin

import (
	"net/http"
	"testing"
)

func TestPathsAndMethods(t *testing.T) {
	a := newAPI(&fakeNode{})
	for _, c := range []struct {
		method, target string
		status         int
	}{
		{"HEAD", "/flags", http.StatusOK},
		{"GET", "/fl%61gs", http.StatusOK},
		{"GET", "/conversations/%61b", http.StatusOK},
		{"GET", "/c%6Fnversations/a%2Fb+c", http.StatusOK},
		{"GET", "/cluster%2Fowner?convoId=ab", http.StatusNotFound},
		{"GET", "/flags/", http.StatusNotFound},
		{"GET", "/conversations/", http.StatusNotFound},
		{"GET", "/conversations/ab/", http.StatusNotFound},
		{"OPTIONS", "/flags", http.StatusNotFound},
		{"GET", "/node/../flags", http.StatusTemporaryRedirect},
	} {
		if w := request(a, c.method, c.target, ""); w.Code != c.status {
			t.Errorf("%s %s: status %d, want %d", c.method, c.target, w.Code, c.status)
		}
	}
}
