package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/test/faults"
	"catbird/test/linearizability"
)

const (
	ruleEventOrder   = "events arrive in order and without unannounced gaps"
	ruleEventMembers = "only members receive messages"
	ruleEventLive    = "messages are sent, not only announced"
	ruleEventArrives = "every acknowledged message reaches every member in time"

	// maxEventDelay does not include the time during which a fault is active.
	maxEventDelay = 5 * time.Second
)

// memberLogSQL logs every membership, including earlier ones of a member who has rejoined.
const memberLogSQL = `
CREATE TABLE chaos_members (convo_id text, did text, first bigint, last bigint, PRIMARY KEY (convo_id, did, first));
CREATE FUNCTION chaos_log_member() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	-- A member who leaves and joins in one batch has no stored end.
	UPDATE chaos_members SET last = NEW.catbird_joined_seq - 1
	WHERE convo_id = NEW.convo_id AND did = NEW.member_did AND last IS NULL AND first < NEW.catbird_joined_seq;
	INSERT INTO chaos_members VALUES (NEW.convo_id, NEW.member_did, NEW.catbird_joined_seq, NEW.catbird_left_seq)
	ON CONFLICT (convo_id, did, first) DO UPDATE SET last = excluded.last;
	RETURN NULL;
END $$;
CREATE TRIGGER chaos_log_member AFTER INSERT OR UPDATE OF left_at ON members FOR EACH ROW EXECUTE FUNCTION chaos_log_member();`

// membership is the part of a log that an account may receive.
type membership struct {
	Convo, DID  string
	First, Last int64 // Last is math.MaxInt64 for a current member
}

// eventCheck compares what subscribers received with what was stored.
type eventCheck struct {
	memberships []membership
	ops         []linearizability.Op
	faults      []faults.Window // ordered by their start
}

// checkEvents waits until the last events are due, and checks all of them.
func (r *run) checkEvents(ctx context.Context, v *Result) error {
	conn, err := connect(ctx, r.cluster)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	check := eventCheck{ops: r.history.History().Ops, faults: slices.Clone(r.injector.Windows())}
	slices.SortFunc(check.faults, func(a, b faults.Window) int { return cmp.Compare(a.From, b.From) })
	rows, _ := conn.Query(ctx, `SELECT convo_id, did, first, coalesce(last, $1) FROM chaos_members`, int64(math.MaxInt64)) // CollectRows returns the error
	if check.memberships, err = pgx.CollectRows(rows, pgx.RowToStructByPos[membership]); err != nil {
		return fmt.Errorf("read the memberships: %w", err)
	}
	due, cancel := context.WithTimeout(ctx, maxEventDelay)
	defer cancel()
	for _, s := range r.subscribers {
		slowest, late := check.checkArrival(s.did, s.snapshot())
		for late != nil && ctxwait.Sleep(due, 100*time.Millisecond) {
			slowest, late = check.checkArrival(s.did, s.snapshot())
		}
		events := s.snapshot()
		v.Events, v.SlowestEvent = v.Events+len(events), max(v.SlowestEvent, slowest)
		for _, e := range events {
			if e.kind == catbird.EventMessage {
				v.MessageEvents++
			}
		}
		for _, f := range []*Finding{late, check.checkSequence(s.did, events)} {
			if f != nil {
				f.Text = fmt.Sprintf("%s at node %s: %s", s.did, s.node, f.Text)
				v.Findings = append(v.Findings, *f)
			}
		}
	}
	if v.MessageEvents < v.Events/4 {
		v.Findings = append(v.Findings, Finding{Rule: ruleEventLive, Text: fmt.Sprintf("only %d of %d events were messages", v.MessageEvents, v.Events)})
	}
	return nil
}

// checkSequence returns a finding for the first message that the account did received out of order
// or without being a member, or nil.
func (c *eventCheck) checkSequence(did string, events []receivedEvent) *Finding {
	type stream struct {
		connection int
		convo      string
	}
	own := slices.DeleteFunc(slices.Clone(c.memberships), func(m membership) bool { return m.DID != did })
	known, sent := map[stream]int64{}, map[stream]int64{}
	for _, e := range events {
		s := stream{e.connection, e.convo}
		last, listed := known[s] // not listed: the member left before getConvos
		known[s] = max(last, e.seq)
		if e.kind != catbird.EventMessage {
			continue
		}
		if e.seq <= sent[s] || listed && e.seq > last+1 {
			return &Finding{Rule: ruleEventOrder, Convo: e.convo, Text: fmt.Sprintf("seq %d after %d, at %v", e.seq, last, e.at)}
		}
		if !slices.ContainsFunc(own, func(m membership) bool { return m.Convo == e.convo && m.First <= e.seq && e.seq <= m.Last }) {
			return &Finding{Rule: ruleEventMembers, Convo: e.convo, Text: fmt.Sprintf("seq %d, at %v", e.seq, e.at)}
		}
		sent[s] = e.seq
	}
	return nil
}

// checkArrival returns the longest delay of an acknowledged message to the account did, and a
// finding for the first message that was late or missing, if any.
func (c *eventCheck) checkArrival(did string, events []receivedEvent) (slowest time.Duration, late *Finding) {
	for _, m := range c.memberships {
		if m.DID != did || !c.isDue(m, events) {
			continue
		}
		var known []time.Duration // when the subscriber learned of each seq
		for _, e := range events {
			for e.convo == m.Convo && int64(len(known)) <= e.seq {
				known = append(known, e.at)
			}
		}
		for i := range c.ops {
			op, seq := &c.ops[i], c.ops[i].Output.Seq
			if op.Convo != m.Convo || seq <= m.First || seq > m.Last {
				continue
			}
			if seq >= int64(len(known)) {
				return slowest, &Finding{Rule: ruleEventArrives, Convo: m.Convo, Text: fmt.Sprintf("seq %d, acknowledged at %v, never arrived", seq, op.Return)}
			}
			if slowest = max(slowest, c.timeWithoutFaults(op.Return, known[seq])); slowest > maxEventDelay {
				return slowest, &Finding{Rule: ruleEventArrives, Convo: m.Convo, Text: fmt.Sprintf("seq %d, acknowledged at %v, arrived at %v", seq, op.Return, known[seq])}
			}
		}
	}
	return slowest, nil
}

// isDue reports whether the messages of m must have arrived. A membership that has ended counts
// only if a received message shows that the account accepted the conversation, and the account has
// not rejoined, which makes the earlier messages unreadable.
func (c *eventCheck) isDue(m membership, events []receivedEvent) bool {
	accepted := slices.ContainsFunc(events, func(e receivedEvent) bool {
		return e.kind == catbird.EventMessage && e.convo == m.Convo && e.seq > m.First
	})
	rejoined := slices.ContainsFunc(c.memberships, func(o membership) bool { return o.Convo == m.Convo && o.DID == m.DID && o.First > m.First })
	return m.Last == math.MaxInt64 || accepted && !rejoined
}

// timeWithoutFaults returns how long no fault was active between from and to.
func (c *eventCheck) timeWithoutFaults(from, to time.Duration) (total time.Duration) {
	for _, w := range c.faults {
		total += max(0, min(w.From, to)-from)
		from = max(from, w.To)
	}
	return total + max(0, to-from)
}
