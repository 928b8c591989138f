package moderation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// Reserve is how far the writes that keep a group working can exceed the quota of bytes.
	Reserve = 1 << 30
	// A node stores what an account has written once that is 1/storeSteps of the quota.
	storeSteps = 1000
	// maxAccounts bounds each map of accounts.
	maxAccounts = 100_000
	// An account over its quota is counted again after idleRecount, because its messages expire, or after
	// busyRecount if it tries to write.
	idleRecount = time.Hour
	busyRecount = time.Minute
	// After counting an account's conversations, a node lets it use 1/convoShare of the rest without
	// another count.
	convoShare = 16
)

// Quotas limits the conversations and the stored bytes of each account. It is safe for concurrent use.
// A nil Quotas has no limits.
type Quotas struct {
	store               persistence.Usage
	maxConvos, maxBytes int64

	mu      sync.Mutex
	written map[string]int64         // bytes that the store's estimate lacks
	over    map[string]int64         // the counted bytes of accounts that have reached the quota
	recount map[string]time.Duration // for some of them, the age at which the count is repeated
	room    map[string]int64         // conversations that need no count until the next Update
}

// NewQuotas returns Quotas. A limit of 0 means none. The caller calls Update regularly.
func NewQuotas(store persistence.Usage, maxConvos, maxBytes int64) *Quotas {
	return &Quotas{
		store: store, maxConvos: maxConvos, maxBytes: maxBytes,
		written: map[string]int64{}, recount: map[string]time.Duration{}, room: map[string]int64{},
	}
}

// CheckConvos returns QuotaExceeded unless did's account can have one more conversation.
func (q *Quotas) CheckConvos(ctx context.Context, did string) error {
	account := conversation.Account(did)
	if q == nil || q.maxConvos == 0 || q.takeRoom(account) {
		return nil
	}
	n, err := q.store.CountConvos(ctx, account)
	if err != nil {
		return err
	}
	if n >= q.maxConvos {
		return conversation.NewError(conversation.QuotaExceeded, "an account can have at most %d conversations; leave some first", q.maxConvos)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.room) < maxAccounts {
		q.room[account] = (q.maxConvos - n - 1) / convoShare
	}
	return nil
}

func (q *Quotas) takeRoom(account string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.room[account] == 0 {
		return false
	}
	q.room[account]--
	return true
}

// CheckBytes returns QuotaExceeded if did's account has reached its quota of bytes, or for upkeep,
// [Reserve] more than that. It uses no database.
func (q *Quotas) CheckBytes(did string, upkeep bool) error {
	if q == nil || q.maxBytes == 0 {
		return nil
	}
	account := conversation.Account(did)
	q.mu.Lock()
	defer q.mu.Unlock()
	counted, over := q.over[account]
	if !over || upkeep && counted < q.maxBytes+Reserve {
		return nil
	}
	q.recountAfter(account, busyRecount)
	return conversation.NewError(conversation.QuotaExceeded,
		"your stored messages and commits use %d bytes, and the limit is %d; delete some of your messages, or wait until they expire", counted, q.maxBytes)
}

// Wrote records that did's account may have stored an entry of this size.
func (q *Quotas) Wrote(did string, size int) {
	if q == nil || q.maxBytes == 0 {
		return
	}
	account := conversation.Account(did)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.written[account] += int64(size) + persistence.EntryOverhead
	if _, over := q.over[account]; over {
		q.recountAfter(account, busyRecount)
	}
}

// Deleted records that did's account may have deleted messages.
func (q *Quotas) Deleted(did string) {
	if q == nil {
		return
	}
	account := conversation.Account(did)
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, over := q.over[account]; over {
		q.recountAfter(account, 0)
	}
}

// recountAfter requires that q.mu is locked.
func (q *Quotas) recountAfter(account string, age time.Duration) {
	if earlier, ok := q.recount[account]; !ok || age < earlier {
		q.recount[account] = age
	}
}

// Update stores what accounts have written through this node, counts those that may have reached or
// left the quota, and reads which ones are over it. It must not run concurrently with itself.
func (q *Quotas) Update(ctx context.Context) error {
	q.mu.Lock()
	clear(q.room)
	q.mu.Unlock()
	if q.maxBytes == 0 {
		return nil
	}
	if err := q.storeWritten(ctx); err != nil {
		return err
	}
	usage, err := q.store.ListUsage(ctx, q.maxBytes, maxAccounts)
	if err != nil {
		return err
	}
	start, over := time.Now(), map[string]int64{}
	for _, u := range usage {
		if time.Since(start) < Interval && q.takeRecount(u) {
			counted, failure := q.store.CountUsage(ctx, u.Account)
			if err = errors.Join(err, failure); failure == nil {
				u.Counted = counted
			}
		}
		if u.Counted >= q.maxBytes {
			over[u.Account] = u.Counted
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.over = over
	maps.DeleteFunc(q.recount, func(account string, _ time.Duration) bool { return over[account] == 0 })
	return err
}

// takeRecount reports whether an account must be counted now.
func (q *Quotas) takeRecount(u persistence.AccountUsage) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	age, requested := q.recount[u.Account]
	if !requested {
		age = idleRecount
	}
	if u.Counted >= q.maxBytes && age > 0 && time.Since(u.CountedAt) < age {
		return false
	}
	delete(q.recount, u.Account)
	return true
}

// storeWritten leaves out small amounts, so that ordinary accounts cause no write at all.
func (q *Quotas) storeWritten(ctx context.Context) error {
	var accounts []string
	var bytes []int64
	q.mu.Lock()
	for account, n := range q.written {
		if n >= q.maxBytes/storeSteps {
			accounts = append(accounts, account)
		} else if len(q.written) > maxAccounts {
			delete(q.written, account)
		}
	}
	slices.Sort(accounts) // nodes lock the rows in the same order
	for _, account := range accounts {
		bytes = append(bytes, q.written[account])
	}
	q.mu.Unlock()
	if len(accounts) == 0 {
		return nil
	}
	if err := q.store.AddUsage(ctx, accounts, bytes); err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, account := range accounts {
		if q.written[account] -= bytes[i]; q.written[account] == 0 {
			delete(q.written, account)
		}
	}
	return nil
}
