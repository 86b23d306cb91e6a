package wire

import (
	"logbook/engine/topic"
)

// BrokerID identifies a broker. Valid IDs are positive; 0 means none.
type BrokerID int32

// Message describes a request type and its response. PROTOCOL.md is generated from these entries and the doc tags of the fields.
type Message struct {
	Type    string
	Doc     string
	Request any
	Reply   any // nil if the request has no response
}

// Messages lists every kind of message.
var Messages = []Message{
	{"hello", "Identifies the client, and authenticates it if the broker requires that.", Hello{}, HelloReply{}},
	{"vouch", "Confirms that this broker opened a peer connection (dial-back authentication).", Vouch{}, VouchReply{}},
	{"metadata", "Lists the brokers, the topics and the leader of each partition.", Metadata{}, MetadataReply{}},
	{"create_topic", "Creates a topic.", CreateTopic{}, CreateTopicReply{}},
	{"alter_topic", "Adds partitions to a topic or changes its settings.", AlterTopic{}, Empty{}},
	{"delete_topic", "Deletes a topic, with all its records.", DeleteTopic{}, Empty{}},
	{"produce", "Appends records to a partition. Send it to the leader.", Produce{}, ProduceReply{}},
	{"fetch", "Reads records from a partition up to the high watermark, optionally waiting for new ones.", Fetch{}, FetchReply{}},
	{"list_offsets", "Returns the earliest offset, the latest offset, or the first offset at or after a timestamp.", ListOffsets{}, ListOffsetsReply{}},
	{"delete_records", "Advances the log start offset, at most to the high watermark, deleting earlier records.", DeleteRecords{}, DeleteRecordsReply{}},
	{"find_coordinator", "Returns the coordinator of a group or transactional ID.", FindCoordinator{}, FindCoordinatorReply{}},
	{"join_group", "Joins a group. The response is sent when the next generation starts.", JoinGroup{}, JoinGroupReply{}},
	{"sync_group", "Fetches the member's partitions.", MemberRequest{}, SyncGroupReply{}},
	{"heartbeat", "Keeps the member's session alive.", MemberRequest{}, HeartbeatReply{}},
	{"leave_group", "Leaves the group.", MemberRequest{}, Empty{}},
	{"commit_offsets", "Commits the offsets at which a group resumes.", CommitOffsets{}, Empty{}},
	{"fetch_offsets", "Reads committed offsets.", FetchOffsets{}, FetchOffsetsReply{}},
	{
		"begin_producer", "Starts a new producer epoch and aborts any open transaction of the transactional ID. Send it to the transaction coordinator.",
		BeginProducer{}, BeginProducerReply{},
	},
	{
		"add_to_transaction", "Adds partitions and groups to a transaction, starting it if necessary. Send it to the transaction coordinator before writing.",
		AddToTransaction{}, Empty{},
	},
	{
		"end_transaction", "Commits or aborts a transaction, and responds once consumers can see the outcome. Send it to the transaction coordinator.",
		EndTransaction{}, EndTransactionReply{},
	},
	{"list_groups", "Lists the groups that this broker coordinates.", Empty{}, ListGroupsReply{}},
	{"describe_group", "Describes a group.", DescribeGroup{}, DescribeGroupReply{}},
	{"delete_group", "Deletes a group that has no members, with its committed offsets.", DeleteGroup{}, Empty{}},
	{"delete_offsets", "Deletes the committed offsets in one topic of a group that has no members.", DeleteOffsets{}, Empty{}},
	{"status", "Describes a partition, replica by replica.", PartitionRequest{}, StatusReply{}},
	{"describe_cluster", "Describes the active controller, the brokers and unhealthy partitions.", DescribeCluster{}, ClusterReply{}},
	{"reassign", "Starts or cancels a partition reassignment.", Reassign{}, Empty{}},
	{"change_member", "Adds or removes a broker, or changes whether it is a voter.", ChangeMember{}, Empty{}},
	{"list_users", "Lists the users that have a password.", Empty{}, ListUsersReply{}},
	{"set_password", "Sets a user's password, creating the user if necessary. Use TLS.", SetPassword{}, Empty{}},
	{"delete_user", "Deletes a user's passwords.", DeleteUser{}, Empty{}},
	{"list_rules", "Lists the ACLs.", Empty{}, ListRulesReply{}},
	{"change_rules", "Adds and removes ACLs.", ChangeRules{}, Empty{}},
	{"list_quotas", "Lists the quotas of Kafka's clients.", Empty{}, ListQuotasReply{}},
	{"set_quota", "Sets a quota for Kafka's clients. It replaces the earlier one for the same user and client id.", Quota{}, Empty{}},
	{"failover", "Elects a new leader for a partition whose leader has failed.", Failover{}, FailoverReply{}},
	{"catch_up", "Makes this broker's replica fetch the records that it is missing.", PartitionRequest{}, Empty{}},
	{"recover", "Returns this broker's replica to the ISR, truncating its log where it diverges from the leader's.", PartitionRequest{}, Empty{}},
}

