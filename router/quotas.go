package router

import (
	"cmp"

	"catbird/conversation"
	"catbird/persistence"
)

// maxUpkeepMessage is the size of the largest silent message that counts as upkeep. Deletions fit.
const maxUpkeepMessage = 2 << 10

// checkBytes returns the size that a command adds to the log, and QuotaExceeded if the caller has no room.
// Leaving always works. Commits and deletions can use a reserve.
func (rt *Router) checkBytes(r *request, command conversation.Command) (size int, refusal error) {
	upkeep := false
	switch c := command.(type) {
	case conversation.Send:
		size = len(c.Ciphertext)
		upkeep = c.Silent && size <= maxUpkeepMessage || size <= conversation.MaxProposal && conversation.IsProposal(c.Ciphertext)
	case conversation.Commit:
		size, upkeep = len(c.Commit), true
	case conversation.AddMembers:
		size = len(c.Commit)
	case conversation.Leave:
		return len(c.Commit), nil
	default:
		return 0, nil
	}
	return size, rt.config.Quotas.CheckBytes(r.caller, upkeep)
}

// executeWithinQuota is like execute, but applies the quota of bytes. The retry of a stored change
// gets its result even if the quota is reached by now.
func (rt *Router) executeWithinQuota(r *request, change *conversation.Request) (conversation.Result, error) {
	size, refusal := rt.checkBytes(r, change.Command)
	if refusal == nil {
		result, err := rt.execute(r, change)
		rt.countWrite(r, size, err)
		return result, err
	}
	found, err := rt.config.Store.Lookup(r.ctx, []string{change.Convo}, []persistence.RequestKey{persistence.RequestKeyOf(change)})
	if err != nil || found[0] == nil {
		return conversation.Result{}, cmp.Or(err, refusal)
	}
	return conversation.ReplayResult(change, *found[0])
}

// countWrite counts a write toward the caller's quota, unless err shows that it was not stored.
func (rt *Router) countWrite(r *request, size int, err error) {
	if err == nil || conversation.CodeOf(err) == "" || conversation.CodeOf(err) == conversation.OutcomeUnknown {
		rt.config.Quotas.Wrote(r.caller, size)
	}
}

// checkCreation returns QuotaExceeded unless the caller has room for a new conversation.
func (rt *Router) checkCreation(r *request) error {
	if err := rt.config.Quotas.CheckBytes(r.caller, false); err != nil {
		return err
	}
	return rt.config.Quotas.CheckConvos(r.ctx, r.caller)
}

// checkAcceptance returns QuotaExceeded unless the caller has room for the request's conversation. A
// repetition needs none, and neither does a successor or a replaced conversation.
func (rt *Router) checkAcceptance(r *request) error {
	refusal := rt.config.Quotas.CheckConvos(r.ctx, r.caller)
	if conversation.CodeOf(refusal) != conversation.QuotaExceeded {
		return refusal
	}
	v, err := rt.config.Store.Convo(r.ctx, r.convo, r.caller)
	if err != nil || !v.Invited || v.Replaces != "" || v.ReplacedBy != "" {
		return err
	}
	return refusal
}
