package main

import (
	"context"
	"math"
	"strconv"
	"sync"
	"time"

	"catbird/internal/ctxwait"
	"catbird/internal/workload"
)

// The everyday load consists of cohorts. A cohort is a set of accounts that share no conversation with other cohorts. A
// higher rate uses more cohorts, so each account is equally active at every rate, and a message causes the same work.
const (
	cohortConversations = 250 // a cohort also has this many accounts
	cohortRate          = 5   // messages a second
	// cohortClients is high enough that a slow server does not lower the load.
	cohortClients = 256
)

// cohortCount returns how many cohorts send rate messages a second.
func (e *everyday) cohortCount(rate float64) int {
	if brief {
		return 1
	}
	return max(1, int(math.Round(rate/cohortRate))) * max(1, e.crowd)
}

// cohortsFor returns the cohorts for a rate, or all if grow has not added that many.
func (e *everyday) cohortsFor(rate float64) []*workload.Engine {
	return e.engines[:min(e.cohortCount(rate), len(e.engines))]
}

// grow adds cohorts until there are enough for rate messages a second.
func (e *everyday) grow(ctx context.Context, rate float64) error {
	if len(e.engines) >= e.cohortCount(rate) {
		return nil
	}
	for i := len(e.engines); i < e.cohortCount(rate); i++ {
		name, conversations := strconv.Itoa(i), reduced(cohortConversations)
		err := e.addEngine(ctx, workload.Config{
			Conversations: conversations, DIDs: workload.EverydayAccounts(conversations, chatMembers), Mix: workload.EverydayMix(),
			DeviceKeys: true, PushService: e.pushes.URL + "/" + name, Clients: cohortClients, Attempts: e.attempts, Seed: uint64(i),
		})
		if err != nil {
			return err
		}
		e.pushes.cohorts.Store(name, e.engines[i])
	}
	err := e.settle(ctx)
	ctxwait.Sleep(ctx, shortened(pushInterval)) // otherwise, the next round would answer the notifications of the setup
	return err
}

// runCohorts lets cohorts send rate messages a second together, and returns when they have finished.
func runCohorts(ctx context.Context, cohorts []*workload.Engine, rate float64, d time.Duration) {
	operations := operationsFor(rate)
	var load sync.WaitGroup
	for i, cohort := range cohorts {
		cohort.Adjust(d, operations/float64(len(cohorts)))
		load.Go(func() {
			ctxwait.Sleep(ctx, time.Duration(float64(i)/operations*float64(time.Second))) // stagger the cohorts, so that they send in turn
			cohort.Load(ctx)
		})
	}
	load.Wait()
}

// operationsFor returns how many operations of the everyday load include this many messages.
func operationsFor(messages float64) float64 {
	mix, weights := workload.EverydayMix(), 0
	for _, weight := range mix {
		weights += weight
	}
	return messages * float64(weights) / float64(mix[workload.SendMessage])
}
