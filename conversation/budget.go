package conversation

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"
)

// budget limits the commits and proposals of each account, so that the others have time to send.
// It holds the time, in microseconds since 1970, at which an account has its whole burst again.
type budget map[string]int64

// spend returns the budget after one more commit or proposal in a group with that many leaves.
func (b budget) spend(env Env, account string, leaves int) (budget, error) {
	if env.Policy.NoCommitLimit {
		return nil, nil
	}
	now := env.Now.UnixMicro()
	interval := (CommitInterval + time.Duration(leaves)*CommitIntervalPerLeaf).Microseconds()
	used := max(b[account]-now, 0)
	if excess := used - (CommitBurst-1)*interval; excess > 0 {
		e := NewError(RateLimitExceeded, "too many commits and proposals in this conversation")
		e.RetryAfter = time.Duration(excess) * time.Microsecond
		return nil, e
	}
	next := budget{account: now + used + interval}
	for other, full := range b {
		if other != account && full > now {
			next[other] = full
		}
	}
	return next, nil
}

func (b budget) encode() (out []byte) {
	for _, account := range slices.Sorted(maps.Keys(b)) {
		out = binary.BigEndian.AppendUint64(appendVector(out, []byte(account)), uint64(b[account]))
	}
	return out
}

func decodeBudget(data []byte) budget {
	b := budget{}
	for account, rest, ok := readVector(data); ok && len(rest) >= 8; account, rest, ok = readVector(rest[8:]) {
		b[string(account)] = int64(binary.BigEndian.Uint64(rest))
	}
	return b
}
