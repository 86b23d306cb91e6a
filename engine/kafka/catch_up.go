package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

// catchUp waits until this broker has applied all that the controller has committed.
//
// It submits an empty change of a group's settings, which controllers of every release understand.
// That writes nothing, whether or not the group exists, because the controller makes a record only
// if a setting would differ. It still waits, because the response to every command carries the
// controller's position in the metadata log, and the command completes only when this broker has
// reached that position, or after the request timeout.
func (c *conn) catchUp() error {
	nothing := service.GroupSettingsChange{Group: "any"}
	err := await(func(done func(error)) { c.f.svc.ChangeGroup(nothing, done) })
	if fault.Is[*controller.AgreementError](err) {
		return nil // this kind of controller has no log to catch up with
	}
	return err
}

// needsCatchUp reports whether a permitted config change builds on a resource's current values, or
// has a topic that this broker does not know. Clients send config changes to any broker, even right
// after another change.
//
// One catch-up serves a whole request. If it fails, the change is still tried, and reports the
// missing controller itself.
func (c *conn) needsCatchUp(kind kmsg.ConfigResourceType, name string, buildsOnValues bool) bool {
	guard := aclResourceOf(kind, name)
	if !c.isAllowed(metadata.AlterConfigs, guard.Kind, guard.Name) {
		return false
	}

	unknown := kind == kmsg.ConfigResourceTypeTopic && c.f.svc.Image().Topic(name) == nil
	return buildsOnValues || unknown
}
