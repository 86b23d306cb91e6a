package service

import (
	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
)

// GroupSettingsChange describes a change of a group's settings.
type GroupSettingsChange = controller.GroupSettingsChange

// ChangeGroup changes settings of a group, which need not exist.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeGroup(change GroupSettingsChange, done func(error)) {
	if err := coordinator.CheckGroup(change.Group); err != nil {
		done(err)
		return
	}
	s.submitCommand(Command{ChangeGroup: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}
