package redis

import (
	"strings"
	"testing"
)

func TestParseURL(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		url, addrs, master, user, password string
		db                                 int
		tls, cluster                       bool
	}{
		{url: "redis://h", addrs: "h:6379"},
		{url: "redis://h:1/2", addrs: "h:1", db: 2},
		{url: "redis://[::1]:1/0", addrs: "[::1]:1"},
		{url: "redis://u:p%2Fw@h:1", addrs: "h:1", user: "u", password: "p/w"},
		{url: "rediss://:a@b@h?db=3", addrs: "h:6379", password: "a@b", db: 3, tls: true},
		{url: "redis+cluster://u@a,b", addrs: "a:6379 b:6379", user: "u", cluster: true},
		{url: "rediss+cluster://a", addrs: "a:6379", cluster: true, tls: true},
		{url: "redis-sentinel://a,b:2,[::1]/mine", addrs: "a:26379 b:2 [::1]:26379", master: "mine"},
		{url: "rediss-sentinel://:p@a/mine/4?sentinel_password=q", addrs: "a:26379", master: "mine", password: "p", db: 4, tls: true},
		{url: "redis://a:1,b:2", addrs: "a:1 b:2", cluster: true},
		{url: "redis://a:1?addr=b:2", addrs: "a:1 b:2", cluster: true},
		{url: "redis://a:1/2?addr=b:2&master_name=mine", addrs: "a:1 b:2", master: "mine", db: 2},
		{url: "unix:///run/redis.sock?db=1", addrs: "/run/redis.sock", db: 1},
	} {
		o, err := parseURL(test.url)
		if err != nil {
			t.Errorf("%s: %v", test.url, err)
			continue
		}
		if got := strings.Join(o.Addrs, " "); got != test.addrs || o.MasterName != test.master || o.Username != test.user ||
			o.Password != test.password || o.DB != test.db || (o.TLSConfig != nil) != test.tls || o.IsClusterMode != test.cluster {
			t.Errorf("%s: got %+v, want %+v", test.url, o, test)
		}
		if strings.Contains(test.url, "sentinel_password") != (o.SentinelPassword == "q") {
			t.Errorf("%s: unexpected Sentinel password %q", test.url, o.SentinelPassword)
		}
	}
	for _, invalid := range []string{
		"", "redis://", "redis://h?addr=x:y", "h:6379", "http://h", "redis://h:x", "redis://h/x", "redis://h/1/2", "redis://h?unknown=1", "redis://h?db=x",
		"redis://:secret%zz@h", "redis://:secret@h:port", "redis://:secret@h/%zz", "redis://a:1,b:1/1", "redis://h?pool_size=5", "unix://",
		"redis-sentinel://:secret@h", "redis-sentinel://a,b:x/mine", "redis+cluster://h/1", "redis+cluster://a,b?unknown=1", "redis+other://h",
	} {
		_, err := New(Config{URL: invalid, Logger: discard})
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want an error that does not contain the password", invalid, err)
		}
	}
}
