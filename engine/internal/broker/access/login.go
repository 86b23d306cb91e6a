package access

import "logbook/engine/metadata"

// Login identifies the credential with which a client has authenticated. The zero value stands for
// a client that is not a user, and is never revoked.
type Login struct {
	user      string
	mechanism metadata.Mechanism
	storedKey string
}

// LogIn reports whether password matches any of the named user's SCRAM credentials, and which.
func (p *Policy) LogIn(name, password string) (Login, bool) {
	for m, c := range p.Image().User(name) {
		if c.Is(m, password) {
			return Login{name, m, string(c.StoredKey)}, true
		}
	}
	return Login{}, false
}

// IsRevoked reports whether the credential of a login has since been replaced or deleted.
func (p *Policy) IsRevoked(l Login) bool {
	return l.user != "" && string(p.Image().User(l.user)[l.mechanism].StoredKey) != l.storedKey
}

// HasUser reports whether a user of that name exists.
func (p *Policy) HasUser(name string) bool { return len(p.Image().User(name)) > 0 }

// Credential returns a user's stored SCRAM credential for a mechanism, and the login of a client
// that proves to have it.
func (p *Policy) Credential(name string, m metadata.Mechanism) (metadata.Credential, Login, bool) {
	c, ok := p.Image().User(name)[m]
	return c, Login{name, m, string(c.StoredKey)}, ok
}
