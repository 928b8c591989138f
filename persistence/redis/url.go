package redis

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// urlOptions are the options that a URL may have. go-redis has more, which [setLimits] overrides.
var urlOptions = []string{"addr", "db", "master_name", "sentinel_username", "sentinel_password", "skip_verify"}

// These errors do not include the URL, which may contain a password.
var (
	errURL = errors.New("must be redis://user:password@host:port/database, redis-sentinel://user:password@host,host/master, " +
		"redis+cluster://user:password@host,host or unix:///path; rediss instead of redis uses TLS; " +
		"special characters in the password must be percent-encoded")
	errURLOption = errors.New("may only have the options " + strings.Join(urlOptions, ", "))
)

var tcpURL = regexp.MustCompile(`^(rediss?)(-sentinel|\+cluster|)://([^/]*@)?([^/]*)/?(.*)$`)

// parseURL parses the URLs that [Config] describes. go-redis parses the URL of each server;
// it has no syntax for a list of hosts, or for a master's name in the path.
func parseURL(raw string) (*redis.UniversalOptions, error) {
	base, rawQuery, _ := strings.Cut(raw, "?")
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return nil, errURL
	}
	for name := range query {
		if !slices.Contains(urlOptions, name) {
			return nil, errURLOption
		}
	}
	parts := tcpURL.FindStringSubmatch(base)
	if parts == nil {
		o, err := redis.ParseURL(raw)
		if err != nil || o.Network != "unix" {
			return nil, errURL
		}
		return &redis.UniversalOptions{Addrs: []string{o.Addr}, Username: o.Username, Password: o.Password, DB: o.DB}, nil
	}
	scheme, kind, user, hosts, database := parts[1], parts[2], parts[3], strings.Split(parts[4], ","), parts[5]
	out := &redis.UniversalOptions{
		MasterName: query.Get("master_name"), SentinelUsername: query.Get("sentinel_username"), SentinelPassword: query.Get("sentinel_password"),
	}
	port := "6379"
	if kind == "-sentinel" {
		var master string
		master, database, _ = strings.Cut(database, "/")
		out.MasterName, port = cmp.Or(out.MasterName, master), "26379"
	}
	hosts = append(hosts, query["addr"]...)
	serverOptions := url.Values{"db": query["db"], "skip_verify": query["skip_verify"]}
	for _, host := range hosts {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host += ":" + port
		}
		o, err := redis.ParseURL(scheme + "://" + user + host + "/" + database + "?" + serverOptions.Encode())
		if err != nil || strings.HasPrefix(host, ":") {
			return nil, errURL
		}
		out.Addrs, out.Username, out.Password, out.DB, out.TLSConfig = append(out.Addrs, o.Addr), o.Username, o.Password, o.DB, o.TLSConfig
	}
	if out.TLSConfig != nil {
		out.TLSConfig.ServerName = "" // each server is verified by its own name
	}
	out.IsClusterMode = kind == "+cluster" || len(hosts) > 1 && out.MasterName == ""
	if kind == "-sentinel" && out.MasterName == "" || out.IsClusterMode && out.DB != 0 { // a cluster has only database 0
		return nil, errURL
	}
	return out, nil
}
