package router

import (
	"errors"
	"math"
	"unicode/utf8"
	"uuid"

	"catbird/conversation"
	"catbird/persistence"
)

// change validates a command and passes it to the dispatcher.
func (rt *Router) change(r *request, convoID, key string, command conversation.Command) (conversation.Result, error) {
	convo, err := r.setConvo(convoID)
	if err != nil {
		return conversation.Result{}, err
	}
	if err := command.Validate(); err != nil {
		return conversation.Result{}, err
	}
	var change *conversation.Request
	if key != "" && command.Op() == conversation.OpSend {
		// The message's id is derived from its idempotency key, so every node recognizes
		// a retry, whatever its retention. A short retention also stores a record of the key.
		err = checkKey(key)
		change = &conversation.Request{ID: conversation.KeyedID(convo, r.caller, key, rt.now()), Convo: convo, Caller: r.caller, Key: key}
		change.Retry = !rt.config.Policy.RetentionCoversIdempotency() || rt.config.MessageRecords != nil && rt.config.MessageRecords()
	} else {
		change, err = r.newChange(convo, key, command)
	}
	if err != nil {
		return conversation.Result{}, err
	}
	change.Command = command
	if send, ok := command.(conversation.Send); !ok || conversation.IsProposal(send.Ciphertext) {
		if change.RemovedDevices, err = rt.removedDevices(r); err != nil {
			return conversation.Result{}, err
		}
	}
	r.isChange, r.byActor = true, rt.config.UsesActor != nil && rt.config.UsesActor(convo)
	rt.config.Traffic.Enqueue(r.source())
	defer rt.config.Traffic.Dequeue(r.source())
	result, err := rt.executeWithinQuota(r, change)
	var apiError *conversation.Error
	if errors.As(err, &apiError) && apiError.Code == conversation.EpochMismatch {
		r.missed = rt.missedCommits(r, convo, apiError)
	}
	return result, err
}

// changeResult is the output of endpoints that change members or keys.
type changeResult struct {
	Success  bool  `json:"success"`
	NewEpoch int64 `json:"newEpoch"`
}

// changeGroup calls change and returns the new epoch.
func (rt *Router) changeGroup(r *request, convoID, key string, command conversation.Command) (changeResult, error) {
	result, err := rt.change(r, convoID, key, command)
	return changeResult{Success: err == nil, NewEpoch: result.Epoch}, err
}

// newChange returns a change by the caller with a new id. With an idempotency key it
// also carries a digest of input, to detect that the key is reused for a different input.
func (r *request) newChange(convo, key string, input any) (*conversation.Request, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	change := &conversation.Request{ID: uuid.NewV7().String(), Convo: convo, Caller: r.caller, Key: key}
	if key != "" {
		change.Digest = conversation.DigestOf(input)
	}
	return change, nil
}

func checkKey(key string) error {
	if utf8.RuneCountInString(key) > conversation.MaxIdempotencyKey {
		return conversation.NewError(conversation.InvalidRequest,
			"idempotencyKey: must have at most %d characters", conversation.MaxIdempotencyKey)
	}
	return nil
}

// missedCommits returns the commits between the client's epoch and the conversation's
// epoch at the time of the mismatch. Later commits are left out: by then the caller may
// no longer be a member, and no single moment had that epoch and that member.
func (rt *Router) missedCommits(r *request, convo string, mismatch *conversation.Error) *missedCommits {
	missed := &missedCommits{CurrentEpoch: mismatch.Current, Commits: []commitView{}}
	if mismatch.Expected >= mismatch.Current || mismatch.Expected == math.MaxInt64 {
		return missed // the client claims a future epoch
	}
	page, err := rt.config.Store.Commits(r.ctx, persistence.CommitsQuery{
		Convo: convo, Caller: r.caller, From: mismatch.Expected + 1, To: &mismatch.Current,
		Limit: conversation.MaxMissedCommits, MaxBytes: conversation.MaxMissedBytes,
	})
	if conversation.CodeOf(err) == conversation.NotAccepted {
		return missed
	}
	if err == nil && len(page.Commits) == 1 && len(page.Commits[0].Ciphertext) > conversation.MaxMissedBytes {
		page.Commits, page.More = nil, true // stores return at least one commit, however large
	}
	if err == nil {
		err = rt.inFlight.reserve(r, responseSize(page.Commits))
	}
	if err != nil { // the client can still get the commits with getCommits
		rt.log.WarnContext(r.ctx, "cannot read the commits for an EpochMismatch", "request_id", r.tracing.id, "error", err)
		missed.More = true
		return missed
	}
	missed.Commits, missed.More = viewCommits(page.Commits), page.More
	return missed
}

// priorResult returns the result of an earlier request with the same idempotency key,
// or err if there was none. Retries get the first result even if the request would be
// invalid by now.
func (rt *Router) priorResult(r *request, change *conversation.Request, op conversation.Op, err error) (conversation.PriorResult, error) {
	if change.Key == "" {
		return conversation.PriorResult{}, err
	}
	found, lookupErr := rt.config.Store.Lookup(r.ctx, []string{change.Convo}, []persistence.RequestKey{{Caller: change.Caller, Endpoint: op, Key: change.Key}})
	if lookupErr != nil {
		return conversation.PriorResult{}, lookupErr
	}
	if found[0] == nil {
		return conversation.PriorResult{}, err
	}
	_, err = conversation.ReplayResult(change, *found[0])
	return *found[0], err
}
