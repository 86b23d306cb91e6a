package service

import (
	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
)

// ChangeGroup changes settings of a group, which need not exist.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeGroup(change controller.GroupSettingsChange, done func(error)) {
	if err := coordinator.CheckGroup(change.Group); err != nil {
		done(err)
		return
	}
	s.submitCommand(Command{ChangeGroup: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}
