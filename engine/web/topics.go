package web

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// topicSummary is a row in the topic list.
type topicSummary struct {
	Name        string `json:"name"`
	Partitions  int    `json:"partitions"`
	Replication int    `json:"replication"`
	Records     int64  `json:"records" doc:"high watermark minus log start offset, summed over partitions; -1: unknown"`
	Bytes       int64  `json:"bytes" doc:"size on disk, counting one replica per partition; -1: unknown"`
	Cleanup     string `json:"cleanup,omitempty" doc:"cleanup.policy, if not the default"`
	Leaderless  int    `json:"leaderless" doc:"partitions without a leader"`
	Lagging     int    `json:"under_replicated" doc:"partitions with a replica that is not in sync"`
}

// partitionDetail is a partition's metadata, offsets and size.
type partitionDetail struct {
	wire.Partition
	LogStart      int64 `json:"log_start" doc:"log start offset; -1: unknown"`
	HighWatermark int64 `json:"high_watermark" doc:"-1: unknown"`
	Bytes         int64 `json:"bytes" doc:"size of one replica; -1: unknown"`
}

// topicDetail is a topic's description with the caller's permissions on it.
type topicDetail struct {
	Name        string            `json:"name"`
	ID          string            `json:"id,omitempty" doc:"differs from that of any deleted topic with this name"`
	Partitioner string            `json:"router"`
	Replication int               `json:"replication"`
	Internal    bool              `json:"internal,omitempty" doc:"only the brokers read, write and change it"`
	Settings    map[string]string `json:"settings" doc:"topic-level overrides"`
	Partitions  []partitionDetail `json:"partitions"`
	May         topicPermissions  `json:"may"`

	Effective []topic.EffectiveSetting `json:"effective_settings,omitempty" doc:"every setting in effect, with its source"`
}

// topicPermissions lists the operations that the caller may perform on a topic.
type topicPermissions struct {
	Read         bool `json:"read"`
	Write        bool `json:"write"`
	Alter        bool `json:"alter" doc:"add partitions"`
	AlterConfigs bool `json:"alter_configs" doc:"change settings"`
	Delete       bool `json:"delete"`
}

// peerTimeout is how long a description waits for the other brokers.
const peerTimeout = time.Second

// storage returns each broker's current disk usage and replica sizes. It omits brokers that do not
// respond, and all others unless the caller may describe the cluster.
func (a *api) storage(ctx context.Context, c *client.Client) map[wire.BrokerID]wire.BrokerStorage {
	own := wire.BrokerID(a.b.ID())
	reports := map[wire.BrokerID]wire.BrokerStorage{own: a.b.Storage()}
	if !a.mayDescribeCluster(ctx) {
		return reports
	}

	ctx, cancel := stall.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var mu sync.Mutex
	brokers := a.b.Brokers()
	_ = schedule.Each(len(brokers), len(brokers), func(i int) error {
		if b := brokers[i]; b.Alive && b.ID != own {
			if r, err := c.Storage(ctx, b.ID); err == nil {
				mu.Lock()
				defer mu.Unlock()
				reports[b.ID] = r
			}
		}
		return nil // an error would keep the other brokers from being asked
	})
	return reports
}

// replicaIndex holds the size and offsets of each replica, keyed by broker and then by partition.
type replicaIndex map[wire.BrokerID]map[service.Partition]wire.StoredReplica

func replicasOf(storage map[wire.BrokerID]wire.BrokerStorage) replicaIndex {
	out := replicaIndex{}
	for id, r := range storage {
		out[id] = map[service.Partition]wire.StoredReplica{}
		for _, x := range r.Replicas {
			out[id][service.Partition{Topic: x.Topic, ID: x.Partition}] = x
		}
	}
	return out
}

// lookup returns the size and offsets of p as reported by its leader, or else by another in-sync replica.
func (r replicaIndex) lookup(p service.Partition, own wire.BrokerID, where wire.Partition) wire.StoredReplica {
	for _, id := range append([]wire.BrokerID{where.Leader, own}, where.ISR...) {
		if id != where.Leader && !slices.Contains(where.ISR, id) {
			continue
		}
		if x, ok := r[id][p]; ok {
			return x
		}
	}
	return wire.StoredReplica{Topic: p.Topic, Partition: p.ID, Bytes: -1, LogStartOffset: -1, HighWatermark: -1}
}

// visibleTopics returns the non-internal topics that the caller may describe.
func (a *api) visibleTopics(c caller) []wire.Topic {
	m, err := a.b.Metadata()
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(m.Topics, func(t wire.Topic) bool {
		return t.Internal || !a.b.Service().Access().VisibleTo(c.Caller).Topic(t.Name)
	})
}

