package kafka

import (
	"maps"
	"slices"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/audit"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/service"
)

// details holds the key-value pairs that the audit log records for an administrative change.
type details = map[string]any

// runAdmin runs an administrative operation, waits for it, and logs the outcome with the client's principal.
func (c *conn) runAdmin(action string, details any, run func(done func(error))) error {
	err := await(run)
	c.logChange(action, details, err)
	return err
}

func (c *conn) logChange(action string, details any, err error) {
	c.f.audit.Changed(audit.Caller(c.caller), action, details, err)
}

// logOffsetReset audits a possible offset reset, that is, an offset commit from outside the group. Consumers with
// manually assigned partitions send such commits routinely, so logging is limited to once a minute per connection and
// group.
func (c *conn) logOffsetReset(group string, offsets map[service.Partition]coordinator.OffsetAndMetadata) {
	if len(offsets) == 0 || !c.f.resets.allow(c.net.RemoteAddr().String()+" "+group) {
		return
	}
	byPartition := map[string]int64{}
	for p, o := range offsets {
		byPartition[p.String()] = o.Offset
	}
	c.logChange("set_offsets", details{"group": group, "offsets": byPartition}, nil)
}

// userDetails describes a change of credentials without revealing them.
func userDetails(change controller.UserChange) (action string, _ details) {
	action = "delete_user"
	for _, credential := range change.Credentials {
		if credential != nil {
			action = "set_password"
		}
	}
	return action, details{"name": change.Name, "mechanisms": slices.Sorted(maps.Keys(change.Credentials))}
}
