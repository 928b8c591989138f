package actor

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/test/fakestore"
)

const transactionTime = 2 * time.Millisecond

// busyClock adds up the time in which the database runs at least one transaction.
type busyClock struct {
	mu           sync.Mutex
	until        time.Time
	total        time.Duration // up to until
	transactions int
}

func (c *busyClock) begin(call fakestore.Call) fakestore.Fault {
	if call.Op != fakestore.Append {
		return fakestore.Fault{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total += transactionTime - max(0, time.Until(c.until))
	c.until = time.Now().Add(transactionTime)
	c.transactions++
	return fakestore.Fault{Before: transactionTime}
}

func (c *busyClock) read() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total - max(0, time.Until(c.until))
}

func TestNoSendWaitsBesideAnIdleDatabase(t *testing.T) {
	const conversations, sends = 100, 400
	for _, perSecond := range []float64{20, 100, 1000, 10_000} {
		synctest.Test(t, func(t *testing.T) {
			h, rng := newHarness(t, nil), rand.New(rand.NewPCG(1, 2))
			for i := range conversations {
				h.store.Seed(strconv.Itoa(i), alice, bob)
			}
			var database busyClock
			h.store.SetFaults(database.begin)
			var senders sync.WaitGroup
			for i := 0; i < sends && !t.Failed(); i++ {
				r := request(strconv.Itoa(rng.IntN(conversations)), alice, send(0, "hello"))
				senders.Go(func() {
					start, busy := time.Now(), database.read()
					_, err := h.reg.Execute(t.Context(), r)
					if idle := time.Since(start) - (database.read() - busy); idle != 0 || err != nil {
						t.Errorf("%v a second: a send waited %v beside an idle database, and returned %v", perSecond, idle, err)
					}
				})
				<-time.After(time.Duration(rng.ExpFloat64() * float64(time.Second) / perSecond))
			}
			senders.Wait()
			if perCall := perSecond * transactionTime.Seconds(); float64(database.transactions) > 2*sends/perCall {
				t.Errorf("%v a second: %d transactions for %d sends, of which %v arrive during each", perSecond, database.transactions, sends, perCall)
			}
		})
	}
}

func TestASendDoesNotWaitForASingleOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.store.SetFaults(new(busyClock).begin)
		var senders sync.WaitGroup
		for _, convo := range []string{"0", "1"} {
			h.store.Seed(convo, alice, bob)
			senders.Go(func() {
				start := time.Now()
				if _, err := h.reg.Execute(t.Context(), request(convo, alice, send(0, "hello"))); err != nil || time.Since(start) != transactionTime {
					t.Errorf("the send to %s took %v and returned %v, want %v", convo, time.Since(start), err, transactionTime)
				}
			})
			<-time.After(transactionTime / 2)
		}
		senders.Wait()
	})
}

func TestSendsShareTheNextTransactionOfASingleWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(cfg *Config) { cfg.OneWriter = true })
		var database busyClock
		h.store.SetFaults(database.begin)
		var senders sync.WaitGroup
		for _, convo := range []string{"0", "1", "2"} {
			h.store.Seed(convo, alice, bob)
			senders.Go(func() {
				if _, err := h.reg.Execute(t.Context(), request(convo, alice, send(0, "hello"))); err != nil {
					t.Error(err)
				}
			})
			<-time.After(transactionTime / 4)
		}
		senders.Wait()
		if database.transactions != 2 {
			t.Errorf("%d transactions, want one for the first send, and one for the two that arrive meanwhile", database.transactions)
		}
	})
}
