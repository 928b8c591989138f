package conversation

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"slices"

	"catbird/mls"
)

// submission is a request with a commit, as far as the rules of protected conversations need it.
type submission struct {
	convo, caller         string
	commit, info, welcome []byte
	keyPackages           []KeyPackageRef
	added                 []string // the new members
}

// protect validates the commit that leads from s to next, if the conversation is protected or
// becomes so. It completes the change and the state.
func (sub submission) protect(env Env, s State, ch Change, next State) (Change, State, error) {
	if !s.Protected && !announcesRoles(sub.info) {
		return ch, next, nil
	}
	g, err := sub.nextGroup(env, s, next)
	if err != nil {
		return Change{}, s, withCode(InvalidCommit, err)
	}
	next.Protected, next.MLS, next.Group = true, true, g
	ch.Group = g.stored(next, sub.info)
	return ch, next.withCreator(), nil
}

func (sub submission) nextGroup(env Env, s, next State) (*Group, error) {
	if len(sub.commit) == 0 || len(sub.info) == 0 {
		return nil, invalid(ReasonMissingField, "a protected conversation needs a commit and its groupInfo")
	}
	if s.Protected && s.Group.public != nil {
		return sub.advance(env, s, next)
	}
	switch {
	case s.Protected && (!s.isAdmin(sub.caller) || !HasTree(sub.info)):
		return nil, errGroupLost
	case !s.Protected && s.Creator != sub.caller:
		return nil, NewError(NotAuthorized, "only the creator can make the conversation protected")
	}
	if err := s.checkAccepted(env, sub.caller, ErrNotAccepted); err != nil {
		return nil, err
	}
	return sub.establish(env, next)
}

var errGroupLost = invalid(ReasonGroupLost, "the server does not know this epoch; an admin must upgrade the conversation again, or replace it")

// establish validates the first epoch that the server knows, as a joiner would.
func (sub submission) establish(env Env, next State) (*Group, error) {
	info, err := parseGroupInfo(sub.info)
	if err != nil {
		return nil, err
	}
	if id, _ := groupID(sub.convo); len(id) == 0 || !bytes.Equal(info.Context.GroupID, id) || info.Context.Epoch != uint64(next.Epoch) {
		return nil, invalid(mls.GroupInfoMismatch, "the GroupInfo does not describe epoch %d of this conversation", next.Epoch)
	}
	public, err := mls.NewGroup(info, nil)
	if err != nil {
		return nil, err
	}
	c, err := public.VerifyFirstCommit(sub.commit, env.Now)
	if err != nil {
		return nil, err
	}
	roles, accounts, err := sub.checkEpoch(env, public, c, info)
	switch {
	case err != nil:
		return nil, err
	case !slices.Equal(roles.Admins, []string{sub.caller}):
		return nil, invalid(ReasonInvalidAdmins, "the caller must be the only admin")
	case !slices.Equal(slices.Sorted(maps.Keys(accounts)), next.Members.List()):
		return nil, invalid(ReasonMembersMismatch, "the group does not have exactly the members of the conversation")
	case accounts.leaves() > MaxGroupLeaves:
		return nil, errTooManyLeaves
	case next.Epoch == 1 && accounts.leaves() != 1+len(c.Added):
		return nil, invalid(ReasonKeyPackageMismatch, "the tree has leaves that the first commit does not add")
	}
	return &Group{public: public, roles: roles}, nil
}

var errTooManyLeaves = invalid(mls.TooLarge, "the group would have more than %d leaves", MaxGroupLeaves)

// advance validates a commit against the current epoch.
func (sub submission) advance(env Env, s, next State) (*Group, error) {
	g := s.Group
	before := rosterOf(g.public, g.roles)
	remaining, err := g.budget.spend(env, sub.caller, before.leaves())
	if err != nil {
		return nil, err
	}
	public, c, err := g.public.ApplyCommit(sub.commit, g.pending, env.Now)
	if err != nil {
		return nil, err
	}
	info, err := parseGroupInfo(sub.info)
	if err != nil {
		return nil, err
	}
	if err := public.VerifyGroupInfo(info); err != nil {
		return nil, err
	}
	if err := checkReplacedLeaves(c); err != nil {
		return nil, err
	}
	roles, after, err := sub.checkEpoch(env, public, c, info)
	if err != nil {
		return nil, err
	}
	t := transition{submission: sub, env: env, old: s, members: next.Members, details: c, roles: roles, before: before, after: after}
	for _, check := range []func() error{t.checkAccounts, t.checkSize, t.checkAdmins, t.checkPermissions} {
		if err := check(); err != nil {
			return nil, err
		}
	}
	return &Group{public: public, roles: roles, budget: remaining}, nil
}

// parseGroupInfo refuses a GroupInfo with which some device could not join.
func parseGroupInfo(b []byte) (*mls.GroupInfo, error) {
	if !bytes.HasPrefix(b, groupInfoPrefix) {
		return nil, invalid(mls.Malformed, "groupInfo is not an MLSMessage with a GroupInfo")
	}
	info, err := mls.ParseGroupInfo(b)
	if err != nil {
		return nil, err
	}
	for _, e := range info.Extensions {
		if e.Type != mls.ExtensionExternalPub && (e.Type != mls.ExtensionRatchetTree || len(e.Data) == 0) {
			return nil, invalid(ReasonInvalidExtension, "the GroupInfo can only have external_pub and a ratchet tree")
		}
	}
	_, err = info.ExternalPub()
	return info, err
}

