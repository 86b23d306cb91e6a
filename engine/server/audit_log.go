package server

import (
	"errors"

	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/broker/audit"
	"logbook/engine/metadata"
	"logbook/engine/wire"
)

// adminRequests are the request types that are written to the audit log, including their payload.
var adminRequests = map[string]bool{
	"create_topic": true, "alter_topic": true, "delete_topic": true, "delete_records": true, "delete_group": true, "delete_offsets": true,
	"reassign": true, "change_member": true, "failover": true, "catch_up": true, "recover": true,
	"delete_user": true, "change_rules": true, "set_quota": true,
}

// auditReply wraps the reply function of an administrative request so that it also logs the outcome.
func (s *session) auditReply(action string, request any, reply func(any, error)) func(any, error) {
	admin := adminRequests[action]
	switch q := request.(type) {
	case wire.SetPassword:
		admin, request = true, wire.User{Name: q.Name, Mechanisms: q.Mechanisms}
	case wire.CommitOffsets:
		admin, action = q.Reset, "set_offsets"
		if len(q.Settings) > 0 {
			action = "alter_group"
		}
	}
	if !admin {
		return reply
	}
	caller := audit.Caller(s.caller)
	return func(r any, err error) {
		s.b.audit.Changed(caller, action, request, err)
		reply(r, err)
	}
}

// permissionError is the cause of a denial: the permission that the client lacks.
type permissionError struct {
	operation metadata.Operation
	resource  metadata.Resource
}

func (e *permissionError) Error() string {
	return "no permission to " + string(e.operation) + " " + e.resource.String()
}

// logDenial writes err to the audit log if it is an ACL denial. It returns err unchanged.
func (b *Server) logDenial(caller access.Caller, err error) error {
	if e, ok := errors.AsType[*permissionError](err); ok {
		b.audit.Denied(audit.Caller(caller), string(e.operation), e.resource.String())
	}
	return err
}
