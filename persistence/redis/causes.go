package redis

import (
	"errors"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"catbird/internal/rejection"
)

// cause is a reason for which Redis rejects commands.
type cause struct {
	rejection.Cause
	replies []string // parts of the error replies that have this cause
	// outage means that the server is as useless as one that does not respond.
	outage bool
	// setup means that the configuration is wrong. Waiting does not help, so a node refuses to start.
	setup bool
}

var (
	// causes are matched in order.
	causes = []cause{{
		Name: "password", Problem: "Redis does not accept the user or the password: correct them in REDIS_URL",
		replies: []string{"NOAUTH", "WRONGPASS", "ERR AUTH", "invalid password", "protected mode"},
		outage:  true, setup: true,
	}, {
		Name: "permission", Problem: "the Redis user lacks a permission: " +
			"allow the commands in docs/postgresql.md#permissions, the keys ~LABEL:* and the channels &LABEL:*, where LABEL is CLUSTER_LABEL",
		replies: []string{"NOPERM", "ACL failure", "The user executing the script"},
		setup:   true,
	}, {
		Name: "url", Problem: "the server is part of a Redis Cluster: begin REDIS_URL with redis+cluster://, without a database",
		replies: []string{"MOVED ", "not allowed in cluster mode"},
		setup:   true,
	}, {
		Name: "url", Problem: "the server is not part of a Redis Cluster: use redis:// with one host in REDIS_URL",
		replies: []string{"cluster support disabled"},
		setup:   true,
	}, {
		Name: "url", Problem: "Redis has no database with this number: correct it in REDIS_URL",
		replies: []string{"DB index is out of range"},
		setup:   true,
	}, {
		Name: "command", Problem: "the server lacks a command: " +
			"enable the commands in docs/postgresql.md#permissions, or use redis-sentinel:// in REDIS_URL if it is a Sentinel",
		replies: []string{"unknown command", "unknown subcommand"},
		setup:   true,
	}, {
		Name: "memory", Problem: "Redis is out of memory: raise maxmemory",
		replies: []string{"OOM "},
	}, {
		Name: "read_only", Problem: "the Redis server is a replica: unless a failover is in progress, point REDIS_URL at the master or its Sentinels",
		replies: []string{"READONLY", "MASTERDOWN"},
		outage:  true,
	}, {
		Name: "unavailable", Problem: "the Redis Cluster is down: restore a master for each of its slots",
		replies: []string{"CLUSTERDOWN"},
		outage:  true,
	}, {
		Name: "unavailable", Problem: "Redis cannot save to its disk: free space, or turn persistence off",
		replies: []string{"MISCONF"},
		outage:  true,
	}, {
		Name: "unavailable", Problem: "Redis is loading or busy, or lacks replicas or connections: " +
			"if this lasts, see the error in the log",
		replies: []string{"LOADING", "TRYAGAIN", "NOREPLICAS", "BUSY", "max number of clients"},
		outage:  true,
	}}

	causeSentinelLogin = cause{
		Name: "sentinel", Problem: "the Sentinels reject this client: " +
			"check their addresses, sentinel_username and sentinel_password in REDIS_URL",
		outage: true, setup: true,
	}
	// An unknown master is not marked as an error of the setup, because a Sentinel that has just started may not have
	// been configured yet.
	causeUnknownMaster = cause{
		Name: "sentinel", Problem: "the Sentinels monitor no master of this name: correct it in REDIS_URL",
		outage: true,
	}
	// A failed handshake is not marked as an error of the setup, because a proxy in front of a Redis that is still
	// starting causes the same failure.
	causeHandshake = cause{
		Name: "handshake", Problem: "the server accepts connections but does not respond as Redis: " +
			"check the port and the scheme in REDIS_URL (rediss:// with TLS, redis:// without), and the server's certificate",
		outage: true,
	}
	causeEviction = cause{
		Name: "eviction", Problem: "Redis evicts keys, so used tokens can be used again: " +
			"raise maxmemory, and set maxmemory-policy to noeviction",
	}
	causeSubscription = cause{
		Name: "subscription", Problem: "this node misses live events, because its subscription to Redis does not receive them: " +
			"unless a failover is in progress, make sure that REDIS_URL leads to one master",
	}
	causeOther = cause{Name: "other", Problem: "Redis rejects commands: see the error in the log"}
)

func allCauses() (all []rejection.Cause) {
	for _, c := range slices.Concat(causes, []cause{causeSentinelLogin, causeUnknownMaster, causeHandshake, causeEviction, causeSubscription, causeOther}) {
		all = append(all, c.Cause)
	}
	return all
}

// causeOf returns the cause of an error reply. rejected is false if err is not a reply.
func causeOf(err error) (c cause, rejected bool) {
	var reply redis.Error
	if !errors.As(err, &reply) {
		return cause{}, false
	}
	c = causeOther
	for _, known := range causes {
		if slices.ContainsFunc(known.replies, func(part string) bool { return strings.Contains(reply.Error(), part) }) {
			c = known
			break
		}
	}
	// go-redis has no type for the failure to find a master.
	if strings.Contains(err.Error(), "all sentinels") {
		if c.setup {
			return causeSentinelLogin, true
		}
		if errors.Is(err, redis.Nil) {
			return causeUnknownMaster, true
		}
		c.outage = true
	}
	return c, true
}
