package service

import (
	"slices"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
)

// AccessChange adds or removes ACLs.
type AccessChange = controller.AccessChange

// EnforcesACLs reports whether ACLs are enforced. They are enforced if at least one super user is configured.
func (s *Service) EnforcesACLs() bool { return len(s.cfg.SuperUsers) > 0 }

// Authorize reports whether the ACLs allow the caller to perform op on a resource. Config.OpenWithoutRules allows access to
// resources that have no ACL, like Kafka's allow.everyone.if.no.acl.found.
func (s *Service) Authorize(c Caller, op metadata.Operation, kind metadata.ResourceKind, name string) bool {
	if !s.EnforcesACLs() || c.Root {
		return true
	}
	principals := c.names()
	for i, user := range principals {
		if slices.Contains(s.cfg.SuperUsers, user) {
			return true
		}
		principals[i] = "User:" + user
	}
	allowed, ruled := s.Image().AllowsAny(principals, c.Host, op, kind, name)
	return allowed || !ruled && s.cfg.OpenWithoutRules
}

// ErrUnguarded is returned by ACL operations if ACLs are disabled.
var ErrUnguarded = fault.New(failure.BadRequest, fault.SecurityDisabled, "ACLs are disabled; set LOGBOOK_SUPER_USERS on all brokers to enable them")

// ChangeAccess adds and removes ACLs.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeAccess(change AccessChange, done func(error)) {
	if !s.EnforcesACLs() {
		done(badRequest("%v", ErrUnguarded))
		return
	}
	for _, r := range change.Add {
		if err := r.CheckNew(); err != nil {
			done(badRequest("%v", err))
			return
		}
	}
	s.submitCommand(Command{ChangeAccess: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}
