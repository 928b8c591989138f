package upgrade

import (
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/router/admin"
	"catbird/test/harness"
)

const mona = "did:plc:mona"

// recordRollback stores what release 0.7 added: a rollback of the actors, and a subscription whose pushes carry their message.
func (s features) recordRollback() {
	s.do(publishFor(mona, "phone", "mona 1"))
	phone := harness.Client(s.t, func(cfg *catbird.Config) { cfg.DeviceID = "phone" }, s.url).As(mona)
	subscription := must(harness.NewPushSubscription(s.t.Context(), phone, "https://"+pushHost+"/mona"))
	subscription.MaxSize = 2048
	if err := phone.PutPushSubscription(s.t.Context(), subscription); err != nil {
		s.t.Fatal(err)
	}
	s.Reads = append(s.Reads, exchange{Caller: mona, Endpoint: "exportAccount?limit=100"})
	must(s.operator.ChangeFlags(s.t.Context(), admin.FlagChange{ActorSystem: new(false), All: time.Now()}))
}

// endRollback checks that the recorded rollback keeps the actors of a node off, and ends it.
func endRollback(t *testing.T, node *admin.Client) {
	t.Helper()
	if flags := must(node.Flags(t.Context())); flags.ActorSystem {
		t.Errorf("got the flags %+v, want actors off after the stored rollback", flags)
	}
	if r := must(node.Rollout(t.Context())); r.Percent == nil || *r.Percent != 0 {
		t.Errorf("got the rollout %+v, want the share 0", r)
	}
	if flags := must(node.ChangeFlags(t.Context(), admin.FlagChange{ActorSystem: new(true), All: time.Now()})); !flags.ActorSystem {
		t.Errorf("got the flags %+v, want actors on", flags)
	}
}
