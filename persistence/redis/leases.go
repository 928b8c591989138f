package redis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"

	"catbird/persistence"
)

// OwnerTTL is how long the entry of a conversation is kept after it was last
// written or touched. Without an entry, nodes query the database for the owner.
const OwnerTTL = 24 * time.Hour

// maxPipeline is the number of commands per round trip.
const maxPipeline = 256

// LeasesConfig configures Leases. Redis and Label are required.
type LeasesConfig struct {
	Redis *Client
	// Label separates clusters that share one Redis: keys begin with it.
	Label string
	// Registerer receives the metrics; if it is nil, they are not registered.
	Registerer prometheus.Registerer
}

// Leases stores the owners of conversations, so that nodes find each other without querying the
// database:
//
//	{label}:session:{session}  exists while the session is alive
//	{label}:convo:{convo}      the owner, as "fence session node address"
//
// An entry counts only while its session's key exists, so a node renews one key, however many
// conversations it owns.
//
// Entries are hints. They may be missing, outdated or wrong; the claim in the database is
// authoritative. However, while an entry exists its fence never decreases, and Acquire never
// replaces the entry of a session that the caller has not found expired.
//
// All methods are safe for concurrent use. They return [ErrUnavailable] when Redis does not
// respond; the call may then have taken effect, and is safe to retry.
type Leases struct {
	redis   *Client
	label   string
	metrics *leaseMetrics
	renewed atomic.Int64 // in Unix nanoseconds
}

// NewLeases returns Leases that are stored in cfg.Redis. The caller remains responsible for closing
// the client.
func NewLeases(cfg LeasesConfig) *Leases {
	l := &Leases{redis: cfg.Redis, label: cfg.Label}
	l.metrics = newLeaseMetrics(cfg.Registerer, l.sinceRenewal)
	return l
}

func (l *Leases) sessionKey(session string) string { return l.label + ":session:" + session }
func (l *Leases) convoKey(convo string) string     { return l.label + ":convo:" + convo }

// Up reports whether Redis is reachable.
func (l *Leases) Up() bool { return l.redis.Up() }

// sinceRenewal returns the time since the last renewal of a session, or 0 before the first.
func (l *Leases) sinceRenewal() time.Duration {
	at := l.renewed.Load()
	if at == 0 {
		return 0
	}
	return time.Since(time.Unix(0, at))
}

// RenewSession keeps a session alive for ttl from now, or starts it. It sends the command even if
// Redis is considered unreachable.
func (l *Leases) RenewSession(ctx context.Context, session, node, address string, ttl time.Duration) error {
	value, err := encodeOwner(persistence.Owner{Session: session, Node: node, Address: address})
	if err != nil {
		return err
	}
	sent := time.Now()
	err = l.redis.try(ctx, "renew", func(ctx context.Context, c redis.UniversalClient) error {
		return c.Set(ctx, l.sessionKey(session), value, ttl).Err()
	})
	if err == nil {
		l.renewed.Store(sent.UnixNano())
	}
	return err
}

// EndSession ends a session, which voids all of its leases.
func (l *Leases) EndSession(ctx context.Context, session string) error {
	return l.redis.call(ctx, "end", func(ctx context.Context, c redis.UniversalClient) error {
		return c.Del(ctx, l.sessionKey(session)).Err()
	})
}

// Each script uses one key, so that it runs on a Redis Cluster. Values that do not have the form of
// an owner count as missing. Fences are compared as decimal strings, because numbers in Lua are
// exact only up to 2^53.
const (
	// Arguments: session, expired session, owner without fence, TTL.
	acquireScript = `
local v = redis.call('GET', KEYS[1])
local fence = '0'
if v then
  local f, s = string.match(v, '^(%d+) (%S+) %S+ %S+$')
  if s == ARGV[1] then
    redis.call('PEXPIRE', KEYS[1], ARGV[4])
    return v
  end
  if s and s ~= ARGV[2] then return v end
  fence = f or fence
end
v = fence .. ' ' .. ARGV[3]
redis.call('SET', KEYS[1], v, 'PX', ARGV[4])
return v`

	// Arguments: fence, owner without fence, TTL.
	setFenceScript = `
local v = redis.call('GET', KEYS[1])
local mine = ARGV[1] .. ' ' .. ARGV[2]
if v and v ~= mine then
  local f = string.match(v, '^(%d+) %S+ %S+ %S+$')
  if f and not (#ARGV[1] > #f or (#ARGV[1] == #f and ARGV[1] > f)) then return 0 end
end
redis.call('SET', KEYS[1], mine, 'PX', ARGV[3])
return 1`

	// Argument: session.
	releaseScript = `
local v = redis.call('GET', KEYS[1])
if v and string.match(v, '^%d+ (%S+) %S+ %S+$') == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0`

	// Arguments: session, TTL.
	touchScript = `
local v = redis.call('GET', KEYS[1])
if v and string.match(v, '^%d+ (%S+) %S+ %S+$') == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 0`
)