// Empty is a payload without fields.
type Empty struct{}

// Hello is the handshake request.
type Hello struct {
	Client string   `json:"client" doc:"name and version of the program, for logs"`
	User   string   `json:"user,omitempty" doc:"user name; the token field then holds the password"`
	Token  string   `json:"token,omitempty" doc:"the shared token or the user's password"`
	Broker BrokerID `json:"broker,omitempty" doc:"peers only: the sender's broker ID; the connection then switches to the peer protocol"`
	Nonce  string   `json:"nonce,omitempty" doc:"peers only: nonce for dial-back authentication, used if there is no peer token"`
}

// HelloReply is the handshake response.
type HelloReply struct {
	Broker  BrokerID `json:"broker" doc:"the broker's id"`
	Version int      `json:"version" doc:"protocol version"`
}

// Vouch asks a broker to confirm that it opened a connection. Brokers use it to authenticate each other when no peer
// token is configured: if a connection claims to come from broker N, the receiver sends Vouch to N's configured
// address.
type Vouch struct {
	Broker BrokerID `json:"broker" doc:"the broker that accepted the connection"`
	Nonce  string   `json:"nonce" doc:"nonce from the hello request"`
}

// VouchReply says whether the responding broker opened the connection that a Vouch request asks about.
type VouchReply struct {
	Broker BrokerID `json:"broker" doc:"the responding broker"`
	Mine   bool     `json:"mine" doc:"true if the responding broker opened the connection with that nonce"`
}

// Metadata requests broker and topic metadata.
type Metadata struct {
	Topics []string `json:"topics,omitempty" doc:"topic names; empty selects all topics"`

	EffectiveSettings bool `json:"effective_settings,omitempty" doc:"also return the effective settings of each topic"`
	GroupSettings     bool `json:"group_settings,omitempty" doc:"also return the explicit settings of groups"`
}

// MetadataReply describes the cluster as this broker sees it.
type MetadataReply struct {
	Controller   string   `json:"controller" doc:"how leaders are elected: quorum, manual or first-alive"`
	ControllerID BrokerID `json:"decider,omitempty" doc:"the active controller; absent if none is active or any broker accepts admin requests"`
	Brokers      []Broker `json:"brokers"`
	Topics       []Topic  `json:"topics"`

	Kafka []KafkaListener `json:"kafka,omitempty" doc:"the external listeners if the request came through one, otherwise the internal ones"`

	GroupSettings *GroupSettings `json:"group_settings,omitempty" doc:"if requested; brokers up to 1.6 omit it"`
}

// GroupSettings lists the explicit settings of groups, such as share.isolation.level.
type GroupSettings struct {
	Groups []ConfiguredGroup `json:"groups"`
	Hidden bool              `json:"hidden,omitempty" doc:"other groups have settings that the client may not describe"`
}

// ConfiguredGroup is a group with explicit settings. It need not exist otherwise.
type ConfiguredGroup struct {
	Group    string            `json:"group"`
	Settings map[string]string `json:"settings"`
}

// KafkaListener is an address that a broker advertises to Kafka clients.
type KafkaListener struct {
	Broker  BrokerID `json:"broker"`
	Address string   `json:"address" doc:"host:port"`
	Cluster string   `json:"cluster" doc:"the cluster ID that it reports"`
}

