package service

import (
	"logbook/engine/controller"
	"logbook/engine/metadata"
)

// UserChange describes a change of a user's SCRAM credentials.
type UserChange = controller.UserChange

// ChangeUser sets or deletes a user's credentials.
//
// Errors: BadRequest, wrapping *controller.UnknownUserError, *metadata.MechanismError or *metadata.IterationsError;
// Unavailable.
func (s *Service) ChangeUser(change UserChange, done func(error)) {
	s.submitCommand(Command{ChangeUser: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

// Login identifies the credential with which a client has authenticated. The zero value stands for
// a client that is not a user, and is never revoked.
type Login struct {
	user      string
	mechanism metadata.Mechanism
	storedKey string
}

// LogIn reports whether password matches any of the named user's SCRAM credentials, and which.
func (s *Service) LogIn(name, password string) (Login, bool) {
	for m, c := range s.Image().User(name) {
		if c.Is(m, password) {
			return Login{name, m, string(c.StoredKey)}, true
		}
	}
	return Login{}, false
}

// IsRevoked reports whether the credential of a login has since been replaced or deleted.
func (s *Service) IsRevoked(l Login) bool {
	return l.user != "" && string(s.Image().User(l.user)[l.mechanism].StoredKey) != l.storedKey
}

// HasUser reports whether a user of that name exists.
func (s *Service) HasUser(name string) bool { return len(s.Image().User(name)) > 0 }

// Credential returns a user's stored SCRAM credential for a mechanism, and the login of a client
// that proves to have it.
func (s *Service) Credential(name string, m metadata.Mechanism) (metadata.Credential, Login, bool) {
	c, ok := s.Image().User(name)[m]
	return c, Login{name, m, string(c.StoredKey)}, ok
}
