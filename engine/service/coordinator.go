package service

import (
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/broker/transaction"
)

// Package internal/broker/coordinator implements groups and transactions. Service embeds its Coordinator, and this file re-exports its types.

// groups is an alias that lets Service embed the Coordinator as an unexported field.
type groups = coordinator.Coordinator

// GroupsTopic holds the groups' states and committed offsets, as Kafka's __consumer_offsets does.
const GroupsTopic = coordinator.GroupsTopic

// OffsetsTopic is "__consumer_offsets", the name under which Kafka clients see Logbook's internal __groups topic.
const OffsetsTopic = coordinator.OffsetsTopic

type (
	// GroupReply is the response to a group member's request in Logbook's own protocol.
	GroupReply = coordinator.GroupReply
	// GroupDescription is a snapshot of a group's members and offsets.
	GroupDescription = coordinator.GroupDescription
	// GroupOffset is a group's committed offset and lag in one partition.
	GroupOffset = coordinator.GroupOffset
	// ClassicGroup describes a group in terms of Kafka's classic protocol.
	ClassicGroup = coordinator.ClassicGroup
	// ConsumerGroup describes a KIP-848 consumer group.
	ConsumerGroup = coordinator.ConsumerGroup
	// ShareGroup describes a share group.
	ShareGroup = coordinator.ShareGroup
	// OffsetAndMetadata is a committed offset with its metadata, like Kafka's OffsetAndMetadata.
	OffsetAndMetadata = coordinator.OffsetAndMetadata
	// OffsetMetadata is the metadata of a committed offset.
	OffsetMetadata = coordinator.OffsetMetadata
	// StoredCommit is a decoded offset commit record from the internal __groups topic.
	StoredCommit = coordinator.StoredCommit
	// OpenTransaction identifies the transaction that holds back a partition's last stable offset.
	OpenTransaction = coordinator.OpenTransaction
	// Connection numbers a client's connection to this broker.
	Connection = coordinator.Connection
	// Origin says where a producer's request came from.
	Origin = coordinator.Origin
	// Producer identifies a transactional producer.
	Producer = transaction.Producer

	// GroupsRequest and the following types are the coordinator's inter-broker messages.
	GroupsRequest      = coordinator.GroupsRequest
	GroupsResponse     = coordinator.GroupsResponse
	GroupRequest       = coordinator.GroupRequest
	GroupResponse      = coordinator.GroupResponse
	ShareStateRequest  = coordinator.ShareStateRequest
	ShareStateResponse = coordinator.ShareStateResponse
	TransactionCheck   = coordinator.TransactionCheck
	TransactionChecked = coordinator.TransactionChecked
	TransactionEnd     = coordinator.TransactionEnd
	TransactionEnded   = coordinator.TransactionEnded
)

// StoredCommitOf decodes a record of GroupsTopic. It reports false unless the record is a consumer group's offset commit.
var StoredCommitOf = coordinator.StoredCommitOf

// Errors of groups and transactions.
var (
	ErrGroupNotEmpty = coordinator.ErrGroupNotEmpty
	ErrNoGroup       = coordinator.ErrNoGroup
	ErrLateEnd       = coordinator.ErrLateEnd
)