// checkEpoch checks the rules that do not depend on the previous epoch. c has led to public.
func (sub submission) checkEpoch(env Env, public *mls.Group, c *mls.Commit, info *mls.GroupInfo) (Roles, roster, error) {
	switch {
	case accountOf(public.Leaf(c.Sender)) != sub.caller:
		return Roles{}, nil, invalid(ReasonWrongSender, "the committer's leaf does not belong to the caller")
	case info.Signer != c.Sender:
		return Roles{}, nil, invalid(ReasonWrongSender, "the GroupInfo is not signed by the committer")
	case len(c.AuthenticatedData) > MaxCommitData:
		return Roles{}, nil, invalid(mls.TooLarge, "the authenticated data has more than %d bytes", MaxCommitData)
	case slices.ContainsFunc(c.Proposals, func(p *mls.Proposal) bool { return p.Type == mls.ProposalPSK || p.Type == mls.ProposalReInit }):
		return Roles{}, nil, invalid(mls.InvalidProposal, "PreSharedKey and ReInit are not allowed")
	}
	if err := env.checkNotRemoved(public.Leaf(c.Sender)); err != nil {
		return Roles{}, nil, err
	}
	if err := checkReadable(public, newLeaves(c)...); err != nil {
		return Roles{}, nil, err
	}
	if err := sub.checkKeyPackages(c.Added); err != nil {
		return Roles{}, nil, err
	}
	if err := sub.checkRecipients(public.Context().Suite, c.Added); err != nil {
		return Roles{}, nil, err
	}
	return inspect(public)
}

// checkKeyPackages compares the added key packages with those that the request names. The store
// then checks that their accounts have published them.
func (sub submission) checkKeyPackages(added []mls.Added) error {
	owners := make(map[string]string, len(sub.keyPackages))
	for _, ref := range sub.keyPackages {
		owners[string(ref.Hash)] = ref.DID
	}
	unnamed := func(a mls.Added) bool {
		hash := sha256.Sum256(a.KeyPackage.Message())
		owner, found := owners[string(hash[:])]
		return !found || owner != accountOf(a.KeyPackage.Leaf)
	}
	if len(added) != len(sub.keyPackages) || slices.ContainsFunc(added, unnamed) {
		return invalid(ReasonKeyPackageMismatch, "the commit does not add exactly the key packages in keyPackageHashes")
	}
	return nil
}

func (sub submission) checkRecipients(suite mls.Suite, added []mls.Added) error {
	switch {
	case len(sub.welcome) == 0 && len(added) == 0:
		return nil
	case len(sub.welcome) == 0:
		return invalid(ReasonMissingField, "a commit that adds key packages needs welcomeMessage")
	case !isMLSWelcome(sub.welcome):
		return invalid(mls.Malformed, "welcomeMessage is not an MLSMessage with a Welcome")
	}
	w, err := mls.ParseWelcome(sub.welcome)
	if err != nil {
		return err
	}
	refs := make([][]byte, len(added))
	for i, a := range added {
		refs[i] = a.KeyPackage.Ref()
	}
	slices.SortFunc(refs, bytes.Compare)
	if w.Suite != suite || len(refs) == 0 || !slices.EqualFunc(refs, slices.SortedFunc(slices.Values(w.Recipients), bytes.Compare), bytes.Equal) {
		return invalid(ReasonWelcomeMismatch, "the welcome is not for exactly the added key packages")
	}
	return nil
}

// checkReplacedLeaves checks that each leaf keeps its identity.
func checkReplacedLeaves(c *mls.Commit) error {
	replaced := slices.Clone(c.Updated)
	switch {
	case c.External && len(c.Removed) > 0:
		replaced = append(replaced, mls.Updated{Old: c.Removed[0].Leaf, New: c.PathLeaf})
	case !c.External && c.PathLeaf != nil:
		replaced = append(replaced, mls.Updated{Old: c.SenderLeaf, New: c.PathLeaf})
	}
	for _, u := range replaced {
		if err := checkSameIdentity(u.Old, u.New); err != nil {
			return err
		}
	}
	return nil
}

// protect validates the first commit of a protected conversation, like [submission.protect].
func (c CreateConvo) protect(env Env, convo string, ch Change, s State) (Change, State, error) {
	sub := submission{convo: convo, caller: c.Creator, commit: c.Commit, info: c.GroupInfo, welcome: c.Welcome, keyPackages: c.KeyPackages}
	ch, s, err := sub.protect(env, s, ch, s)
	switch {
	case err != nil || !s.Protected:
	case uint16(s.Group.public.Context().Suite) != CipherSuites[c.CipherSuite]:
		err = withCode(InvalidCommit, invalid(mls.GroupInfoMismatch, "the group does not have cipherSuite"))
	case c.Name != "" || c.Description != "":
		err = NewError(InvalidRequest, "metadata: a protected conversation has an encrypted profile instead")
	}
	return ch, s, err
}