// Acquire assigns each of convos to owner if it has no entry, or if its entry belongs to owner's
// session or to expired, the ID of a session known to have expired ("" for none). Entries keep
// their fences; owner.Fence is ignored. Acquire returns the resulting entries, in order.
func (l *Leases) Acquire(ctx context.Context, convos []string, owner persistence.Owner, expired string) ([]persistence.Owner, error) {
	value, err := encodeOwner(owner)
	if err != nil {
		return nil, err
	}
	replies, err := l.run(ctx, "acquire", acquireScript, commandsFor(convos, owner.Session, expired, value, OwnerTTL.Milliseconds()))
	if err != nil {
		l.metrics.acquisitions.WithLabelValues("error").Add(float64(len(convos)))
		return nil, err
	}
	current := make([]persistence.Owner, len(convos))
	for i, reply := range replies {
		value, _ := reply.(string)
		var ok bool
		if current[i], ok = decodeOwner(value); !ok {
			return nil, fmt.Errorf("acquire the lease of conversation %s: unexpected reply %v", convos[i], reply)
		}
		outcome := "held"
		if current[i].Session == owner.Session {
			outcome = "acquired"
		}
		l.metrics.acquisitions.WithLabelValues(outcome).Inc()
	}
	return current, nil
}

// SetFences writes the fences of claims that the database has granted to owner.
// It replaces only entries with a lower fence.
func (l *Leases) SetFences(ctx context.Context, owner persistence.Owner, claims []persistence.Claim) error {
	value, err := encodeOwner(owner)
	if err != nil {
		return err
	}
	commands := make([]command, len(claims))
	for i, c := range claims {
		if c.Fence < 0 {
			return fmt.Errorf("conversation %s: fence %d is negative", c.Convo, c.Fence)
		}
		commands[i] = command{c.Convo, []any{c.Fence, value, OwnerTTL.Milliseconds()}}
	}
	replies, err := l.run(ctx, "fence", setFenceScript, commands)
	for _, reply := range replies {
		if reply == int64(0) {
			l.metrics.losses.Inc()
		}
	}
	return err
}

// Find returns the owner of convo, the zero Owner if there is no entry, and whether the owner's
// session is alive. It takes two round trips, because the two keys may be on different servers.
func (l *Leases) Find(ctx context.Context, convo string) (owner persistence.Owner, alive bool, err error) {
	value, err := l.get(ctx, "find", l.convoKey(convo))
	if err != nil {
		return persistence.Owner{}, false, err
	}
	owner, ok := decodeOwner(value)
	if !ok {
		return persistence.Owner{}, false, nil
	}
	session, err := l.get(ctx, "alive", l.sessionKey(owner.Session))
	if err != nil {
		return persistence.Owner{}, false, err
	}
	return owner, session != "", nil
}

// get returns the value of a key, or "" if there is none.
func (l *Leases) get(ctx context.Context, op, key string) (value string, err error) {
	err = l.redis.call(ctx, op, func(ctx context.Context, c redis.UniversalClient) (err error) {
		value, err = c.Get(ctx, key).Result()
		if err == redis.Nil { //nolint:errorlint // a wrapped Nil means that the Sentinels have no such master
			return nil
		}
		return err
	})
	return value, err
}

// Release deletes the entries of convos that belong to session.
func (l *Leases) Release(ctx context.Context, session string, convos []string) error {
	_, err := l.run(ctx, "release", releaseScript, commandsFor(convos, session))
	return err
}

// Touch resets the TTL of the entries of convos that belong to session to [OwnerTTL].
func (l *Leases) Touch(ctx context.Context, session string, convos []string) error {
	_, err := l.run(ctx, "touch", touchScript, commandsFor(convos, session, OwnerTTL.Milliseconds()))
	return err
}

// command holds the arguments of a script call for one conversation.
type command struct {
	convo string
	args  []any
}

func commandsFor(convos []string, args ...any) []command {
	commands := make([]command, len(convos))
	for i, convo := range convos {
		commands[i] = command{convo, args}
	}
	return commands
}

// run runs a script for each command and returns the replies. After an error, the
// remaining commands are not sent.
func (l *Leases) run(ctx context.Context, op, script string, commands []command) (replies []any, err error) {
	for chunk := range slices.Chunk(commands, maxPipeline) {
		results := make([]*redis.Cmd, len(chunk))
		err := l.redis.call(ctx, op, func(ctx context.Context, c redis.UniversalClient) error {
			_, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i, command := range chunk {
					results[i] = p.Eval(ctx, script, []string{l.convoKey(command.convo)}, command.args...)
				}
				return nil
			})
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("leases of %d conversations: %w", len(commands), err)
		}
		for _, result := range results {
			replies = append(replies, result.Val())
		}
	}
	return replies, nil
}

// noAddress is the stored form of an empty address.
const noAddress = "-"

// encodeOwner returns the stored form of an owner without its fence.
func encodeOwner(o persistence.Owner) (string, error) {
	fields := []string{o.Session, o.Node, cmp.Or(o.Address, noAddress)}
	value := strings.Join(fields, " ")
	if !slices.Equal(strings.Fields(value), fields) {
		return "", fmt.Errorf("session, node and address must not contain spaces: %q", value)
	}
	return value, nil
}

// decodeOwner decodes the value of a conversation's key. ok is false if the value
// does not have the form of an owner.
func decodeOwner(value string) (o persistence.Owner, ok bool) {
	fields := strings.Fields(value)
	if len(fields) != 4 || strings.Join(fields, " ") != value {
		return persistence.Owner{}, false
	}
	fence, err := strconv.ParseUint(fields[0], 10, 63)
	if err != nil {
		return persistence.Owner{}, false
	}
	if fields[3] == noAddress {
		fields[3] = ""
	}
	return persistence.Owner{Session: fields[1], Node: fields[2], Address: fields[3], Fence: int64(fence)}, true
}
