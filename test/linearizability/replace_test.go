package linearizability

import (
	"fmt"
	"testing"
	"time"

	"catbird/conversation"
)

func TestReplacement(t *testing.T) {
	ok, replaced := Output{Outcome: Succeeded}, Refusal(conversation.ConvoReplaced, 0)
	replace := func(by string, out Output) Op { return Op{Kind: ReplaceConvo, Caller: by, Output: out} }
	message := func(out Output) Op {
		return Op{Kind: SendMessage, Caller: "bob", Input: Input{Epoch: new(int64)}, Output: out}
	}
	for name, c := range map[string]struct {
		ops     []Op
		correct bool
	}{
		"the first one wins":              {[]Op{replace("alice", ok), replace("alice", replaced), message(replaced)}, true},
		"its response is lost":            {[]Op{replace("alice", Lost()), message(replaced)}, true},
		"a member leaves":                 {[]Op{replace("alice", ok), {Kind: LeaveConvo, Caller: "bob", Output: Output{Outcome: Succeeded, Epoch: 1}}}, true},
		"both win":                        {[]Op{replace("alice", ok), replace("alice", ok)}, false},
		"not by the creator":              {[]Op{replace("bob", ok)}, false},
		"a message afterwards":            {[]Op{replace("alice", ok), message(Output{Outcome: Succeeded, Seq: 1})}, false},
		"read-only without a replacement": {[]Op{message(replaced)}, false},
	} {
		for i := range c.ops {
			op := &c.ops[i]
			op.ID, op.Convo, op.Input.Payload, op.Call, op.Return = int64(i+1), "c", fmt.Sprint(i), time.Duration(2*i), time.Duration(2*i+1)
		}
		got, err := Check(t.Context(), History{Convos: []Convo{{ID: "c", Creator: "alice", Members: []string{"alice", "bob"}}}, Ops: c.ops}, CheckConfig{})
		if err != nil || (len(got.Violations) == 0) != c.correct {
			t.Errorf("%s: got violations %v, %v; want correct: %v", name, got.Violations, err, c.correct)
		}
	}
}
