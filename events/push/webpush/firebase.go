package webpush

import (
	"context"

	"catbird/persistence"
)

// Firebase delays pushes that have a Topic: after 20, a device gets one every three minutes. It delivers the others
// at once, but discards them all when 100 wait for a device that is offline.
//
// So a push has no Topic until too many are unanswered. A device answers by starting a session, which it needs to
// request a message. If its pushes carry their messages, they ask it to start one.
const (
	// maxUnanswered leaves room for retries, and for nodes that count at the same time.
	maxUnanswered = 80
	// A conversation with more than fewUnread messages has already notified, and leaves the room to the others.
	maxUnansweredBusy = 10
	fewUnread         = 3
	// A subscription with a MaxSize is asked for a session from askAfter pushes on, so its busy conversations need more room.
	askAfter           = 32
	maxUnansweredAsked = askAfter + 8
)

func (m *message) unansweredLimit() int {
	switch {
	case m.Unread <= fewUnread:
		return maxUnanswered
	case m.target.MaxSize > 0:
		return maxUnansweredAsked
	default:
		return maxUnansweredBusy
	}
}

// dropTopics marks the messages that go without a Topic. If they cannot be counted, all keep it.
func (s *Sender) dropTopics(ctx context.Context, messages []*message) {
	var chosen []*message
	added := map[*persistence.PushTarget]int{}
	for _, m := range messages {
		if serviceOf(hostOf(m.target.Endpoint)) != google {
			continue
		}
		unanswered := m.target.Unanswered + added[m.target]
		m.contents.NewSession = m.target.MaxSize > 0 && unanswered >= askAfter
		if unanswered < m.unansweredLimit() {
			chosen = append(chosen, m)
			added[m.target]++
		}
	}
	if len(chosen) == 0 {
		return
	}
	counts := make([]persistence.PushCount, 0, len(added))
	for t, n := range added {
		counts = append(counts, persistence.PushCount{DID: t.DID, Device: t.Device, Pushes: n})
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := s.cfg.Store.CountPushes(ctx, counts); err != nil {
		s.warnings.Do(func() { s.cfg.Logger.Warn("web pushes not counted", "error", err) })
		return
	}
	for _, m := range chosen {
		m.withoutTopic = true
	}
}
