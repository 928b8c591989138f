package conversation

import "slices"

// Welcomed returns the accounts besides the caller that get the command's welcome.
func (c AddMembers) Welcomed(caller string) []string {
	if !c.DevicesOnly {
		return c.DIDs
	}
	var owners []string
	for _, k := range c.KeyPackages {
		if k.DID != caller {
			owners = append(owners, k.DID)
		}
	}
	slices.Sort(owners)
	return slices.Compact(owners)
}

// checkAddedBack checks the accounts whose devices a member adds. That needs no permission, because each of these
// devices could join by itself.
func (s State) checkAddedBack(env Env, owners []string) error {
	if !s.Protected {
		return NewError(InvalidRequest, "didList: can be empty only in a protected conversation")
	}
	for _, did := range owners {
		refusal := NewError(InvalidRequest, "keyPackageHashes: %s is not a member who has accepted", did)
		if !s.Members.Has(did) {
			return refusal
		}
		if err := s.checkAccepted(env, did, refusal); err != nil {
			return err
		}
	}
	return nil
}
