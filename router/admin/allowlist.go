package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bluesky-social/indigo/atproto/identity"
	"github.com/bluesky-social/indigo/atproto/syntax"
	"golang.org/x/sync/errgroup"

	"catbird/conversation"
	"catbird/persistence"
)

// The limits of looking up the handles of allowed accounts.
const (
	handlesTimeout   = 5 * time.Second
	maxHandleLookups = 8
)

const publicWarning = "the service is public, so the list of allowed accounts has no effect: " +
	"set PRIVATE_SERVICE=true to apply it, or use ban to keep one account out"

const newOwnerWarning = "nobody was removed; if %s had another owner when you allowed it, that account is still allowed: " +
	"find it with catbirdctl allowed"

// Account is a DID with its verified handle, if that was found.
type Account struct {
	DID    string `json:"did"`
	Handle string `json:"handle,omitempty"`
	// UnverifiedHandle is a handle that the account declares, but that does not lead back to it.
	UnverifiedHandle string `json:"unverifiedHandle,omitempty"`
	// MayInvite is true if the account's links let visitors in. InvitedBy is the DID whose link has let this account
	// in.
	MayInvite bool   `json:"mayInvite,omitempty"`
	InvitedBy string `json:"invitedBy,omitempty"`
}

// AllowedPage is a page of the allowed accounts, ordered by DID.
type AllowedPage struct {
	// Private is false if the node admits every account.
	Private  bool      `json:"private"`
	Accounts []Account `json:"accounts"`
	Cursor   string    `json:"cursor,omitempty"`
	// Warnings names the nodes that ignore the list. Only the first page has them.
	Warnings []string `json:"warnings,omitempty"`
}

// AccessChange is the result of allowing or disallowing an account.
type AccessChange struct {
	Account
	Allowed    bool `json:"allowed"`
	WasAllowed bool `json:"wasAllowed"`
	// Warnings says why the change may have no effect, or why a restore could undo it.
	Warnings []string `json:"warnings,omitempty"`
}

func (a *API) getAllowed(ctx context.Context, r *http.Request) (AllowedPage, error) {
	gate, cursor := a.cfg.Moderation.Gate, r.URL.Query().Get("cursor")
	if cursor != "" && !conversation.IsValidDID(cursor) {
		return AllowedPage{}, invalid("cursor: was not returned by this service")
	}
	if err := gate.Refresh(ctx); err != nil {
		return AllowedPage{}, err
	}
	page, dids := AllowedPage{Private: gate.Private()}, gate.Allowed()
	start, _ := slices.BinarySearch(dids, cursor)
	if dids = dids[start:]; len(dids) > moderationPage {
		dids, page.Cursor = dids[:moderationPage], dids[moderationPage]
	}
	if cursor == "" && page.Private {
		page.Warnings = a.nodesWithoutList(ctx)
	}
	admissions, err := gate.Admissions(ctx, dids...)
	if err != nil {
		return AllowedPage{}, err
	}
	page.Accounts = a.withHandles(ctx, dids)
	for i, admission := range admissions {
		page.Accounts[i].MayInvite, page.Accounts[i].InvitedBy = admission.MayInvite, admission.InvitedBy
	}
	return page, nil
}

func (a *API) withHandles(ctx context.Context, dids []string) []Account {
	ctx, cancel := context.WithTimeout(ctx, handlesTimeout)
	defer cancel()
	accounts := make([]Account, len(dids))
	var lookups errgroup.Group
	lookups.SetLimit(maxHandleLookups)
	for i, did := range dids {
		lookups.Go(func() (err error) {
			accounts[i], err = a.describe(ctx, did)
			return err
		})
	}
	if err := lookups.Wait(); err != nil {
		a.log.Debug("handle of an allowed account not found", "error", err)
	}
	return accounts
}

// describe returns an account with its handle. If the handle cannot be verified, it also returns the reason as an
// error.
func (a *API) describe(ctx context.Context, did string) (Account, error) {
	handle, err := a.cfg.Moderation.FindHandle(ctx, did)
	if err != nil {
		return Account{DID: did, UnverifiedHandle: handle}, err
	}
	return Account{DID: did, Handle: handle}, nil
}

// resolveAllowed is like resolveAccount. If a handle does not resolve, as after a deactivation, it returns the allowed
// account that declares it. Anybody can declare a handle, so the result must not be given access.
func (a *API) resolveAllowed(ctx context.Context, text string) (string, error) {
	did, unresolved := a.resolveAccount(ctx, text)
	name, _ := conversation.ParseAccount(text)
	if _, err := syntax.ParseHandle(name); unresolved == nil || err != nil {
		return did, unresolved
	}
	gate := a.cfg.Moderation.Gate
	if err := gate.Refresh(ctx); err != nil {
		return "", err
	}
	var found []string
	for _, account := range a.withHandles(ctx, gate.Allowed()) {
		if cmp.Or(account.Handle, account.UnverifiedHandle) == name {
			found = append(found, account.DID)
		}
	}
	switch len(found) {
	case 0:
		return "", unresolved
	case 1:
		return found[0], nil
	}
	return "", invalid("the handle %s does not resolve, and several allowed accounts declare it, so use a DID: %s", name, strings.Join(found, ", "))
}

