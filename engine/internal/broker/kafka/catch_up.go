package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
)

// catchUp waits until this broker has applied all that the controller has committed.
func (c *conn) catchUp() error { return await(c.f.svc.SyncMetadata) }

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
