package service

import (
	"errors"

	"logbook/engine/controller"
	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/topic"
)

// toError converts the controller's error response back into a Go error. errors.As finds the original error type in
// the result, but that type's fields are zero.
func (r CommandResponse) toError() error {
	e := &failure.Error{Code: r.Code, Message: r.Err, Leader: r.Leader, Offset: r.Offset}
	for _, k := range commandErrors {
		if k.name == r.Kind {
			e.Err = k.zero
		}
	}
	return e
}

// commandError maps a Go error type to the name that represents it in a controller's response. A broker that forwarded
// a command uses the name to rebuild the error, so that its client gets the right Kafka error code.
type commandError struct {
	name string
	is   func(error) bool
	zero error
}

var commandErrors = []commandError{
	kindOf("broker", &controller.BrokerError{}), kindOf("reassignment", &controller.ReassignmentError{}),
	kindOf("preferred leader", &controller.PreferredLeaderError{}), kindOf("user", &controller.UnknownUserError{}),
	kindOf("agreement", &controller.AgreementError{}), kindOf("member", &controller.MemberError{}),
	kindOf("mechanism", &metadata.MechanismError{}), kindOf("iterations", &metadata.IterationsError{}),
	kindOf("name", &topic.NameError{}), kindOf("count", &topic.CountError{}), kindOf("fewer", &topic.FewerError{}), kindOf("setting", &topic.SettingError{}),
	{"not moving", func(err error) bool { return errors.Is(err, controller.ErrNotMoving) }, controller.ErrNotMoving},
}

func kindOf[E error](name string, zero E) commandError { return commandError{name, fault.Is[E], zero} }