// Broker is a broker of the cluster.
type Broker struct {
	ID      BrokerID `json:"id"`
	Address string   `json:"address" doc:"host:port"`
	Alive   bool     `json:"alive" doc:"as far as the answering broker knows"`
}

// Topic is a topic with its partitions.
type Topic struct {
	Name        string      `json:"name"`
	Partitioner string      `json:"router" doc:"partitioner for keys: murmur2, crc32, sha256 or fnv1a"`
	Replication int         `json:"replication"`
	Internal    bool        `json:"internal,omitempty" doc:"internal topic, which clients cannot produce to"`
	Partitions  []Partition `json:"partitions" doc:"indexed by partition number"`

	Epoch int32 `json:"topic_epoch,omitempty" doc:"first leader epoch, above those of any deleted topic with this name"`

	Settings  map[string]string        `json:"settings,omitempty" doc:"topic-level overrides, by Kafka config name"`
	Effective []topic.EffectiveSetting `json:"effective_settings,omitempty" doc:"on request: the values in effect"`
}

// Partition names the leader and the other replicas of a partition.
type Partition struct {
	Leader      BrokerID   `json:"leader" doc:"0: none, or unknown"`
	LeaderEpoch int32      `json:"epoch" doc:"leader epoch"`
	Replicas    []BrokerID `json:"replicas"`
	ISR         []BrokerID `json:"active" doc:"the in-sync replicas, which count for the high watermark"`
}

// CreateTopic creates a topic.
type CreateTopic struct {
	Name        string            `json:"name" doc:"letters, digits, '.', '_', '-'; at most 249"`
	Partitions  int               `json:"partitions"`
	Replication int               `json:"replication,omitempty" doc:"replication factor; 0 selects the number of brokers, at most 3"`
	Partitioner string            `json:"router,omitempty" doc:"murmur2 (Kafka's, and the default), crc32, sha256 or fnv1a"`
	Settings    map[string]string `json:"settings,omitempty" doc:"with Kafka's names: retention.ms, segment.bytes, ..."`
	Copied      bool              `json:"copied,omitempty" doc:"the settings were copied from another cluster, so flush.messages and flush.ms have no effect"`
}

// AlterTopic changes a topic.
type AlterTopic struct {
	Name       string             `json:"name"`
	Partitions int                `json:"partitions,omitempty" doc:"new partition count; it can only increase"`
	Settings   map[string]*string `json:"settings,omitempty" doc:"settings to change; null restores the default"`
}

// DeleteTopic deletes a topic.
type DeleteTopic struct {
	Name string `json:"name"`
}

// CreateTopicReply describes the new topic.
type CreateTopicReply struct {
	Topic Topic `json:"topic"`
}

// Record is the JSON representation of a record.
type Record struct {
	Offset    int64    `json:"offset,omitempty" doc:"set by the broker"`
	Timestamp *int64   `json:"timestamp_ms,omitempty" doc:"Unix time, possibly negative; defaults to the broker's time"`
	Key       []byte   `json:"key" doc:"null: none"`
	Value     []byte   `json:"value" doc:"null: a tombstone"`
	Headers   []Header `json:"headers,omitempty"`
}