// setAccess returns the handler that stores action for an account.
func (a *API) setAccess(action persistence.Action) func(context.Context, *http.Request) (AccessChange, error) {
	resolve := a.resolveAllowed
	if action == persistence.ActionAllow {
		resolve = a.resolveAccount
	}
	return func(ctx context.Context, r *http.Request) (AccessChange, error) {
		name, isDID := conversation.ParseAccount(r.PathValue("account"))
		did, err := resolve(ctx, r.PathValue("account"))
		if err != nil {
			return AccessChange{}, err
		}
		gate := a.cfg.Moderation.Gate
		change := AccessChange{Allowed: action == persistence.ActionAllow}
		admission, err := a.nextAdmission(ctx, did, r.URL.Query().Get("mayInvite"))
		if err != nil {
			return AccessChange{}, err
		}
		mayInvite := change.Allowed && admission.MayInvite
		if change.WasAllowed, err = gate.SetAccess(ctx, did, action, mayInvite); err != nil {
			return AccessChange{}, err
		}
		a.log.Info("list of allowed accounts changed", "did", did, "name", name, "action", action, "may_invite", mayInvite)
		change.Warnings = a.unrecorded(ctx, did)
		if !isDID && !change.Allowed && !change.WasAllowed {
			change.Warnings = append(change.Warnings, fmt.Sprintf(newOwnerWarning, name))
		}
		if gate.Private() {
			change.Warnings = append(change.Warnings, a.nodesWithoutList(ctx)...)
		} else {
			change.Warnings = append(change.Warnings, publicWarning)
		}
		if refusal := gate.Check(did); change.Allowed && conversation.CodeOf(refusal) == conversation.AccountBanned {
			change.Warnings = append(change.Warnings, did+" stays out until you unban it")
		}
		ctx, cancel := context.WithTimeout(ctx, handlesTimeout)
		defer cancel()
		if change.Account, err = a.describe(ctx, did); errors.Is(err, identity.ErrDIDNotFound) && !change.WasAllowed {
			change.Warnings = append(change.Warnings, fmt.Sprintf("the account %s is unknown: its DID does not exist, so check the spelling", did))
		}
		change.MayInvite, change.InvitedBy = mayInvite, admission.InvitedBy
		return change, nil
	}
}

// nextAdmission returns an account's stored admission, with MayInvite set from the query parameter mayInvite. If the
// parameter is "", the stored value stays.
func (a *API) nextAdmission(ctx context.Context, did, mayInvite string) (persistence.Admission, error) {
	if mayInvite != "" && mayInvite != "true" && mayInvite != "false" {
		return persistence.Admission{}, invalid("mayInvite: must be true or false")
	}
	stored, err := a.cfg.Moderation.Gate.Admissions(ctx, did)
	if err != nil {
		return persistence.Admission{}, err
	}
	if mayInvite != "" {
		stored[0].MayInvite = mayInvite == "true"
	}
	return stored[0], nil
}

// nodesWithoutList returns a warning for each node that responds and does not apply the list.
func (a *API) nodesWithoutList(ctx context.Context) (warnings []string) {
	for _, m := range a.collectStatus(ctx).Members {
		if m.Checks != nil && !m.Private {
			warnings = append(warnings, fmt.Sprintf("the node %s ignores the list of allowed accounts: it needs PRIVATE_SERVICE=true", m.Name))
		}
	}
	return warnings
}

// Allowed returns a page of the allowed accounts.
func (c *Client) Allowed(ctx context.Context, cursor string) (p AllowedPage, err error) {
	return p, c.do(ctx, http.MethodGet, "/allowed?"+url.Values{"cursor": {cursor}}.Encode(), nil, &p)
}

// Allow lets an account use a private service; see [conversation.ParseAccount] for its forms.
func (c *Client) Allow(ctx context.Context, account string) (a AccessChange, err error) {
	return a, c.do(ctx, http.MethodPut, "/allowed/"+segment(account), nil, &a)
}

// AllowInviting is like Allow, and also sets whether the account's links let visitors in.
func (c *Client) AllowInviting(ctx context.Context, account string, mayInvite bool) (a AccessChange, err error) {
	return a, c.do(ctx, http.MethodPut, fmt.Sprint("/allowed/", segment(account), "?mayInvite=", mayInvite), nil, &a)
}

// Disallow removes an account from the allowed ones.
func (c *Client) Disallow(ctx context.Context, account string) (a AccessChange, err error) {
	return a, c.do(ctx, http.MethodDelete, "/allowed/"+segment(account), nil, &a)
}
