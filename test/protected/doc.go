// Package protected tests protected conversations through the client API: the rules for commits and
// proposals, roles and invitations. docs/protocol.md specifies them.
package protected
