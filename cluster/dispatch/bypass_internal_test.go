package dispatch

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestBypassLastsAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b bypass
		if b.has("x") {
			t.Error("bypassed without an entry")
		}
		b.add("x")
		<-time.After(30 * time.Second)
		b.add("y")
		<-time.After(30*time.Second - 1)
		if !b.has("x") || !b.has("y") || b.has("z") {
			t.Error("want x and y to be bypassed, and not z")
		}
		<-time.After(1)
		if b.has("x") || !b.has("y") {
			t.Error("want only y to be bypassed")
		}
		b.add("y") // restarts its minute
		<-time.After(time.Minute - 1)
		if !b.has("y") {
			t.Error("adding y again did not extend the bypass")
		}
		<-time.After(time.Minute)
		if b.has("y") || len(b.until) != 0 || b.nonEmpty.Load() {
			t.Errorf("%d entries are left", len(b.until))
		}
	})
}

func TestBypassIsBounded(t *testing.T) {
	var b bypass
	for i := range maxBypassed + 1000 {
		b.add(fmt.Sprint(i))
	}
	if n := len(b.until); n > maxBypassed {
		t.Errorf("%d entries, want at most %d", n, maxBypassed)
	}
	if !b.has(fmt.Sprint(maxBypassed + 999)) {
		t.Error("the newest entry was removed")
	}
}