// lookUpTopic returns this broker's metadata of a topic.
func (a *api) lookUpTopic(ctx context.Context, c *client.Client, name string) (*metadata.Topic, error) {
	// The client waits a moment for a topic that was just created through another broker.
	if _, err := c.Topic(ctx, name); err != nil {
		return nil, err
	}

	topics, err := a.b.Service().Topics(name)
	if err != nil {
		return nil, err
	}
	return topics[0], nil
}

// Expectation is the query parameter with which a request refers to a topic that the caller has
// seen, and not to a later one with its name. It is exported for the same reason as Search.
type Expectation struct {
	TopicID string `query:"topic_id" maxLength:"64" doc:"fail with status 409 unless the topic still has this id"`
}

// checkTopicID returns an error if the expected topic has been replaced.
func (a *api) checkTopicID(name string, expected Expectation) error {
	t := a.b.Service().Image().Topic(name)
	if expected.TopicID == "" || t == nil || t.ID.String() == expected.TopicID {
		return nil
	}
	return huma.Error409Conflict(fmt.Sprintf(
		"topic %q was deleted and recreated in the meantime; look at the new topic first", name))
}

// cleanupPolicy returns the topic's own or inherited cleanup.policy, or "" for the default.
func (a *api) cleanupPolicy(name string) string {
	settings, _ := a.b.Service().EffectiveSettings(name) // empty if the topic was just deleted
	for _, s := range settings {
		if s.Name == "cleanup.policy" && s.Source != topic.SourceDefault {
			return s.Value
		}
	}
	return ""
}

func (a *api) topicSummaries(ctx context.Context, c *client.Client) []topicSummary {
	held := replicasOf(a.storage(ctx, c))
	own := wire.BrokerID(a.b.ID())
	out := []topicSummary{}
	for _, t := range a.visibleTopics(callerOf(ctx)) {
		s := topicSummary{Name: t.Name, Partitions: len(t.Partitions), Replication: t.Replication, Cleanup: a.cleanupPolicy(t.Name)}
		for i, p := range t.Partitions {
			if p.Leader == 0 {
				s.Leaderless++
			}
			if len(p.ISR) < len(p.Replicas) {
				s.Lagging++
			}
			x := held.lookup(service.Partition{Topic: t.Name, ID: i}, own, p)
			if x.HighWatermark < 0 || s.Records < 0 {
				s.Records, s.Bytes = -1, -1
				continue
			}
			s.Records += x.HighWatermark - x.LogStartOffset
			s.Bytes += x.Bytes
		}
		out = append(out, s)
	}
	return out
}

func (a *api) topic(ctx context.Context, c *client.Client, q *namePath) (topicDetail, error) {
	m, err := c.Metadata(ctx, q.Name)
	if err != nil {
		return topicDetail{}, err
	}
	t, who := m.Topics[0], callerOf(ctx)
	may := func(op metadata.Operation) bool {
		return !t.Internal && a.isAllowed(who, op, metadata.TopicResource, t.Name)
	}
	out := topicDetail{
		Name: t.Name, Partitioner: t.Partitioner, Replication: t.Replication, Internal: t.Internal, Settings: t.Settings,
		May: topicPermissions{
			Read: may(metadata.Read), Write: may(metadata.Write), Alter: may(metadata.Alter), AlterConfigs: may(metadata.AlterConfigs), Delete: may(metadata.Delete),
		},
	}
	if out.Effective, err = a.b.Service().EffectiveSettings(t.Name); err != nil {
		out.Effective, _ = c.EffectiveSettings(ctx, t.Name) // ask the cluster, because this broker's metadata does not have the topic yet
	}
	if out.Settings == nil {
		out.Settings = map[string]string{}
	}
	if known := a.b.Service().Image().Topic(t.Name); known != nil {
		out.ID = known.ID.String()
	}
	out.Partitions = a.describePartitions(ctx, c, t)
	return out, nil
}

// describePartitions takes offsets only from the leaders, because a follower's high watermark lags.
func (a *api) describePartitions(ctx context.Context, c *client.Client, t wire.Topic) []partitionDetail {
	held := replicasOf(a.storage(ctx, c))
	out := make([]partitionDetail, len(t.Partitions))
	var missing []int
	for i, p := range t.Partitions {
		id := service.Partition{Topic: t.Name, ID: i}
		size := held.lookup(id, wire.BrokerID(a.b.ID()), p).Bytes
		out[i] = partitionDetail{Partition: p, LogStart: unknown, HighWatermark: unknown, Bytes: size}
		if x, ok := held[p.Leader][id]; ok && x.HighWatermark >= 0 {
			out[i].LogStart, out[i].HighWatermark = x.LogStartOffset, x.HighWatermark
		} else if p.Leader != 0 && len(missing) < overviewLimit {
			missing = append(missing, i)
		}
	}

	ctx, cancel := stall.WithTimeout(ctx, peerTimeout)
	defer cancel()
	_ = schedule.Each(len(missing), maxConcurrentRequests, func(n int) error {
		i := missing[n]
		status, _ := partitionStatus(ctx, a.b, t.Name, i) // after an error, the offsets stay unknown
		for _, r := range status.Replicas {
			if r.Broker == status.Leader && r.Known {
				out[i].LogStart, out[i].HighWatermark = r.LogStartOffset, status.HighWatermark
			}
		}
		return nil
	})
	return out
}

