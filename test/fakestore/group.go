package fakestore

import (
	"context"
	"slices"

	"catbird/conversation"
)

// LoadGroup reads the group of a protected conversation.
func (s *Store) LoadGroup(ctx context.Context, convo string) (conversation.GroupSource, error) {
	return exec(ctx, s, Call{Op: LoadGroup, Convos: []string{convo}}, func() (conversation.GroupSource, error) {
		return s.convos[convo].groupSource(), nil
	})
}

// LoadConsent reads who has not accepted a conversation.
func (s *Store) LoadConsent(ctx context.Context, convo string) (conversation.Consent, error) {
	return exec(ctx, s, Call{Op: LoadConsent, Convos: []string{convo}}, func() (conversation.Consent, error) {
		return consentOf(s.convos[convo].state), nil
	})
}

func (c *convo) groupSource() conversation.GroupSource {
	return conversation.GroupSource{StoredGroup: c.group, CurrentEpoch: c.state.Epoch}
}

func (c *convo) storeGroup(g *conversation.StoredGroup) {
	switch {
	case g == nil:
	case len(g.Info) == 0:
		c.group.Proposals, c.group.Budget = g.Proposals, g.Budget
	default:
		c.group = *g
	}
}

func consentOf(s conversation.State) conversation.Consent {
	consent := conversation.Consent{Creator: s.Creator}
	for _, m := range s.Members.All() {
		if m.Invited {
			consent.Invitees = append(consent.Invitees, m.DID)
		}
	}
	return consent
}

// acceptBySending records the consent of members who have sent a message since they were added.
func acceptBySending(s conversation.State, wb *conversation.WriteBatch) conversation.State {
	for i := range wb.Rows {
		r := &wb.Rows[i]
		addedLater := func(m conversation.MemberChange) bool { return m.DID == r.Sender && m.Joined && m.JoinedSeq >= r.Seq }
		if r.Kind == conversation.KindApp && !s.Members.Accepted(r.Sender) && !slices.ContainsFunc(wb.Members, addedLater) {
			consent := consentOf(s)
			consent.Invitees = slices.DeleteFunc(consent.Invitees, func(did string) bool { return did == r.Sender })
			s = s.WithConsent(consent)
		}
	}
	return s
}
