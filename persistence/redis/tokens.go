package redis

import (
	"context"
	"errors"
	"math/bits"
	"time"

	"github.com/redis/go-redis/v9"

	"catbird/conversation"
)

// UsedTokens records the IDs of used tokens for all nodes of a cluster:
//
//	{label}:jti:{id}               exists while the token counts as used
//	{label}:jti:account:{account}  the number of the account's tokens, as pairs of "expiry:count"
type UsedTokens struct {
	Client *Client
	// Label separates clusters that share one Redis: keys begin with it.
	Label string
	// PerAccount is the number of tokens that are recorded for one account; see [TokensPerAccount].
	PerAccount int
}

const (
	minTokensPerAccount = 10_000
	maxTokensPerAccount = 250_000
)

// TokensPerAccount returns a limit that an account does not reach if it sends rate requests per
// second with tokens that are recorded for ttl. A rate of 0 means that there is no rate limit.
func TokensPerAccount(rate float64, ttl time.Duration) int {
	if rate <= 0 {
		return maxTokensPerAccount
	}
	return int(min(max(2*rate*ttl.Seconds(), minTokensPerAccount), maxTokensPerAccount))
}

// countScript counts a token unless the account has reached the limit, and returns 1 if it did.
// Arguments: now and the token's expiry in Unix seconds, limit.
const countScript = `
local now, expiry = tonumber(ARGV[1]), ARGV[2]
local kept, total, same, last = {}, 0, 0, tonumber(expiry)
for at, n in string.gmatch(redis.call('GET', KEYS[1]) or '', '(%d+):(%d+)') do
  if tonumber(at) > now then
    total, last = total + tonumber(n), math.max(last, tonumber(at))
    if at == expiry then same = tonumber(n) else kept[#kept + 1] = at .. ':' .. n end
  end
end
if total >= tonumber(ARGV[3]) then return 0 end
kept[#kept + 1] = expiry .. ':' .. (same + 1)
redis.call('SET', KEYS[1], table.concat(kept, ' '), 'EX', last - now)
return 1`

// Add records id for ttl and reports whether it was new. It returns [ErrUnavailable] during an
// outage. Other errors are for the client: Overloaded if the account has reached its limit, and
// Unavailable if Redis rejects the call. Clients can fill Redis, so a rejection must not turn the
// check off.
func (u UsedTokens) Add(ctx context.Context, account, id string, ttl time.Duration) (added bool, err error) {
	return u.add(ctx, account, id, ttl, time.Now())
}

func (u UsedTokens) add(ctx context.Context, account, id string, ttl time.Duration, now time.Time) (added bool, err error) {
	key := u.Label + ":jti:" + id
	var overLimit bool
	err = u.Client.call(ctx, "replay", func(ctx context.Context, c redis.UniversalClient) error {
		// One script cannot write both keys, because they may be on different servers of a cluster.
		p := c.Pipeline()
		counted := p.Eval(ctx, countScript, []string{u.Label + ":jti:account:" + account}, now.Unix(), roundedExpiry(now, ttl), u.PerAccount)
		set := p.SetNX(ctx, key, 1, ttl)
		if _, err := p.Exec(ctx); err != nil {
			return err
		}
		added = set.Val()
		if overLimit = added && counted.Val() == int64(0); overLimit {
			return c.Del(ctx, key).Err()
		}
		return nil
	})
	switch {
	case overLimit:
		return false, conversation.NewError(conversation.Overloaded, "this account has used too many tokens recently")
	case err == nil:
		return added, nil
	case errors.Is(err, ErrUnavailable) || ctx.Err() != nil:
		return false, err
	default:
		return false, conversation.NewError(conversation.Unavailable, "the server cannot record the token as used")
	}
}

// roundedExpiry returns now+ttl in Unix seconds, rounded up by at most a quarter of ttl, or to the
// next second. Tokens thus share few different expiries, which keeps an account's counts short.
func roundedExpiry(now time.Time, ttl time.Duration) int64 {
	step := int64(1) << bits.Len64(uint64(ttl/time.Second/8))
	return (now.Add(ttl).Unix()/step + 1) * step
}

// Forget deletes the only key that names an account. Its tokens still count as used.
func (u UsedTokens) Forget(ctx context.Context, account string) error {
	return u.Client.call(ctx, "replay", func(ctx context.Context, c redis.UniversalClient) error {
		return c.Del(ctx, u.Label+":jti:account:"+account).Err()
	})
}