// Header is a record header.
type Header struct {
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// Produce is the request to append records to a partition.
type Produce struct {
	Topic     string   `json:"topic"`
	Partition int      `json:"partition" doc:"-1 partitions by the first record's key, or round-robin if it has none"`
	Acks      string   `json:"acks,omitempty" doc:"leader, all or quorum; empty: the broker's default"`
	TimeoutMS int64    `json:"timeout_ms,omitempty" doc:"how long to wait for followers; 0: the broker's limit"`
	Records   []Record `json:"records" doc:"appended atomically as one batch"`
	Stamp     bool     `json:"stamp,omitempty" doc:"with batches instead of records: the broker sets the records' timestamps"`
	Batches   []byte   `json:"-"` // record batches in Kafka's format v2, sent as binary after the JSON
	Copied    bool     `json:"copied,omitempty" doc:"the records were copied from another cluster and bypass the topic's validation of new records"`

	TransactionalID string `json:"transactional_id,omitempty" doc:"required for transactional batches; keep one request in flight per partition"`

	ProducerID    int64 `json:"producer_id,omitempty" doc:"with JSON records: a random positive number, which makes the write idempotent"`
	ProducerEpoch int16 `json:"producer_epoch,omitempty" doc:"add 1 after a write has failed, and start again at sequence 0"`
	Sequence      int32 `json:"sequence,omitempty" doc:"number of records that this ID and epoch have written to the partition; keep one request in flight"`
}

// ProduceReply reports where the records were appended.
type ProduceReply struct {
	Partition int   `json:"partition"`
	Offset    int64 `json:"offset" doc:"of the first record"`
	Timestamp int64 `json:"timestamp_ms" doc:"of the first record, as stored"`
}

// Fetch is the request to read records from a partition.
type Fetch struct {
	Topic       string `json:"topic"`
	Partition   int    `json:"partition"`
	Offset      int64  `json:"offset" doc:"first offset to return"`
	MaxBytes    int    `json:"max_bytes,omitempty" doc:"limit on stored bytes, but at least one batch is returned; default 1 MiB"`
	WaitMS      int64  `json:"wait_ms,omitempty" doc:"how long to wait for the first record"`
	LeaderEpoch int32  `json:"leader_epoch,omitempty" doc:"highest leader epoch that the client has seen; a leader with a lower epoch rejects the request"`
	OffsetEpoch *int32 `json:"offset_epoch,omitempty" doc:"leader_epoch of the reply that gave offset; if earlier records are lost, log_end has the first"`
	Batches     bool   `json:"batches,omitempty" doc:"the reply may have stored batches after its JSON, instead of records; the first may begin before the offset"`
	Codecs      string `json:"codecs,omitempty" doc:"with batches: the codecs that the client can decompress, as in gzip,snappy,lz4,zstd; others come as records"`
}

// FetchReply is the response to Fetch.
type FetchReply struct {
	Records        []Record `json:"records"`
	NextOffset     int64    `json:"next_offset" doc:"offset for the next fetch"`
	HighWatermark  int64    `json:"high_watermark" doc:"records below it can be read"`
	LogStartOffset int64    `json:"log_start"`
	LeaderEpoch    int32    `json:"leader_epoch" doc:"leader epoch of the responding broker"`
	TopicEpoch     int32    `json:"topic_epoch,omitempty" doc:"the topic's first leader epoch; a client with a lower one must start over (recreated topic)"`
	Compression    string   `json:"compression,omitempty" doc:"the codec of the stored batches that the records came from; empty: none"`
	Batches        []byte   `json:"-"` // record batches in Kafka's format v2, sent as binary after the JSON
	ProducerID     int64    `json:"-"` // not sent: the client takes it from Batches, for stream.Fetched
}

// ListOffsets requests a partition's earliest or latest offset, or the offset for a timestamp.
type ListOffsets struct {
	Topic       string `json:"topic"`
	Partition   int    `json:"partition"`
	At          string `json:"at" doc:"earliest, latest, or time"`
	Timestamp   int64  `json:"timestamp_ms,omitempty" doc:"with time: the first record at or after it"`
	Transaction bool   `json:"transaction,omitempty" doc:"also report the partition's oldest open transaction"`
}

// ListOffsetsReply is the response to ListOffsets.
type ListOffsetsReply struct {
	Offset      int64            `json:"offset"`
	Transaction *OpenTransaction `json:"transaction,omitempty" doc:"if requested, one is open and the client may read the topic"`
}

// OpenTransaction identifies the transaction that holds back a partition's last stable offset.
type OpenTransaction struct {
	ProducerID      int64  `json:"producer_id"`
	TransactionalID string `json:"transactional_id,omitempty" doc:"empty if no coordinator knows it or the client may not describe it"`
	StartedMS       int64  `json:"started_ms,omitempty" doc:"with transactional_id: when the transaction began"`
}

// DeleteRecords removes records from the front of a partition.
type DeleteRecords struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Below     int64  `json:"below" doc:"new log start offset"`
}

// DeleteRecordsReply reports the new log start offset.
type DeleteRecordsReply struct {
	LogStartOffset int64 `json:"log_start" doc:"the first offset that can be read"`
}

// FindCoordinator asks for a group's coordinator.
type FindCoordinator struct {
	Group string `json:"group"`
}

// FindCoordinatorReply identifies the coordinator.
type FindCoordinatorReply struct {
	Broker Broker `json:"broker"`
}

