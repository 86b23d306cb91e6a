package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/metadata"
)

// api describes the supported versions and the handler of one API key.
type api struct {
	min, max int16
	preAuth  bool // allowed before authentication
	handle   func(c *conn, req kmsg.Request) (kmsg.Response, error)
}

// newHandler adapts a typed handler method to the signature of api.handle.
func newHandler[Q kmsg.Request, R kmsg.Response](f func(c *conn, q Q) R) func(*conn, kmsg.Request) (kmsg.Response, error) {
	return func(c *conn, req kmsg.Request) (kmsg.Response, error) { return f(c, req.(Q)), nil }
}

// apis is filled in init to avoid an initialization cycle with the ApiVersions handler.
var apis map[kmsg.Key]api

func init() {
	apis = map[kmsg.Key]api{
		// Produce 13 has topic IDs instead of names. franz-go sends the highest version even if a
		// program has filled in only the name, as lesson 15 does, so serving it would break those.
		kmsg.Produce:                      {min: 3, max: 12}, // no handler here, because Produce is dispatched asynchronously
		kmsg.Fetch:                        {min: 4, max: 16, handle: newHandler((*conn).handleFetch)},
		kmsg.ListOffsets:                  {min: 1, max: 11, handle: newHandler((*conn).handleListOffsets)},
		kmsg.Metadata:                     {min: 0, max: 12, handle: newHandler((*conn).handleMetadata)},
		kmsg.OffsetCommit:                 {min: 2, max: 10, handle: newHandler((*conn).handleOffsetCommit)},
		kmsg.OffsetFetch:                  {min: 1, max: 10, handle: newHandler((*conn).handleOffsetFetch)},
		kmsg.FindCoordinator:              {min: 0, max: 5, handle: newHandler((*conn).handleFindCoordinator)},
		kmsg.JoinGroup:                    {min: 0, max: 9, handle: newHandler((*conn).handleJoinGroup)},
		kmsg.Heartbeat:                    {min: 0, max: 4, handle: newHandler((*conn).handleHeartbeat)},
		kmsg.LeaveGroup:                   {min: 0, max: 5, handle: newHandler((*conn).handleLeaveGroup)},
		kmsg.SyncGroup:                    {min: 0, max: 5, handle: newHandler((*conn).handleSyncGroup)},
		kmsg.DescribeGroups:               {min: 0, max: 6, handle: newHandler((*conn).handleDescribeGroups)},
		kmsg.ListGroups:                   {min: 0, max: 5, handle: newHandler((*conn).handleListGroups)},
		kmsg.SASLHandshake:                {min: 0, max: 1, preAuth: true, handle: newHandler((*conn).handleSASLHandshake)},
		kmsg.ApiVersions:                  {min: 0, max: 4, preAuth: true, handle: newHandler((*conn).handleAPIVersions)},
		kmsg.CreateTopics:                 {min: 2, max: 7, handle: newHandler((*conn).handleCreateTopics)},
		kmsg.DeleteTopics:                 {min: 1, max: 6, handle: newHandler((*conn).handleDeleteTopics)},
		kmsg.DeleteRecords:                {min: 0, max: 2, handle: newHandler((*conn).handleDeleteRecords)},
		kmsg.InitProducerID:               {min: 0, max: 4, handle: newHandler((*conn).handleInitProducerID)},
		kmsg.AddPartitionsToTxn:           {min: 0, max: 3, handle: newHandler((*conn).handleAddPartitionsToTxn)},
		kmsg.AddOffsetsToTxn:              {min: 0, max: 3, handle: newHandler((*conn).handleAddOffsetsToTxn)},
		kmsg.EndTxn:                       {min: 0, max: 5, handle: (*conn).handleEndTxn},
		kmsg.WriteTxnMarkers:              {min: 0, max: 1, handle: newHandler((*conn).handleWriteTxnMarkers)},
		kmsg.TxnOffsetCommit:              {min: 0, max: 6, handle: newHandler((*conn).handleTxnOffsetCommit)},
		kmsg.DescribeTransactions:         {min: 0, max: 0, handle: newHandler((*conn).handleDescribeTransactions)},
		kmsg.ListTransactions:             {min: 0, max: 2, handle: newHandler((*conn).handleListTransactions)},
		kmsg.OffsetForLeaderEpoch:         {min: 2, max: 4, handle: newHandler((*conn).handleOffsetForLeaderEpoch)},
		kmsg.DescribeACLs:                 {min: 0, max: 3, handle: newHandler((*conn).handleDescribeACLs)},
		kmsg.CreateACLs:                   {min: 0, max: 3, handle: newHandler((*conn).handleCreateACLs)},
		kmsg.DeleteACLs:                   {min: 0, max: 3, handle: newHandler((*conn).handleDeleteACLs)},
		kmsg.DescribeConfigs:              {min: 1, max: 4, handle: newHandler((*conn).handleDescribeConfigs)},
		kmsg.AlterConfigs:                 {min: 0, max: 2, handle: newHandler((*conn).handleAlterConfigs)},
		kmsg.DescribeLogDirs:              {min: 1, max: 4, handle: newHandler((*conn).handleDescribeLogDirs)},
		kmsg.SASLAuthenticate:             {min: 0, max: 2, preAuth: true, handle: (*conn).handleSASLAuthenticate},
		kmsg.CreatePartitions:             {min: 0, max: 3, handle: newHandler((*conn).handleCreatePartitions)},
		kmsg.DeleteGroups:                 {min: 0, max: 2, handle: newHandler((*conn).handleDeleteGroups)},
		kmsg.AlterPartitionAssignments:    {min: 0, max: 1, handle: newHandler((*conn).handleAlterReassignments)},
		kmsg.ListPartitionReassignments:   {min: 0, max: 0, handle: newHandler((*conn).handleListReassignments)},
		kmsg.ElectLeaders:                 {min: 0, max: 2, handle: newHandler((*conn).handleElectLeaders)},
		kmsg.IncrementalAlterConfigs:      {min: 0, max: 1, handle: newHandler((*conn).handleIncrementalAlterConfigs)},
		kmsg.OffsetDelete:                 {min: 0, max: 0, handle: newHandler((*conn).handleOffsetDelete)},
		kmsg.DescribeUserSCRAMCredentials: {min: 0, max: 0, handle: newHandler((*conn).handleDescribeUsers)},
		kmsg.AlterUserSCRAMCredentials:    {min: 0, max: 0, handle: newHandler((*conn).handleAlterUsers)},
		kmsg.DescribeQuorum:               {min: 0, max: 2, handle: newHandler((*conn).handleDescribeQuorum)},
		kmsg.UnregisterBroker:             {min: 0, max: 0, handle: newHandler((*conn).handleUnregisterBroker)},
		kmsg.AddRaftVoter:                 {min: 0, max: 1, handle: newHandler((*conn).handleAddRaftVoter)},
		kmsg.RemoveRaftVoter:              {min: 0, max: 0, handle: newHandler((*conn).handleRemoveRaftVoter)},
		kmsg.DescribeCluster:              {min: 0, max: 2, handle: newHandler((*conn).handleDescribeCluster)},
		kmsg.DescribeProducers:            {min: 0, max: 0, handle: newHandler((*conn).handleDescribeProducers)},
		kmsg.DescribeTopicPartitions:      {min: 0, max: 0, handle: newHandler((*conn).handleDescribeTopicPartitions)},
		kmsg.DescribeClientQuotas:         {min: 0, max: 1, handle: newHandler((*conn).handleDescribeClientQuotas)},
		kmsg.AlterClientQuotas:            {min: 0, max: 1, handle: newHandler((*conn).handleAlterClientQuotas)},
		kmsg.UpdateFeatures:               {min: 0, max: 2, handle: newHandler((*conn).handleUpdateFeatures)},
		kmsg.ListConfigResources:          {min: 0, max: 1, handle: newHandler((*conn).handleListConfigResources)},
		kmsg.ConsumerGroupHeartbeat:       {min: 0, max: 1, handle: newHandler((*conn).handleConsumerGroupHeartbeat)},
		kmsg.ConsumerGroupDescribe:        {min: 0, max: 1, handle: newHandler((*conn).handleConsumerGroupDescribe)},
		kmsg.ShareGroupHeartbeat:          {min: 1, max: 1, handle: newHandler((*conn).handleShareGroupHeartbeat)},
		kmsg.ShareGroupDescribe:           {min: 1, max: 1, handle: newHandler((*conn).handleShareGroupDescribe)},
		kmsg.ShareFetch:                   {min: 1, max: 2, handle: newHandler((*conn).handleShareFetch)},
		kmsg.ShareAcknowledge:             {min: 1, max: 2, handle: newHandler((*conn).handleShareAcknowledge)},
		kmsg.DescribeShareGroupOffsets:    {min: 0, max: 1, handle: newHandler((*conn).handleDescribeShareOffsets)},
		kmsg.AlterShareGroupOffsets:       {min: 0, max: 0, handle: newHandler((*conn).handleAlterShareOffsets)},
		kmsg.DeleteShareGroupOffsets:      {min: 0, max: 0, handle: newHandler((*conn).handleDeleteShareOffsets)},
	}
}

