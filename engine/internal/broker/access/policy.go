// Package access decides who a client is, and what it may do. Every protocol of a broker uses it.
package access

import (
	"slices"

	"logbook/engine/metadata"
)

// Policy checks logins and ACLs against the broker's current metadata.
type Policy struct {
	Image      func() *metadata.Image
	SuperUsers []string // the users that bypass ACLs
	// OpenWithoutRules allows access to resources that have no ACL, like Kafka's
	// allow.everyone.if.no.acl.found.
	OpenWithoutRules bool
}

// EnforcesACLs reports whether ACLs are enforced. They are enforced if at least one super user is configured.
func (p *Policy) EnforcesACLs() bool { return len(p.SuperUsers) > 0 }

// Authorize reports whether the ACLs allow the caller to perform op on a resource.
func (p *Policy) Authorize(c Caller, op metadata.Operation, kind metadata.ResourceKind, name string) bool {
	if !p.EnforcesACLs() || c.Root {
		return true
	}
	principals := c.names()
	for i, user := range principals {
		if slices.Contains(p.SuperUsers, user) {
			return true
		}
		principals[i] = "User:" + user
	}
	allowed, ruled := p.Image().AllowsAny(principals, c.Host, op, kind, name)
	return allowed || !ruled && p.OpenWithoutRules
}
