package conversation

import (
	"cmp"
	"math"
	"time"
)

// Env holds the inputs of Decide other than the state and the request.
type Env struct {
	// Now is the time of the change, in UTC, with microsecond precision.
	Now    time.Time
	Policy Policy
	// ConsentCached reports that invitees of the state may have accepted since it was read. Decide
	// then returns [ErrNeedsConsent] instead of a result that depends on it.
	ConsentCached bool
	// Idle and Absent are those of [Consent]. They count only without ConsentCached.
	Idle, Absent []string
	// RemovedDevices is [Request.RemovedDevices]. Decide sets it.
	RemovedDevices []string
	// Stored, if not nil, is called with the batch after a direct write has been stored. Decide
	// does not use it.
	Stored func(*WriteBatch)
}

// Decide applies r to a conversation in state s. It returns the change to store and the
// state after it, or an *Error if the request is refused. It is a pure function: the same
// arguments give the same result. The caller has validated the command and, for a retry,
// has checked that it is not stored yet.
//
// If several checks fail, the API reports the first in this order: membership, replacement, consent,
// epoch, all others.
func Decide(env Env, s State, r *Request) (Change, State, error) {
	if !s.Members.Has(r.Caller) {
		return Change{}, s, NewError(NotMember, "the caller is not a member of this conversation")
	}
	if err := checkWritable(s, r); err != nil {
		return Change{}, s, err
	}
	if err := s.checkCreatorKnown(env); err != nil {
		return Change{}, s, err
	}
	env.RemovedDevices = r.RemovedDevices
	current := s
	current.Creator = s.currentCreator()
	if s.Protected {
		if err := current.checkProtected(env, r); err != nil {
			return Change{}, s, err
		}
	}
	c, next, err := r.Command.decide(env, r.Convo, current, r)
	if err != nil {
		return Change{}, s, err
	}
	return c, next, nil
}

func (c AddMembers) decide(env Env, convo string, s State, r *Request) (Change, State, error) {
	welcomed := c.Welcomed(r.Caller)
	if err := cmp.Or(s.Direct.checkAdded(r.Caller, c.DIDs), checkKeyPackageOwners(r.Caller, welcomed, c.KeyPackages)); err != nil {
		return Change{}, s, err
	}
	if s.MLS && !s.Protected && len(c.Commit) == 0 {
		return Change{}, s, NewError(InvalidCommit, "commit: is required, because this conversation is an MLS group")
	}
	if err := checkEpoch(convo, s, c.Commit, c.ExpectedEpoch); err != nil {
		return Change{}, s, err
	}
	completes := s.Direct
	if c.DevicesOnly {
		completes = ""
		if err := s.checkAddedBack(env, welcomed); err != nil {
			return Change{}, s, err
		}
	}
	for _, did := range c.DIDs {
		if s.Members.Has(did) {
			return Change{}, s, NewError(AlreadyMember, "%s is already a member", did)
		}
	}
	if s.Members.Len()+len(c.DIDs) > env.Policy.MaxMembers {
		return Change{}, s, NewError(TooManyMembers, "a conversation has at most %d members", env.Policy.MaxMembers)
	}
	ch, next := startEpoch(env, s, r, c.Commit, c.GroupInfo)
	next.Members = s.Members.withAdded(env.Now, r.Caller, c.DIDs...)
	for _, did := range c.DIDs {
		ch.Members = append(ch.Members, MemberChange{DID: did, Joined: true, AddedBy: r.Caller, JoinedSeq: next.Seq, At: env.Now})
	}
	ch.Welcomes = newWelcomes(c.Welcome, r.Caller, welcomed, c.KeyPackages, next, env.Now)
	ch.KeyPackages, ch.Completes = c.KeyPackages, completes
	ch.finish(env, r, next, OpAddMembers)
	return submission{
		convo: convo, caller: r.Caller, commit: c.Commit, info: c.GroupInfo, welcome: c.Welcome, keyPackages: c.KeyPackages, added: c.DIDs,
	}.protect(env, s, ch, next)
}

func (c Leave) decide(env Env, convo string, s State, r *Request) (Change, State, error) {
	if s.ReplacedBy != "" { // the group is read-only
		c.Commit, c.GroupInfo = nil, nil
	}
	if err := checkEpoch(convo, s, c.Commit, c.ExpectedEpoch); err != nil {
		return Change{}, s, err
	}
	target := c.Target
	if target == "" {
		target = r.Caller
	}
	if !s.Members.Has(target) {
		return Change{}, s, NewError(TargetNotMember, "%s is not a member", target)
	}
	if target != r.Caller {
		if err := s.unlessAbandoned(env, r.Caller, target, s.checkMayRemove(env, r.Caller, target)); err != nil {
			return Change{}, s, err
		}
	}
	ch, next := startEpoch(env, s, r, c.Commit, c.GroupInfo)
	next.Members = s.Members.Without(target)
	next, err := next.withSuccessor(env)
	if err = cmp.Or(err, next.checkCreatorKnown(env)); err != nil {
		return Change{}, s, err
	}
	ch.Members = []MemberChange{{DID: target, Left: true, LeftSeq: next.Seq, Removed: Account(target) != Account(r.Caller), At: env.Now}}
	ch.finish(env, r, next, OpLeave)
	if len(c.Commit) > 0 {
		if ch, next, err = (submission{convo: convo, caller: r.Caller, commit: c.Commit, info: c.GroupInfo}).protect(env, s, ch, next); err != nil {
			return Change{}, s, err
		}
	}
	return ch, next.withCreator(), nil
}