// Keys returns the key, minimum version and maximum version of each supported API.
func Keys() [][3]int16 {
	var out [][3]int16
	for k, s := range apis {
		out = append(out, [3]int16{int16(k), s.min, s.max})
	}
	slices.SortFunc(out, func(a, b [3]int16) int { return int(a[0]) - int(b[0]) })
	return out
}

func newAPIVersionsResponse(version, code int16) *kmsg.ApiVersionsResponse {
	r := kmsg.NewPtrApiVersionsResponse()
	r.SetVersion(version)
	r.ErrorCode = code
	for _, k := range Keys() {
		a := kmsg.NewApiVersionsResponseApiKey()
		a.ApiKey, a.MinVersion, a.MaxVersion = k[0], k[1], k[2]
		if kmsg.Key(k[0]) == kmsg.Produce {
			a.MinVersion = 0 // old librdkafka versions disable compression unless Produce v0 is advertised
		}
		r.ApiKeys = append(r.ApiKeys, a)
	}
	return r
}

// handleAPIVersions serves ApiVersions (KIP-35). v3 adds feature levels (KIP-584).
func (c *conn) handleAPIVersions(q *kmsg.ApiVersionsRequest) *kmsg.ApiVersionsResponse {
	c.software.Store(&clientSoftware{
		asked: true, askedIn: q.Version, name: q.ClientSoftwareName, version: q.ClientSoftwareVersion,
	})

	r := newAPIVersionsResponse(q.Version, 0)
	for _, f := range features {
		supported, finalized := kmsg.NewApiVersionsResponseSupportedFeature(), kmsg.NewApiVersionsResponseFinalizedFeature()
		supported.Name, supported.MaxVersion = f.name, f.level
		finalized.Name, finalized.MaxVersionLevel, finalized.MinVersionLevel = f.name, f.level, f.level
		r.FinalizedFeatures = append(r.FinalizedFeatures, finalized)
		if q.Version >= minVersionForFeatureLevelZero {
			r.SupportedFeatures = append(r.SupportedFeatures, supported)
		}
	}
	r.FinalizedFeaturesEpoch = featuresEpoch
	return r
}

