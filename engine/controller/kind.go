package controller

import (
	"fmt"
	"io"
	"strings"
	"time"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
)

// Kind describes a controller implementation and its capabilities.
type Kind struct {
	Name string // value of LOGBOOK_CONTROLLER
	// ManualFailover is true if failover is not automatic and needs an administrator's command.
	ManualFailover bool
	// SharedLog is true if all brokers agree on the cluster metadata, because they apply the same metadata log.
	SharedLog bool
	// ReplacesReplicas is true if the controller repairs corrupt replicas automatically.
	ReplacesReplicas bool
	// RaftLog is true if the controller persists a log in its own format, such as a Raft log, instead of plain metadata
	// records.
	RaftLog bool
	// Roles is true if a process can run as only a broker or only a controller, as with Kafka's process.roles.
	Roles bool

	// Open returns one broker's controller. It fails if the configuration or the stored state is invalid.
	Open func(Config, Stored) (Machine, error)
}

// Stored is the state that a controller loads from disk at startup. A controller with its own log format, such as a
// Raft log, receives the raw records in RaftLog. Any other receives a metadata image.
type Stored struct {
	Image   *metadata.Image
	RaftLog []record.Record
}

var kinds = []Kind{
	{Name: "manual", ManualFailover: true, SharedLog: true, Open: openManual},
	{Name: "first-alive", Open: openFirstAlive},
}

// Kinds returns the controller implementations linked into this program.
func Kinds() []Kind { return kinds }

// Register adds a controller implementation. Call it from an init function, as with database/sql drivers; this keeps
// the Raft dependency out of programs that do not import package quorum.
func Register(k Kind) { kinds = append(kinds, k) }

// KindByName returns the named controller implementation, or a *KindError. An empty name selects the default: "manual"
// (no automatic failover) for a single broker, and "quorum" (Raft) for several.
func KindByName(name string, brokers int) (Kind, error) {
	if name == "" {
		name = "quorum"
		if brokers == 1 {
			name = "manual"
		}
	}
	for _, k := range kinds {
		if k.Name == name {
			return k, nil
		}
	}
	return Kind{}, &KindError{Name: name}
}

// KindNames lists the registered implementations for use in messages.
func KindNames() string {
	var names []string
	for _, k := range kinds {
		names = append(names, k.Name)
	}
	return strings.Join(names, " or ")
}

// KindError reports an unknown controller name.
type KindError struct{ Name string }

func (e *KindError) Error() string {
	if e.Name == "quorum" {
		return "controller: the quorum controller is not linked into this program: " +
			"import logbook/engine/controller/quorum, or choose " + KindNames()
	}
	return fmt.Sprintf("controller: unknown controller %q; use %s", e.Name, KindNames())
}

func (*KindError) Fault() (failure.Code, fault.Number) { return failure.Internal, 0 }

// Config configures a controller of any kind.
type Config struct {
	ID      replica.BrokerID   // this broker
	Brokers []replica.BrokerID // all brokers, in ascending order
	Role    metadata.Role      // process role; ignored unless the controller supports separate roles
	Rack    string             // for rack-aware placement and follower fetching

	HealthEvery    time.Duration // heartbeat interval
	FailAfter      int           // missed heartbeats after which a broker is considered dead; default 3
	RequestTimeout time.Duration // timeout for requests to other controllers
	ProbeTimeout   time.Duration // how long an election waits for a replica to report its log end offset

	// Choose picks the new leader when an administrator requests a failover. The default picks the in-sync replica with
	// the longest log.
	Choose Choice
	// FirstVersion is the manual controller's initial metadata version; see ManualConfig.FirstVersion.
	FirstVersion int64
	// LogPosition returns the last leader epoch and log end offset of the local replica. ok is false if the log is missing
	// or unusable. The controller does not call it before Start.
	LogPosition func(Partition) (s LogPosition, ok bool)

	// Usable reports whether the local replica's log exists and is healthy. It is optional, and makes health checks
	// cheaper by not looking up the log's epoch and end offset.
	Usable func(Partition) bool

	// MinInSync is the default min.insync.replicas, which the quorum controller uses to track eligible leaders. Zero
	// means 1.
	MinInSync int

	Random io.Reader // source for ids and election timeouts
	// SnapshotAfter is the number of Raft entries between snapshots. The default is 1000.
	SnapshotAfter int
	// AcceptOldCopy lets a member of a quorum rejoin although its disk lacks some of its earlier runs.
	// It may then have forgotten votes and entries that it acknowledged.
	AcceptOldCopy bool
	// Amend, if set, can alter a partition's new leader and ISR before the Raft-based controller commits them.
	// Simulations use it to try other election rules. Such rules can lose acknowledged records.
	Amend func(replica.Assignment) replica.Assignment
}

func openManual(cfg Config, stored Stored) (Machine, error) {
	return NewManual(ManualConfig{
		ID: cfg.ID, At: cfg.Brokers[0], Brokers: cfg.Brokers, Choose: cfg.Choose, HealthEvery: cfg.HealthEvery, FailAfter: cfg.FailAfter,
		RequestTimeout: cfg.RequestTimeout, ProbeTimeout: cfg.ProbeTimeout, FirstVersion: cfg.FirstVersion,
	}, stored.Image), nil
}

// propagationTimeout limits how long FirstAlive waits for a topic change to reach the other brokers.
const propagationTimeout = time.Second

func openFirstAlive(cfg Config, stored Stored) (Machine, error) {
	return NewFirstAlive(FirstAliveConfig{
		ID: cfg.ID, Brokers: cfg.Brokers, HealthEvery: cfg.HealthEvery, FailAfter: cfg.FailAfter, RequestTimeout: propagationTimeout, LogPosition: cfg.LogPosition,
	}, stored.Image)
}