func (c Commit) decide(env Env, convo string, s State, r *Request) (Change, State, error) {
	if err := checkEpoch(convo, s, c.Commit, c.ExpectedEpoch); err != nil {
		return Change{}, s, err
	}
	ch, next := startEpoch(env, s, r, c.Commit, c.GroupInfo)
	ch.finish(env, r, next, OpCommit)
	return submission{convo: convo, caller: r.Caller, commit: c.Commit, info: c.GroupInfo}.protect(env, s, ch, next)
}

func (c Send) decide(env Env, convo string, s State, r *Request) (Change, State, error) {
	if c.Epoch != s.Epoch {
		return Change{}, s, epochMismatch(c.Epoch, s.Epoch)
	}
	if err := checkHeaderEpoch(s, c.Ciphertext); err != nil {
		return Change{}, s, err
	}
	if err := checkGroup(convo, c.Ciphertext, InvalidRequest, "ciphertext"); err != nil {
		return Change{}, s, err
	}
	next := s
	next.Seq++
	header, isMLS := ParseHeader(c.Ciphertext)
	if isMLS {
		next.MLS = true
	}
	row := &Row{
		ID: r.ID, Sender: r.Caller, Kind: KindApp, Epoch: s.Epoch, Seq: next.Seq, Ciphertext: c.Ciphertext,
		At: env.Now, EmbedType: c.EmbedType, EmbedURI: c.EmbedURI, ClientID: c.ClientID,
	}
	if header.Content == ContentProposal {
		row.Expires = ExpiresWithCommit
	} else if env.Policy.Retention > 0 {
		row.Expires, row.Evictable = env.Now.Add(env.Policy.Retention), env.Policy.Evictable
	}
	c.applyOptions(row, r)
	c.attach(row, r)
	ch := Change{Row: row}
	ch.finish(env, r, next, OpSend)
	if s.Protected {
		return c.protect(env, r.Caller, header.Content, ch, next)
	}
	if !s.Members.Accepted(r.Caller) { // sending counts as consent
		next.Members = s.Members.withAccepted(r.Caller)
		next.Creator = next.currentCreator()
	}
	return ch, next, nil
}

// checkEpoch refuses a commit that does not apply to the current epoch. Validate has
// already checked the commit itself.
func checkEpoch(convo string, s State, commit []byte, expected *int64) error {
	_, hasHeader := ParseHeader(commit)
	if s.MLS && !s.Protected && len(commit) > 0 && !hasHeader {
		return NewError(InvalidCommit, "commit: is not an MLS commit, but this conversation is an MLS group")
	}
	if expected != nil && *expected != s.Epoch {
		return epochMismatch(*expected, s.Epoch)
	}
	if err := checkHeaderEpoch(s, commit); err != nil {
		return err
	}
	if s.Protected { // package mls checks the rest, and names a reason
		return nil
	}
	return checkGroup(convo, commit, InvalidCommit, "commit")
}

// checkHeaderEpoch refuses an MLS message from another epoch.
func checkHeaderEpoch(s State, b []byte) error {
	h, ok := ParseHeader(b)
	if !ok || h.Epoch == uint64(s.Epoch) {
		return nil
	}
	return epochMismatch(int64(min(h.Epoch, math.MaxInt64)), s.Epoch)
}

// startEpoch returns the change and the state for a new epoch. Without a commit, it writes an empty
// commit row, except in an MLS group, whose epoch only an MLS commit can advance.
func startEpoch(env Env, s State, r *Request, commit, groupInfo []byte) (Change, State) {
	next := s
	if s.MLS && len(commit) == 0 {
		return Change{}, next
	}
	next.Epoch++
	next.Seq++
	if _, ok := ParseHeader(commit); ok {
		next.MLS = true
	}
	return Change{GroupInfo: groupInfo, Row: &Row{
		ID: r.ID, Sender: r.Caller, Kind: KindCommit, Epoch: next.Epoch, Seq: next.Seq, Ciphertext: commit, At: env.Now,
	}}, next
}

// finish sets the result, the uses of key packages and, if necessary, the idempotency
// record.
func (c *Change) finish(env Env, r *Request, next State, op Op) {
	c.KeyPackageUses = keyPackageUses(r.Caller, c.KeyPackages)
	if op == OpCreate || op == OpAddMembers {
		c.InvitationLimits = env.Policy.Invitations
	}
	c.Result = Result{ID: r.ID, Epoch: next.Epoch, Seq: next.Seq, At: env.Now}
	digest, needsRecord := r.Digest, r.Key != "" && !r.Keyed() || c.Row == nil
	if r.Keyed() && !env.Policy.RetentionCoversIdempotency() { // the row expires before its key may be forgotten
		digest, needsRecord = r.BodyDigest(), true
	}
	if needsRecord {
		c.Record = &IdempotencyRecord{ID: r.ID, Caller: r.Caller, Endpoint: op, Key: r.Key, Digest: digest, Result: c.Result}
	}
}

// PriorResult is the stored result of an earlier request with the same id or idempotency
// key.
type PriorResult struct {
	Result   Result
	Digest   []byte // nil if none was stored
	Response []byte
}

// ReplayResult returns the result of an earlier request with the same id or key, or
// IdempotencyConflict if that request had a different body.
func ReplayResult(r *Request, e PriorResult) (Result, error) {
	if r.Key != "" && e.Digest != nil && string(e.Digest) != string(r.BodyDigest()) {
		return Result{}, NewError(IdempotencyConflict, "the idempotencyKey was used with another body")
	}
	return e.Result, nil
}
