package workload

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// Op is an operation, named after its endpoint in the client API.
type Op string

// The operations of a load.
const (
	SendMessage Op = "sendMessage"
	Commit      Op = "commit"
	AddMembers  Op = "addMembers"
	LeaveConvo  Op = "leaveConvo"
	GetEpoch    Op = "getEpoch"
	GetMessages Op = "getMessages"
	GetCommits  Op = "getCommits"
	GetConvos   Op = "getConvos"
	UpdateRead  Op = "updateRead"
	// SendEphemeral is a typing indicator.
	SendEphemeral Op = "sendEphemeral"
	// OpenApp is all requests of an app that starts, and fetches what it has missed.
	OpenApp Op = "openApp"
	// AnswerPush is all requests of a phone that shows a notification. Only [Engine.Push] starts it.
	AnswerPush Op = "answerPush"
	// BackUp is all requests of an app that updates its backup. It follows from OpenApp, which closes another app.
	BackUp Op = "backUp"
)

// Ops returns the operations of a mix in the order of the reports.
func Ops() []Op {
	return []Op{SendMessage, Commit, AddMembers, LeaveConvo, GetEpoch, GetMessages, GetCommits, GetConvos, UpdateRead, SendEphemeral, OpenApp}
}

// measuredOps returns all operations.
func measuredOps() []Op { return append(Ops(), AnswerPush, BackUp) }

const maxWeight = 1_000_000

// Mix is the relative frequency of the operations: each is chosen with the probability of
// its weight divided by the sum of all weights.
type Mix map[Op]int

// DefaultMix returns a mix of mostly messages and reads, and a few membership changes.
func DefaultMix() Mix {
	return Mix{SendMessage: 70, GetMessages: 15, GetEpoch: 10, Commit: 2, AddMembers: 2, LeaveConvo: 1}
}

// ChatMix returns the default mix of Config.Chat. Of 200 operations, one adds a member, one removes a
// member, and one replaces a member's keys.
func ChatMix() Mix { return Mix{SendMessage: 197, Commit: 1, AddMembers: 1, LeaveConvo: 1} }

// ParseMix parses the format of [Mix.String]: operation=weight, separated by commas.
func ParseMix(s string) (Mix, error) {
	m := Mix{}
	for part := range strings.SplitSeq(s, ",") {
		name, weight, ok := strings.Cut(strings.TrimSpace(part), "=")
		op := Op(strings.TrimSpace(name))
		if !ok {
			return nil, fmt.Errorf("%q does not have the form operation=weight", part)
		}
		if _, twice := m[op]; twice {
			return nil, fmt.Errorf("%s is repeated", op)
		}
		n, err := strconv.Atoi(strings.TrimSpace(weight))
		if err != nil {
			return nil, fmt.Errorf("the weight of %s is %q, which is not an integer", op, weight)
		}
		m[op] = n
	}
	return m, m.validate()
}

// String returns the mix in the format that ParseMix accepts.
func (m Mix) String() string {
	var parts []string
	for _, op := range Ops() {
		if m[op] > 0 {
			parts = append(parts, fmt.Sprintf("%s=%d", op, m[op]))
		}
	}
	return strings.Join(parts, ",")
}

func (m Mix) validate() error {
	sum := 0
	for op, weight := range m {
		switch {
		case !slices.Contains(Ops(), op):
			return fmt.Errorf("unknown operation %q; the operations are %v", op, Ops())
		case weight < 0 || weight > maxWeight:
			return fmt.Errorf("the weight of %s must be from 0 to %d", op, maxWeight)
		}
		sum += weight
	}
	if sum == 0 {
		return errors.New("all weights are 0")
	}
	return nil
}

// pick chooses a random operation.
func (m Mix) pick(rng *rand.Rand) Op {
	sum := 0
	for _, weight := range m {
		sum += weight
	}
	at := rng.IntN(sum)
	for _, op := range Ops() { // a fixed order, so that the seed determines the result
		if at -= m[op]; at < 0 {
			return op
		}
	}
	panic("workload: the weights do not add up")
}

// reportedOps returns the operations of the mix, plus any that ran in place of another.
func (m Mix) reportedOps(measured map[Op]*measurement) []Op {
	return slices.DeleteFunc(measuredOps(), func(op Op) bool { return m[op] == 0 && measured[op].total.h.TotalCount() == 0 })
}