// JoinGroup joins a group.
type JoinGroup struct {
	Group              string           `json:"group"`
	Member             string           `json:"member,omitempty" doc:"empty in the first join"`
	NewMember          string           `json:"new_member,omitempty" doc:"first join: optional client-chosen ID, to leave even if the response is lost"`
	Instance           string           `json:"instance,omitempty" doc:"makes the member static: it keeps its partitions across a restart"`
	Topics             []string         `json:"topics"`
	Assignor           string           `json:"assignor,omitempty" doc:"roundrobin (the default), range or cooperative-sticky"`
	SessionTimeoutMS   int64            `json:"session_timeout_ms,omitempty" doc:"0: 10 s"`
	RebalanceTimeoutMS int64            `json:"rebalance_timeout_ms,omitempty" doc:"0: the session timeout"`
	Owned              []TopicPartition `json:"owned,omitempty" doc:"cooperative rebalancing: partitions that the member still owns"`
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
}

// JoinGroupReply is the response to JoinGroup.
type JoinGroupReply struct {
	Member           string `json:"member"`
	Generation       int32  `json:"generation"`
	CoordinatorEpoch int32  `json:"coordinator_epoch" doc:"epoch of the responding coordinator"`
}

// MemberRequest is the payload of sync_group, heartbeat and leave_group.
type MemberRequest struct {
	Group      string `json:"group"`
	Member     string `json:"member"`
	Instance   string `json:"instance,omitempty"`
	Generation int32  `json:"generation"`
}

// SyncGroupReply is a member's assignment.
type SyncGroupReply struct {
	Partitions []TopicPartition `json:"partitions"`
}

// HeartbeatReply answers a heartbeat.
type HeartbeatReply struct {
	Generation       int32 `json:"generation"`
	CoordinatorEpoch int32 `json:"coordinator_epoch" doc:"epoch of the responding coordinator"`
}

// CommitOffsets is the request to commit a group's offsets. A client that is not a group member leaves the Member
// field empty, which is allowed only while the group has no members.
type CommitOffsets struct {
	Group      string         `json:"group"`
	Member     string         `json:"member,omitempty"`
	Instance   string         `json:"instance,omitempty"`
	Generation int32          `json:"generation,omitempty"`
	Offsets    []CommitOffset `json:"offsets"`
	Reset      bool           `json:"reset,omitempty" doc:"without a member: allow offsets to decrease"`
	Share      bool           `json:"share,omitempty" doc:"with reset: the offsets are a share group's start offsets"`
	Producer   *Producer      `json:"producer,omitempty" doc:"commit the offsets as part of this producer's transaction"`

	Settings map[string]string `json:"settings,omitempty" doc:"with reset, instead of offsets: group settings to change; brokers up to 1.6 ignore it"`
}

// CommitOffset is the committed offset of one partition.
type CommitOffset struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Offset    int64  `json:"offset" doc:"the next to read"`

	LeaderEpoch *int32 `json:"leader_epoch,omitempty" doc:"in a commit: any that the reader saw; if the topic was recreated since, the error is rejoin"`
}

// FetchOffsets asks for committed offsets.
type FetchOffsets struct {
	Group            string           `json:"group"`
	Partitions       []TopicPartition `json:"partitions,omitempty" doc:"empty selects all partitions with a committed offset"`
	CoordinatorEpoch int32            `json:"coordinator_epoch,omitempty" doc:"highest epoch that the client has seen; an older coordinator rejects the request"`
	Decided          bool             `json:"decided,omitempty" doc:"require stable offsets: fail if an open transaction has a pending commit for one of them"`
}

// FetchOffsetsReply lists the committed offsets. Partitions without one are omitted.
type FetchOffsetsReply struct {
	Offsets []CommitOffset `json:"offsets"`
}

// Producer identifies a transactional producer.
type Producer struct {
	TransactionalID string `json:"transactional_id" doc:"stable across restarts; a new producer with the same ID fences the previous one"`
	ID              int64  `json:"id" doc:"producer ID, as written in record batches; -1 if not yet assigned"`
	Epoch           int16  `json:"epoch"`
}

