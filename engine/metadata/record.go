package metadata

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// Record is an entry of the metadata log. Exactly one field is set.
type Record struct {
	Broker    *BrokerRecord    `json:"broker,omitempty"`
	Topic     *TopicRecord     `json:"topic,omitempty"`
	Partition *PartitionRecord `json:"partition,omitempty"`
	User      *UserRecord      `json:"user,omitempty"`
	Access    *AccessRecord    `json:"access,omitempty"`
	Quota     *QuotaRecord     `json:"quota,omitempty"`
	// BrokerSettings holds dynamic broker settings.
	BrokerSettings *BrokerSettingsRecord `json:"broker_settings,omitempty"`
	GroupSettings  *GroupSettingsRecord  `json:"group_settings,omitempty"`
}

// BrokerRecord registers a broker of the cluster.
type BrokerRecord struct {
	ID replica.BrokerID `json:"id"`
	// BrokerEpoch is Kafka's broker epoch. It identifies one lifetime of the broker process, and increases with every start. It
	// is 0 if the controller has not registered an epoch.
	BrokerEpoch uint64 `json:"life,omitempty"`
	// Fenced brokers cannot be elected or join an ISR until their heartbeats show that they have caught up with the
	// metadata log.
	Fenced bool `json:"fenced,omitempty"`
	// Role is the role with which the broker was last started.
	Role Role `json:"role,omitempty"`
	// Rack is the rack with which the broker was last started; "" if none.
	Rack string `json:"rack,omitempty"`
	// Address is the broker's host:port for other brokers, if it was added to a running cluster.
	Address string `json:"address,omitempty"`
	// Removed marks a broker that was removed from the cluster. It may rejoin under the same id with an empty data
	// directory.
	Removed bool `json:"removed,omitempty"`
}

// Role is a process role, like Kafka's process.roles. The zero value is both broker and controller.
type Role string

// The roles of a process that is only a broker or only a controller.
const (
	StoresOnly  Role = "broker"     // stores records, and replicates the metadata log without voting
	DecidesOnly Role = "controller" // votes in the controller quorum, and hosts no topic partitions
)

// ParseRole parses a comma-separated list of the roles broker and controller.
func ParseRole(s string) (Role, bool) {
	var stores, decides bool
	for name := range strings.SplitSeq(s, ",") {
		switch Role(strings.TrimSpace(name)) {
		case StoresOnly:
			stores = true
		case DecidesOnly:
			decides = true
		default:
			return "", false
		}
	}
	switch {
	case !stores:
		return DecidesOnly, true
	case !decides:
		return StoresOnly, true
	}
	return "", true
}

// Decides reports whether r includes the controller role, which decides on changes to the cluster metadata.
func (r Role) Decides() bool { return r != StoresOnly }

// Stores reports whether r includes the broker role, which stores partitions.
func (r Role) Stores() bool { return r != DecidesOnly }

// String returns the role in the format of ParseRole.
func (r Role) String() string {
	if r == "" {
		return string(StoresOnly + "," + DecidesOnly)
	}
	return string(r)
}

// TopicRecord creates or updates a topic, or is its tombstone if Deleted is set. It must be applied together with the
// PartitionRecords of any new partitions.
type TopicRecord struct {
	Name        string         `json:"name"`
	ID          topic.ID       `json:"id"`
	Partitions  int            `json:"partitions"`
	Replication int            `json:"replication"`
	Partitioner string         `json:"partitioner"`
	Settings    topic.Settings `json:"settings,omitempty"`
	// Typed holds setting values exactly as the user typed them, if they differ from the normalized values in Settings.
	Typed topic.Settings `json:"typed_settings,omitempty"`
	// ActiveFlushSettings lists which of the settings flush.messages and flush.ms are in effect. They allow writes to be acknowledged
	// before fsync, so they apply only once a user sets them. Values copied from another cluster or stored by Logbook 1.0
	// have no effect.
	ActiveFlushSettings []string `json:"acting_settings,omitempty"`
	// HadDeferredFsync is true if the topic's earlier settings allowed a write to be acknowledged before fsync.
	HadDeferredFsync bool `json:"had_deferred_fsync,omitempty"`
	// Version grows with each change of the topic, also when it is deleted and created again.
	Version int64 `json:"version,omitempty"`
	Deleted bool  `json:"deleted,omitempty"`
	// Epoch is the leader epoch at which the topic's partitions start. For a deleted topic, it is instead the highest
	// leader epoch that they reached, so that a recreated topic can start above it.
	Epoch int32 `json:"leader_epoch,omitempty"`

	ignored topic.Settings // stored by a later release, and only written back
}

// PartitionRecord sets a partition's assignment.
type PartitionRecord struct {
	Topic      string             `json:"topic"`
	TopicID    topic.ID           `json:"topic_id,omitzero"` // distinguishes a recreated topic from its predecessor
	Partition  int                `json:"partition"`
	Assignment replica.Assignment `json:"assignment"`
}

// key returns the key under which a record is stored: a later record with the same key replaces it.
func (r Record) key() string {
	switch {
	case r.Broker != nil:
		return "broker/" + strconv.Itoa(int(r.Broker.ID))
	case r.Topic != nil:
		return "topic/" + r.Topic.Name
	case r.User != nil:
		return "user/" + r.User.Name
	case r.Access != nil:
		return "access/" + r.Access.Resource.key()
	case r.Quota != nil:
		return "quota" + r.Quota.Entity.String()
	case r.BrokerSettings != nil:
		return "settings/" + strconv.Itoa(int(r.BrokerSettings.ID))
	case r.GroupSettings != nil:
		return "group/" + r.GroupSettings.Group
	case r.Partition != nil:
		return "partition/" + r.Partition.Topic + "/" + strconv.Itoa(r.Partition.Partition)
	}
	return ""
}

// encode serializes the record for the metadata log.
func (r Record) encode() (record.Record, error) {
	if r.key() == "" {
		return record.Record{}, fmt.Errorf("metadata: cannot encode a record with no field set")
	}
	value, err := json.Marshal(r)
	return record.Record{Key: []byte(r.key()), Value: value}, err
}

// decode is the inverse of encode.
func decode(in record.Record) (Record, error) {
	var r Record
	if err := json.Unmarshal(in.Value, &r); err != nil {
		return r, err
	}
	if r.key() == "" || r.key() != string(in.Key) {
		return r, fmt.Errorf("the metadata record's key does not match its value: got key %q, expected %q", in.Key, r.key())
	}
	return r, nil
}
