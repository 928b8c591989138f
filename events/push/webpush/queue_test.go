package webpush

import (
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

func TestADistantServiceGets2500PushesASecond(t *testing.T) {
	simulate(t, always(http.StatusCreated), func(_ *testing.T, w *world) {
		const pushes = 2500
		w.distance = 100 * time.Millisecond
		for i := range pushes {
			w.notify(fmt.Sprint("https://push.example/", i), "aa")
		}
		w.after(time.Second)
		w.expect(sent, pushes)
	})
}

func TestABurstWaitsAndLeavesRoomForOtherServices(t *testing.T) {
	respond := func(r *http.Request) (int, string) {
		if r.URL.Path == "/secret" {
			return http.StatusCreated, ""
		}
		return 0, ""
	}
	simulate(t, respond, func(_ *testing.T, w *world) {
		const burst, excess = maxQueued / 2, maxPerQueue
		for i := range (burst + excess) / maxPerQueue {
			targets, _ := w.PushTargets(t.Context(), []string{fmt.Sprint("https://slow.example/", i)})
			w.queueFor(&targets[0], maxPerQueue)
		}
		w.expect(dropped, excess)
		w.notify(endpoint, "aa")
		w.after(0)
		w.expect(sent, 1)
		w.stopWithin(0)
		w.expect(dropped, excess+burst)
	})
}

func (w *world) queueFor(target *persistence.PushTarget, convos int) {
	for i := range convos {
		w.enqueue(&message{DID: target.DID, ConvoID: strconv.Itoa(i), target: target})
	}
}

func TestHostsTakeTurnsInAFullLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total = 16
		var running sync.WaitGroup
		l, started, finish := newLane(total, &running, nil), make(chan string, 4*total), make(chan struct{})
		request := func(name string) {
			l.run(name, func() {
				started <- name
				<-finish
			})
		}
		for i := range 3 * total {
			request(strconv.Itoa(i % (total / l.perHost)))
		}
		request("late")
		if synctest.Wait(); len(started) != total {
			t.Fatalf("%d requests have started, want %d", len(started), total)
		}
		for range total {
			<-started
		}
		finish <- struct{}{}
		if next := <-started; next != "late" {
			t.Errorf("the free slot went to host %s, which had its share", next)
		}
		close(finish)
		if running.Wait(); len(started) != 2*total || len(l.hosts) > 0 {
			t.Errorf("%d more requests have run, want %d, and %d hosts are left", len(started), 2*total, len(l.hosts))
		}
	})
}
