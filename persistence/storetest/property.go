package storetest

import (
	"testing"

	"pgregory.net/rapid"
)

var propertyTests = []test{
	{name: "RandomOperationsMatchModel", run: randomOperationsMatchModel},
}

// maxSteps limits the operations on one conversation.
const maxSteps = 35

// randomOperationsMatchModel runs random operations of sessions, members and clients on
// conversations, and compares the results with a model.
func randomOperationsMatchModel(t *testing.T, f *fixture) {
	rapid.Check(t, func(t *rapid.T) {
		m := newModel(f.with(t))
		actions := []func(*rapid.T){m.append, m.append, m.executeDirect, m.executeDirect, m.claim, m.release, m.endSession, m.updateUnread, m.resetUnread}
		for range rapid.IntRange(1, maxSteps).Draw(t, "steps") {
			actions[rapid.IntRange(0, len(actions)-1).Draw(t, "action")](t)
			m.check(t)
		}
		m.checkLogs(t)
	})
}
