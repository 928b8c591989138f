package persistence

import "context"

// Contacts answers how the caller can reach other accounts. No answer reveals that another account
// has blocked the caller.
type Contacts interface {
	// DirectConvo returns the ID of the live direct conversation of the caller and other; see
	// [conversation.Pair]. It returns "" if there is none, or if the caller's block hides it.
	DirectConvo(ctx context.Context, caller, other string) (string, error)
	// Reachable returns the DIDs for which FindKeyPackages would find a key package, in the order of
	// q.DIDs. It reads no key package, and ignores q.MaxBytes.
	Reachable(ctx context.Context, q KeyPackagesQuery) ([]string, error)
}
