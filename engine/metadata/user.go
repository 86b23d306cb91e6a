package metadata

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"errors"
	"fmt"
	"hash"
	"maps"
	"slices"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
)

// Mechanism is a SASL SCRAM mechanism (RFC 5802, RFC 7677).
type Mechanism string

// SCRAM mechanisms, by their SASL names.
const (
	ScramSHA256 Mechanism = "SCRAM-SHA-256"
	ScramSHA512 Mechanism = "SCRAM-SHA-512"
)

// Mechanisms lists the supported SCRAM mechanisms.
var Mechanisms = []Mechanism{ScramSHA256, ScramSHA512}

// MinIterations and MaxIterations are Kafka's bounds on the PBKDF2 iteration count.
const (
	MinIterations = 4096
	MaxIterations = 16384
)

func (m Mechanism) hash() func() hash.Hash {
	switch m {
	case ScramSHA256:
		return sha256.New
	case ScramSHA512:
		return sha512.New
	}
	return nil
}

// Credential is a stored SCRAM credential. It can verify a password but does not reveal it.
type Credential struct {
	Salt       []byte `json:"salt"`
	Iterations int    `json:"iterations"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}

// NewCredential derives a credential from a password. It fails on an unknown mechanism, an iteration count out of
// bounds, or an empty password or salt.
func NewCredential(m Mechanism, password string, salt []byte, iterations int) (Credential, error) {
	h := m.hash()
	if h == nil {
		return Credential{}, &MechanismError{m}
	}
	if password == "" {
		return Credential{}, errors.New("metadata: the password must not be empty")
	}
	salted, err := pbkdf2.Key(h, password, salt, iterations, h().Size())
	if err != nil {
		return Credential{}, err
	}
	return SaltedCredential(m, salted, salt, iterations)
}

// SaltedCredential derives a credential from a salted password, as sent in AlterUserScramCredentials.
func SaltedCredential(m Mechanism, salted, salt []byte, iterations int) (Credential, error) {
	h := m.hash()
	switch {
	case h == nil:
		return Credential{}, &MechanismError{m}
	case len(salted) == 0 || len(salted) > 1024: // allow any length up to 1024, because some clients send a nonstandard one
		return Credential{}, fmt.Errorf("metadata: invalid salted password of %d bytes; expected a %s hash of %d bytes", len(salted), m, h().Size())
	case iterations < MinIterations || iterations > MaxIterations:
		return Credential{}, &IterationsError{iterations}
	case len(salt) == 0 || len(salt) > 1024:
		return Credential{}, fmt.Errorf("metadata: invalid salt of %d bytes: must have 1 to 1024 bytes", len(salt))
	}
	sum := func(key []byte, text string) []byte {
		mac := hmac.New(h, key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	stored := h()
	stored.Write(sum(salted, "Client Key"))
	return Credential{Salt: salt, Iterations: iterations, StoredKey: stored.Sum(nil), ServerKey: sum(salted, "Server Key")}, nil
}

// Is reports whether password matches the credential.
func (c Credential) Is(m Mechanism, password string) bool {
	other, err := NewCredential(m, password, c.Salt, c.Iterations)
	return err == nil && subtle.ConstantTimeCompare(other.StoredKey, c.StoredKey) == 1
}

func (c Credential) validate(m Mechanism) error {
	h := m.hash()
	if h == nil {
		return &MechanismError{m}
	}
	if c.Iterations < MinIterations || c.Iterations > MaxIterations {
		return &IterationsError{c.Iterations}
	}
	if n := h().Size(); len(c.StoredKey) != n || len(c.ServerKey) != n || len(c.Salt) == 0 || len(c.Salt) > 1024 {
		return fmt.Errorf("incomplete %s credential: its salt, stored key or server key has an invalid length", m)
	}
	return nil
}

// MechanismError reports an unsupported SASL mechanism.
type MechanismError struct{ Mechanism Mechanism }

func (e *MechanismError) Error() string {
	return fmt.Sprintf("metadata: unknown SASL mechanism %q; use %s or %s", e.Mechanism, ScramSHA256, ScramSHA512)
}

func (*MechanismError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.UnsupportedSaslMechanism
}

// IterationsError reports an iteration count that is out of bounds.
type IterationsError struct{ Iterations int }

func (e *IterationsError) Error() string {
	return fmt.Sprintf("metadata: invalid iteration count %d: must be from %d to %d", e.Iterations, MinIterations, MaxIterations)
}

func (*IterationsError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.UnacceptableCredential
}

// MaxUserName is the maximum length of a user name, in bytes.
const MaxUserName = 249

// UserRecord holds a user's credentials. Empty Credentials deletes the user.
type UserRecord struct {
	Name        string                   `json:"name"`
	Credentials map[Mechanism]Credential `json:"credentials,omitempty"`
}

func (r *UserRecord) validate() error {
	if r.Name == "" || len(r.Name) > MaxUserName {
		return fmt.Errorf("invalid user name of %d bytes: must have 1 to %d bytes", len(r.Name), MaxUserName)
	}
	for m, c := range r.Credentials {
		if err := c.validate(m); err != nil {
			return err
		}
	}
	return nil
}

// Users returns the names of the users with a credential, sorted.
func (i *Image) Users() []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(i.users)) {
		if len(i.users[name].Credentials) > 0 {
			out = append(out, name)
		}
	}
	return out
}

// User returns a user's credentials, which are empty for an unknown user. The caller must not modify them.
func (i *Image) User(name string) map[Mechanism]Credential {
	if r := i.users[name]; r != nil {
		return r.Credentials
	}
	return nil
}
