package router

import (
	"cmp"
	"context"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// AccountStatus reports which accounts are deactivated, taken down, suspended or deleted.
// [auth.StatusChecker] documents its methods.
type AccountStatus interface {
	Check(ctx context.Context, caller string, maxAge time.Duration) error
	Inactive(ctx context.Context, inviter string, dids []string) []string
	Disowns(ctx context.Context, caller, device string, key []byte) bool
}

// inactiveOf returns those of dids whose accounts are inactive, banned or not allowed.
func (rt *Router) inactiveOf(r *request, dids []string) []string {
	refused := rt.config.Gate.Refused(r.ctx, dids)
	if rt.config.AccountStatus == nil {
		return refused
	}
	return append(refused, rt.config.AccountStatus.Inactive(r.ctx, r.caller, dids)...)
}

// activeOnly removes inactive accounts from dids, which the store has found for the caller. So an
// account that has blocked the caller causes no lookup, like one without devices, and the response
// takes the same time.
func (rt *Router) activeOnly(r *request, dids []string) []string {
	inactive := rt.inactiveOf(r, dids)
	return slices.DeleteFunc(dids, func(did string) bool { return slices.Contains(inactive, did) })
}

// activeKeyPackages is like activeOnly for key packages.
func (rt *Router) activeKeyPackages(r *request, found []persistence.KeyPackage) []persistence.KeyPackage {
	dids := make([]string, len(found))
	for i, k := range found {
		dids[i] = k.DID
	}
	slices.Sort(dids)
	inactive := rt.inactiveOf(r, slices.Compact(dids))
	return slices.DeleteFunc(found, func(k persistence.KeyPackage) bool { return slices.Contains(inactive, k.DID) })
}

// uninvitable returns the inactive accounts of an invitation. Such an account stays a member of its
// conversations, so an invitation that is repeated after a restore may have it, without a device.
func (rt *Router) uninvitable(r *request, dids []string, used []conversation.KeyPackageRef) []string {
	return slices.DeleteFunc(rt.inactiveOf(r, dids), func(did string) bool {
		return r.repeated && !slices.ContainsFunc(used, func(k conversation.KeyPackageRef) bool { return k.DID == did })
	})
}

// refuseInactive returns the error for inviting these inactive accounts, or nil if there are none.
// It has the code for a key package that is gone, after which clients look for another one.
func refuseInactive(inactive []string) error {
	if len(inactive) == 0 {
		return nil
	}
	return conversation.NewError(conversation.KeyPackageNotFound, "%s cannot be invited: the account is inactive, or may not use this service", inactive[0])
}

// execute passes a valid change to the dispatcher, unless it invites an inactive account. The retry
// of a stored change gets its result even then.
func (rt *Router) execute(r *request, change *conversation.Request) (conversation.Result, error) {
	if add, ok := change.Command.(conversation.AddMembers); ok {
		if refusal := rt.checkAdded(r, change.Convo, add); refusal != nil {
			prior, err := rt.priorResult(r, change, add.Op(), refusal)
			return prior.Result, err
		}
	}
	return rt.config.Dispatcher.Execute(r.ctx, change)
}

// checkAdded refuses inactive accounts. It looks up every DID, so neither the result nor the time
// depends on a block. The members of a replaced conversation may move to its successor: clients add
// them together, and a refusal would leave the others behind too.
func (rt *Router) checkAdded(r *request, convo string, add conversation.AddMembers) error {
	inactive := rt.uninvitable(r, add.Welcomed(r.caller), add.KeyPackages)
	if len(inactive) == 0 {
		return nil
	}
	successor, err := rt.config.Store.Convo(r.ctx, convo, r.caller)
	if err != nil || successor.Replaces == "" {
		return cmp.Or(err, refuseInactive(inactive))
	}
	replaced, err := rt.config.Store.Convo(r.ctx, successor.Replaces, r.caller)
	if code := conversation.CodeOf(err); err != nil && code != conversation.NotMember && code != conversation.ConvoNotFound {
		return err
	}
	return refuseInactive(slices.DeleteFunc(inactive, func(did string) bool {
		return slices.ContainsFunc(replaced.Members, func(m persistence.MemberView) bool { return m.DID == did })
	}))
}