// BeginProducer requests a new producer epoch, like Kafka's InitProducerId.
type BeginProducer struct {
	Producer  Producer `json:"producer" doc:"the producer's current ID and epoch"`
	TimeoutMS int64    `json:"timeout_ms" doc:"transaction timeout, after which the coordinator aborts"`
}

// BeginProducerReply has the producer's new id and epoch.
type BeginProducerReply struct {
	Producer Producer `json:"producer"`
}

// AddToTransaction adds partitions and groups to a transaction.
type AddToTransaction struct {
	Producer   Producer         `json:"producer"`
	Partitions []TopicPartition `json:"partitions,omitempty" doc:"to be written to"`
	Groups     []string         `json:"groups,omitempty" doc:"whose offsets are to be committed"`
}

// EndTransaction commits or aborts a transaction.
type EndTransaction struct {
	Producer  Producer `json:"producer"`
	Commit    bool     `json:"commit" doc:"true commits, false aborts"`
	BumpEpoch bool     `json:"bump_epoch,omitempty" doc:"also start a new epoch, so that delayed requests cannot affect the next transaction"`
}

// EndTransactionReply confirms the outcome of a transaction.
type EndTransactionReply struct {
	Producer *Producer `json:"producer,omitempty" doc:"after bump_epoch: use it from now on, with sequences from 0; if absent, call begin_producer"`
}

// ListGroupsReply lists groups.
type ListGroupsReply struct {
	Groups []string `json:"groups"`

	ShareGroups []string `json:"share_groups,omitempty" doc:"those of the groups that are share groups"`
}

// DescribeGroup requests a group's members and offsets.
type DescribeGroup struct {
	Group string `json:"group"`
}

// DeleteGroup deletes an empty group.
type DeleteGroup struct {
	Group string `json:"group"`
}

// DeleteOffsets deletes a group's committed offsets for one topic.
type DeleteOffsets struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
}

// DescribeGroupReply describes a group's members and offsets.
type DescribeGroupReply struct {
	Group      string        `json:"group"`
	State      string        `json:"state" doc:"Empty, Preparing or Stable"`
	Generation int32         `json:"generation"`
	Members    []GroupMember `json:"members"`
	Offsets    []GroupOffset `json:"offsets"`

	Uncommitted []GroupOffset `json:"uncommitted,omitempty" doc:"partitions of its topics without a commit: offset is -1, and the whole log counts as lag"`
}

// GroupMember is a member and its partitions.
type GroupMember struct {
	Member     string           `json:"member" doc:"prefix of the member ID; the full ID is withheld because it acts as a credential"`
	Partitions []TopicPartition `json:"partitions"`
}

// GroupOffset is a group's committed offset and lag in one partition.
type GroupOffset struct {
	Topic         string `json:"topic"`
	Partition     int    `json:"partition"`
	Offset        int64  `json:"offset" doc:"committed"`
	HighWatermark int64  `json:"end" doc:"the partition's high watermark; -1: unknown"`
	Lag           int64  `json:"lag" doc:"consumer lag in offsets; -1: unknown"`
}

// PartitionRequest names a partition.
type PartitionRequest struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
}

// StatusReply describes a partition.
type StatusReply struct {
	Leader        BrokerID        `json:"leader"`
	LeaderEpoch   int32           `json:"epoch"`
	ISR           []BrokerID      `json:"active"`
	HighWatermark int64           `json:"high_watermark" doc:"-1: unknown"`
	Bytes         int64           `json:"bytes" doc:"size on disk of the leader's replica or, if unavailable, of the responding broker's"`
	Replicas      []ReplicaStatus `json:"replicas"`
}

// ReplicaStatus describes a replica.
type ReplicaStatus struct {
	Broker         BrokerID `json:"broker"`
	Role           string   `json:"role" doc:"leader, follower, starting, idle, or unknown"`
	InSync         bool     `json:"active"`
	Known          bool     `json:"known" doc:"the broker responded"`
	LogStartOffset int64    `json:"log_start"`
	LogEndOffset   int64    `json:"log_end"`
	Lag            int64    `json:"lag" doc:"behind the leader's end; negative: ahead; meaningful if has_lag"`
	HasLag         bool     `json:"has_lag"`
	Problem        string   `json:"problem,omitempty"`
}