// minVersionForFeatureLevelZero is the lowest ApiVersions request version whose response may include a feature with
// minimum level 0. Java clients 3.3 to 3.8.0 send an older version and disconnect if they see such a feature.
const minVersionForFeatureLevelZero = 4

type feature struct {
	name  string
	level int16
}

// features are the feature levels that clients may use (KIP-584).
var features = []feature{
	{"group.version", 1},       // server-side assignment (KIP-848)
	{"share.version", 1},       // share groups (KIP-932)
	{"transaction.version", 2}, // an epoch for each transaction (KIP-890)
}

// featuresEpoch must grow when features changes. If brokers disagree, clients use the levels with
// the highest epoch.
const featuresEpoch = 2

// handleUpdateFeatures serves UpdateFeatures (KIP-584). Levels cannot be changed, so it accepts only the current ones.
func (c *conn) handleUpdateFeatures(q *kmsg.UpdateFeaturesRequest) *kmsg.UpdateFeaturesResponse {
	r := q.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.Alter); r.ErrorCode != 0 {
		return r
	}
	for _, u := range q.FeatureUpdates {
		x := kmsg.NewUpdateFeaturesResponseResult()
		x.Feature = u.Feature
		if !slices.Contains(features, feature{u.Feature, u.MaxVersionLevel}) {
			reason := fmt.Sprintf("cannot set feature %s to level %d: features are fixed at the highest supported level; nothing was updated",
				u.Feature, u.MaxVersionLevel)
			x.ErrorCode, x.ErrorMessage = kerr.InvalidUpdateVersion.Code, &reason
			r.ErrorCode, r.ErrorMessage = x.ErrorCode, x.ErrorMessage // one rejected feature fails the whole request
		}
		r.Results = append(r.Results, x)
	}
	return r
}