// disk is a broker's disk usage.
type disk struct {
	Broker    wire.BrokerID `json:"broker"`
	DiskBytes int64         `json:"disk_bytes" doc:"size of the volume that has the data directory; -1: unknown"`
	FreeBytes int64         `json:"free_bytes" doc:"free space on the volume; -1: unknown"`
	LogBytes  int64         `json:"log_bytes" doc:"total size of the broker's replicas"`
	Replicas  int           `json:"replicas"`
}

func (a *api) disks(ctx context.Context, c *client.Client, _ *none) ([]disk, error) {
	if err := a.authorizeCluster(ctx); err != nil {
		return nil, err
	}
	out := []disk{}
	storage := a.storage(ctx, c)
	for _, id := range slices.Sorted(maps.Keys(storage)) {
		d := disk{Broker: id, DiskBytes: storage[id].DiskBytes, FreeBytes: storage[id].FreeBytes, Replicas: len(storage[id].Replicas)}
		for _, r := range storage[id].Replicas {
			d.LogBytes += r.Bytes
		}
		out = append(out, d)
	}
	return out, nil
}

type createQuery struct{ Body wire.CreateTopic }

type deleteQuery struct {
	Expectation
	Name string `path:"name" maxLength:"249"`
}

type alterQuery struct {
	Expectation
	Name string `path:"name" maxLength:"249"`
	Body struct {
		Partitions int                `json:"partitions,omitempty" minimum:"0" doc:"new partition count; it can only increase"`
		Settings   map[string]*string `json:"settings,omitempty" doc:"settings to change; null resets one to its default"`
	}
}

func topicRoutes(h huma.API, a *api) {
	registerWithClient(h, a, http.MethodGet, "topic-details", apiPath+"topics/{name}/details",
		"Describes a topic's sizes, offsets and settings, and the caller's permissions", a.topic)
	registerWithClient(h, a, http.MethodGet, "preview-setting", apiPath+"topics/{name}/preview",
		"Previews a change of a setting, and says whether it would delete records", a.previewSetting)
	registerWithClient(h, a, http.MethodGet, "disks", apiPath+"disks", "Reports each broker's disk usage", a.disks)
	registerWithClient(h, a, http.MethodPost, "create-topic", apiPath+"topics", "Creates a topic",
		func(ctx context.Context, c *client.Client, q *createQuery) (wire.Topic, error) {
			if err := a.authorize(ctx, "create_topic", q.Body); err != nil {
				return wire.Topic{}, err
			}
			for name, value := range q.Body.Settings {
				plain, err := expandUnit(name, value)
				if err != nil {
					return wire.Topic{}, err
				}
				q.Body.Settings[name] = plain
			}
			return c.CreateTopic(ctx, q.Body)
		})
	registerWithClient(h, a, http.MethodPatch, "alter-topic", apiPath+"topics/{name}", "Changes a topic's settings or partition count",
		func(ctx context.Context, c *client.Client, q *alterQuery) (none, error) {
			if q.Body.Partitions == 0 && len(q.Body.Settings) == 0 {
				return none{}, huma.Error400BadRequest("there is nothing to change; give partitions, settings, or both")
			}
			change := wire.AlterTopic{Name: q.Name, Partitions: q.Body.Partitions, Settings: q.Body.Settings}
			if err := a.authorize(ctx, "alter_topic", change); err != nil {
				return none{}, err
			}
			if err := a.checkTopicID(q.Name, q.Expectation); err != nil {
				return none{}, err
			}
			for name, value := range change.Settings {
				if value == nil {
					continue
				}
				plain, err := expandUnit(name, *value)
				if err != nil {
					return none{}, err
				}
				change.Settings[name] = &plain
			}
			return none{}, c.AlterTopic(ctx, change)
		})
	registerWithClient(h, a, http.MethodDelete, "delete-topic", apiPath+"topics/{name}", "Deletes a topic, with all its records",
		func(ctx context.Context, c *client.Client, q *deleteQuery) (none, error) {
			if err := a.authorize(ctx, "delete_topic", wire.DeleteTopic{Name: q.Name}); err != nil {
				return none{}, err
			}
			if err := a.checkTopicID(q.Name, q.Expectation); err != nil {
				return none{}, err
			}
			return none{}, c.DeleteTopic(ctx, q.Name)
		})
}