// ClusterReply describes the cluster, as one broker sees it.
type ClusterReply struct {
	Controller      string           `json:"controller" doc:"quorum, manual or first-alive"`
	ControllerID    BrokerID         `json:"decider" doc:"the active controller; 0 if unknown or if any broker accepts admin requests"`
	Broker          BrokerID         `json:"broker" doc:"the responding broker"`
	Cluster         string           `json:"cluster,omitempty" doc:"quorum: the cluster's id"`
	Term            int64            `json:"term,omitempty" doc:"quorum: Raft term"`
	Committed       int64            `json:"committed,omitempty" doc:"quorum: index of the last committed entry of the metadata log"`
	Applied         int64            `json:"applied,omitempty" doc:"quorum: index of the last entry that this broker has applied"`
	Unclean         int64            `json:"unclean_elections,omitempty" doc:"quorum: unclean leader elections since this broker started"`
	Brokers         []ClusterBroker  `json:"brokers"`
	Leaderless      []TopicPartition `json:"leaderless" doc:"partitions without a leader"`
	UnderReplicated []TopicPartition `json:"under_replicated" doc:"partitions with a replica that is not in sync"`
	UnderMinISR     []TopicPartition `json:"under_min_isr" doc:"partitions below min.insync.replicas, which reject writes with acks quorum or all"`
	FailedLeaders   []TopicPartition `json:"failed_leaders,omitempty" doc:"partitions whose leader is corrupt or has a disk error, and has no successor"`
	Moving          []Move           `json:"moving" doc:"partitions that are being moved"`
	Storage         *BrokerStorage   `json:"storage,omitempty" doc:"the responding broker's storage, if requested"`
}

// ClusterBroker describes a broker of the cluster.
type ClusterBroker struct {
	ID       BrokerID `json:"id"`
	Address  string   `json:"address" doc:"host:port"`
	Alive    bool     `json:"alive" doc:"as far as the answering broker knows"`
	Fenced   bool     `json:"fenced" doc:"quorum: the broker has missed heartbeats or has just started, and is not in any ISR"`
	Role     string   `json:"role" doc:"broker, controller, or both"`
	Rack     string   `json:"rack,omitempty" doc:"rack ID"`
	Voter    bool     `json:"voter" doc:"quorum: Raft voter"`
	Learner  bool     `json:"learner" doc:"quorum: replicates the metadata log without voting"`
	Lag      int64    `json:"lag" doc:"metadata log lag in records; -1: unknown, ask the active controller"`
	Leads    int      `json:"leads" doc:"partitions that it leads"`
	Replicas int      `json:"replicas" doc:"partitions that it has a replica of"`
	Kafka    string   `json:"kafka,omitempty" doc:"host:port for Kafka clients"`
}

// Reassign is the request to move a partition's replicas to other brokers.
type Reassign struct {
	Topic     string     `json:"topic"`
	Partition int        `json:"partition"`
	Replicas  []BrokerID `json:"replicas" doc:"target replicas, preferred leader first; empty cancels the reassignment"`
}

// ChangeMember is the request to add or remove a broker, or to change whether it votes in the controller quorum.
type ChangeMember struct {
	Broker  BrokerID `json:"broker"`
	Change  string   `json:"change" doc:"add, give_vote, take_vote or remove"`
	Address string   `json:"address,omitempty" doc:"add: the new broker's host:port"`
}

// Move is a partition reassignment in progress.
type Move struct {
	Topic     string     `json:"topic"`
	Partition int        `json:"partition"`
	From      []BrokerID `json:"from"`
	To        []BrokerID `json:"to"`
	Done      []BrokerID `json:"done" doc:"target replicas that have caught up"`
}

// Failover requests a leader election.
type Failover struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Unclean   bool   `json:"unclean,omitempty" doc:"accept a loss of records; quorum controller only"`
}

// FailoverReply reports a partition's old and new leader after a failover.
type FailoverReply struct {
	Old          BrokerID   `json:"old"`
	New          BrokerID   `json:"new"`
	LeaderEpoch  int32      `json:"epoch"`
	LogEndOffset int64      `json:"log_end" doc:"the offset that the next record gets"`
	ISR          []BrokerID `json:"active"`
}
