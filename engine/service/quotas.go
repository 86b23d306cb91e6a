package service

import (
	"logbook/engine/controller"
	"logbook/engine/metadata"
)

// ChangeQuota changes the limits of a user or client.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeQuota(change controller.QuotaChange, done func(error)) {
	if err := CheckQuota(change); err != nil {
		done(err)
		return
	}
	s.submitCommand(Command{ChangeQuota: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

// CheckQuota validates a quota change.
func CheckQuota(change controller.QuotaChange) error {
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
