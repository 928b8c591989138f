package catbird

import (
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"
)

// HeaderOwner is the header in which responses name the node that owns a conversation. The client
// repeats it in requests that the owner serves, so that a load balancer can send them there.
const HeaderOwner = "Catbird-Owner"

const (
	maxOwners    = 100_000 // conversations
	maxOwnerName = 63      // bytes
)

// owners remembers the owners of the most recently used conversations.
type owners struct{ names *lru.Cache[string, string] }

func newOwners() owners {
	names, _ := lru.New[string, string](maxOwners) // fails only if the size is not positive
	return owners{names}
}

// hint returns the owner to name in attempt n of r, or "". Retries name none, because the owner
// may be the reason for the failure.
func (o owners) hint(r *request, n int) string {
	if n > 1 || r.convo == "" || !r.isChange() && r.endpoint != "getEpoch" {
		return ""
	}
	name, _ := o.names.Get(r.convo)
	return name
}

// update records the owner that the latest response to r named. It forgets the owner if name is
// not valid, as after a failure.
func (o owners) update(r *request, name string) {
	switch {
	case r.convo == "":
	case name == "" || len(name) > maxOwnerName || strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c > '~' }):
		o.names.Remove(r.convo)
	default:
		o.names.Add(r.convo, name)
	}
}
