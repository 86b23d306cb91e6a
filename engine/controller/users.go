package controller

import (
	"fmt"
	"maps"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
)

// UserChange sets a user's SCRAM credentials by mechanism. A nil credential is removed, and removing the last one
// deletes the user.
type UserChange struct {
	Name        string
	Credentials map[metadata.Mechanism]*metadata.Credential
}

// UnknownUserError reports that a user does not exist or has no credential for the mechanism.
type UnknownUserError struct {
	Name      string
	Mechanism metadata.Mechanism
}

func (e *UnknownUserError) Error() string {
	return fmt.Sprintf("controller: user %q has no password for %s", e.Name, e.Mechanism)
}

func (*UnknownUserError) Fault() (failure.Code, fault.Number) {
	return failure.BadRequest, fault.ResourceNotFound
}

// Records returns the metadata log records that carry out the change. The user name and credentials are validated
// later, when the records are applied to the metadata image.
//
// Errors: *UnknownUserError.
func (c UserChange) Records(image *metadata.Image) ([]metadata.Record, error) {
	r := &metadata.UserRecord{Name: c.Name, Credentials: maps.Clone(image.User(c.Name))}
	if r.Credentials == nil {
		r.Credentials = map[metadata.Mechanism]metadata.Credential{}
	}
	for m, credential := range c.Credentials {
		if credential != nil {
			r.Credentials[m] = *credential
			continue
		}
		if _, has := r.Credentials[m]; !has {
			return nil, &UnknownUserError{c.Name, m}
		}
		delete(r.Credentials, m)
	}
	return []metadata.Record{{User: r}}, nil
}
