package service

import (
	"crypto/tls"
	"net"
	"slices"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
)

// AccessChange adds or removes ACLs. QuotaChange sets or removes client quotas.
type (
	AccessChange = controller.AccessChange
	QuotaChange  = controller.QuotaChange
)

// Anonymous is the user name of unauthenticated clients in ACLs and quotas.
const Anonymous = "ANONYMOUS"

// Caller identifies the client of a request.
type Caller struct {
	User string // authenticated user name, or Anonymous
	Host string // client IP address
	Root bool   // the client authenticated with the cluster's shared secret token, so ACLs do not apply

	Subject, KafkaSubject string // the client certificate's subject DN, as formatted by Go and by Kafka
}

// names returns the user names that ACLs can match for the caller.
func (c Caller) names() []string {
	if c.KafkaSubject != "" && c.User == c.Subject {
		return []string{c.User, c.KafkaSubject}
	}
	return []string{c.User}
}

// CallerOf identifies a connection's client by its address and, if it presented one, its verified certificate.
func CallerOf(nc net.Conn) Caller {
	host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
	c := Caller{User: Anonymous, Host: host}
	if t, ok := nc.(*tls.Conn); ok {
		if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
			c.User = chains[0][0].Subject.String()
			c.Subject, c.KafkaSubject = c.User, formatSubject(chains[0][0].RawSubject)
		}
	}
	return c
}

// Guarded reports whether ACLs are enforced. They are enforced if at least one super user is configured.
func (s *Service) Guarded() bool { return len(s.cfg.SuperUsers) > 0 }

// May reports whether the ACLs allow the caller to perform op on a resource. Config.OpenWithoutRules allows access to
// resources that have no ACL, like Kafka's allow.everyone.if.no.acl.found.
func (s *Service) May(c Caller, op metadata.Operation, kind metadata.ResourceKind, name string) bool {
	if !s.Guarded() || c.Root {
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
	if !s.Guarded() {
		done(badRequest("%v", ErrUnguarded))
		return
	}
	for _, r := range change.Add {
		if err := r.Check(); err != nil {
			done(badRequest("%v", err))
			return
		}
	}
	s.submitCommand(Command{ChangeAccess: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

// ChangeQuota changes the limits of a user or client.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeQuota(change QuotaChange, done func(error)) {
	if err := CheckQuota(change); err != nil {
		done(err)
		return
	}
	s.submitCommand(Command{ChangeQuota: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

// CheckQuota validates a quota change.
func CheckQuota(change QuotaChange) error {
	r := metadata.QuotaRecord{Entity: change.Entity, Limits: map[string]float64{}}
	for name, limit := range change.Limits {
		// A nil limit means "remove this quota". Substitute a valid value, 1, so that the quota's name is still checked.
		r.Limits[name] = 1
		if limit != nil {
			r.Limits[name] = *limit
		}
	}
	if err := r.Check(); err != nil {
		return badRequest("%v", err)
	}
	return nil
}
