package persistence

import (
	"errors"

	"catbird/conversation"
)

// Decide calls [conversation.Decide] for the direct path, and loads what it asks for. It returns
// the batch that stores the change.
func Decide(env conversation.Env, s conversation.State, fence int64, r *conversation.Request,
	group func() (conversation.GroupSource, error), consent func() (conversation.Consent, error),
) (conversation.Result, *conversation.WriteBatch, error) {
	env.ConsentCached = true
	for {
		change, next, err := conversation.Decide(env, s, r)
		switch {
		case errors.Is(err, conversation.ErrNeedsGroup):
			source, err := group()
			if err != nil {
				return conversation.Result{}, nil, err
			}
			s.Group = source.Restore()
		case errors.Is(err, conversation.ErrNeedsConsent):
			c, err := consent()
			if err != nil {
				return conversation.Result{}, nil, err
			}
			s, env.ConsentCached, env.Idle, env.Absent = s.WithConsent(c), false, c.Idle, c.Absent
		case err != nil:
			return conversation.Result{}, nil, err
		default:
			wb := conversation.NewWriteBatch(r.Convo, s, fence)
			wb.Add(change, next)
			return change.Result, wb, nil
		}
	}
}
