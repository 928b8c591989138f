package workload

import (
	"context"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
)

// openingsPerSession is how often a daily user opens the app at the peak, during the hour that a session lasts.
const openingsPerSession = 4

// listing holds what an app has stored about a conversation, apart from its position in the log.
type listing struct {
	membersTag string
	seq        int64
	entryAt    time.Time // when the entry with this seq was created
}

// installApp gives an app the session that it would have kept if the load had run for a long time.
func (e *Engine) installApp(ctx context.Context, a *account) (err error) {
	if a.kept, err = e.newSession(a, rand.Int()); err != nil {
		return err
	}
	defer a.kept.hangUp()
	_, err = a.kept.as.AccessToken(ctx)
	return err
}

// appSession returns the session with which an app starts. The session has no open connections.
func (e *Engine) appSession(rng *rand.Rand, a *account) (s session, err error) {
	if rng.IntN(openingsPerSession) == 0 {
		if s, err = e.newSession(a, rng.Int()); err != nil {
			return s, err
		}
		a.kept = s
	}
	return a.kept, nil
}

// noteListed stores an entry of the list of conversations.
func (a *account) noteListed(view *catbird.Convo) {
	if view.LastEntryAt != nil {
		a.noteEntry(view.ID, view.LastSeq, *view.LastEntryAt)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.listings[view.ID]
	l.membersTag = view.MembersTag
	a.listings[view.ID] = l
}

// noteEntry stores the time of an entry, unless a later one is known.
func (a *account) noteEntry(convo string, seq int64, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if l := a.listings[convo]; seq >= l.seq {
		a.listings[convo] = listing{l.membersTag, seq, at}
	}
}

// known returns the app's conversations as it sends them to getUpdates. The user has read every received message.
func (a *account) known() (known []catbird.KnownConvo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for convo, l := range a.listings {
		known = append(known, catbird.KnownConvo{ConvoID: convo, LastSeq: a.received[convo], LastEntryAt: &l.entryAt, MembersTag: l.membersTag})
	}
	return known
}

// fetchUpdates makes the one request of an opening. The user then opens each conversation that has news.
func (e *Engine) fetchUpdates(ctx context.Context, p *app) error {
	a, convos := p.account, e.chat.presence.convos
	known := a.known()
	since, before := map[string]int64{}, map[string]position{}
	for i := range known {
		if id := known[i].ConvoID; convos[id] != nil {
			since[id], before[id] = known[i].LastSeq, convos[id].ledger.position()
		}
	}
	updates, err := p.as.GetUpdates(ctx, catbird.GetUpdates{Known: known})
	if err != nil {
		return err
	}
	a.mu.Lock()
	for _, id := range updates.Unlisted {
		delete(a.listings, id)
	}
	a.mu.Unlock()
	pages := map[string]*receivedPage{}
	for i := range updates.Logs {
		log := &updates.Logs[i]
		pages[log.ConvoID] = &receivedPage{log.Page, since[log.ConvoID] - 1, before[log.ConvoID]}
	}
	var requests errgroup.Group
	requests.SetLimit(appConcurrency)
	for i := range updates.Conversations {
		view := &updates.Conversations[i]
		a.noteListed(view)
		if c, since := convos[view.ID], a.position(view.ID); c != nil && view.Accepted && view.LastSeq > since {
			requests.Go(func() error { return e.fetchMissed(ctx, p, c, since, view.MembersTag, pages[view.ID]) })
		}
	}
	return requests.Wait()
}

// receivedPage is a page with the entries that follow the seq since. The field before is the log's position in the
// ledger when the page was requested.
type receivedPage struct {
	catbird.Messages
	since  int64
	before position
}
