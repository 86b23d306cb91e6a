package service

import (
	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/fault"
)

// Access returns the part of the broker that checks logins and ACLs.
func (s *Service) Access() *access.Policy { return &s.access }

// ErrUnguarded is returned by ACL operations if ACLs are disabled.
var ErrUnguarded = fault.New(failure.BadRequest, fault.SecurityDisabled, "ACLs are disabled; set LOGBOOK_SUPER_USERS on all brokers to enable them")

// ChangeAccess adds and removes ACLs.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeAccess(change controller.AccessChange, done func(error)) {
	if !s.access.EnforcesACLs() {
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

// ChangeUser sets or deletes a user's credentials.
//
// Errors: BadRequest, wrapping *controller.UnknownUserError, *metadata.MechanismError or *metadata.IterationsError;
// Unavailable.
func (s *Service) ChangeUser(change controller.UserChange, done func(error)) {
	s.submitCommand(Command{ChangeUser: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}
