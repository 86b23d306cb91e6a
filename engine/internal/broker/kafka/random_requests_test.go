package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
)

// randomClient sends random requests for a small set of topics and groups.
type randomClient struct {
	rng          *rand.Rand
	k            *kgo.Client
	a            *kadm.Client
	topic, group string // targets of the next request
}

// requests lists the operations that a randomClient chooses from.
var requests = []struct {
	name string
	ask  func(ctx context.Context, v *randomClient) error
}{
	{"create", func(ctx context.Context, v *randomClient) error {
		_, err := v.a.CreateTopic(ctx, int32(1+v.rng.IntN(4)), int16(1+v.rng.IntN(3)), nil, v.topic)
		return err
	}},
	{"delete", func(ctx context.Context, v *randomClient) error { _, err := v.a.DeleteTopic(ctx, v.topic); return err }},
	{"add partitions", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.CreatePartitions(ctx, 1, v.topic)
		return errors.Join(err, r[v.topic].Err)
	}},
	{"change settings", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "retention.ms", Value: new("100000")}}, v.topic)
		for _, one := range r {
			err = errors.Join(err, one.Err)
		}
		return err
	}},
	{"move", func(ctx context.Context, v *randomClient) error {
		var q kadm.AlterPartitionAssignmentsReq
		q.Assign(v.topic, 0, []int32{int32(1 + v.rng.IntN(3))})
		r, err := v.a.AlterPartitionAssignments(ctx, q)
		return errors.Join(err, r.Error())
	}},
	{"produce", func(ctx context.Context, v *randomClient) error {
		return v.k.ProduceSync(ctx, &kgo.Record{Topic: v.topic, Value: []byte("x")}).FirstErr()
	}},
	{"list offsets", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.ListEndOffsets(ctx, v.topic)
		return errors.Join(err, r.Error())
	}},
	{"delete records", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.DeleteRecords(ctx, kadm.OffsetsFromRecords(kgo.Record{Topic: v.topic, Offset: -2}))
		return errors.Join(err, r.Error())
	}},
	{"commit", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.CommitOffsets(ctx, v.group, kadm.OffsetsFromRecords(kgo.Record{Topic: v.topic, Offset: -1, LeaderEpoch: -1}))
		return errors.Join(err, r.Error())
	}},
	{"fetch offsets", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.FetchOffsets(ctx, v.group)
		return errors.Join(err, r.Error())
	}},
	{"delete group", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.DeleteGroup(ctx, v.group)
		return errors.Join(err, r.Err)
	}},
	{"describe groups", func(ctx context.Context, v *randomClient) error {
		r, err := v.a.DescribeGroups(ctx)
		return errors.Join(err, r.Error())
	}},
}

// Clients send conflicting requests for the same topics and groups. Many fail, but each must get a response with a
// specific error code, and the remaining topics must be writable afterwards.
func TestConcurrentRandomRequests(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	minimum := time.Second
	if testmode.Exhaustive {
		minimum = 5 * time.Second
	}
	end := time.Now().Add(minimum)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a generous timeout, which only detects hung requests
	defer cancel()
	var mu sync.Mutex
	successful, refused := map[string]int{}, map[string]map[string]int{} // successes by request type, and failures by request type and error
	// finished reports whether the clients can stop. They run for the minimum time, and then until every request
	// type has succeeded once or the test times out.
	finished := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return time.Now().After(end) && len(successful) == len(requests) || ctx.Err() != nil
	}
	var clients sync.WaitGroup
	for seed := range uint64(6) {
		clients.Go(func() {
			k := client(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(3*time.Second), kgo.RetryTimeout(3*time.Second))
			v := &randomClient{rng: rand.New(rand.NewPCG(seed, 0)), k: k, a: kadm.NewClient(k)}
			for !finished() {
				v.topic, v.group = fmt.Sprint("topic-", v.rng.IntN(3)), fmt.Sprint("group-", v.rng.IntN(2))
				request := requests[v.rng.IntN(len(requests))]
				err := request.ask(ctx, v)
				for _, never := range []error{kerr.UnknownServerError, kerr.UnknownMemberID, context.DeadlineExceeded} {
					assert.NotErrorIs(t, err, never, request.name)
				}
				mu.Lock()
				if err == nil {
					successful[request.name]++
				} else {
					if refused[request.name] == nil {
						refused[request.name] = map[string]int{}
					}
					refused[request.name][err.Error()]++
				}
				mu.Unlock()
			}
		})
	}
	clients.Wait()
	for _, request := range requests {
		assert.Positive(t, successful[request.name], "%s: %v", request.name, refused[request.name])
	}
	// A broker that has not applied the last changes would report partitions that no longer exist, or too few.
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		for id := 2; id <= 3; id++ {
			assert.Equal(t, c.Server(1).Service().Image().Records(), c.Server(id).Service().Image().Records())
		}
	}, time.Minute, 10*time.Millisecond)
	k := client(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(10*time.Second))
	topics, err := kadm.NewClient(k).ListTopics(t.Context())
	require.NoError(t, err)
	for _, d := range topics {
		for id := range d.Partitions {
			assert.NoError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: d.Topic, Partition: id}).FirstErr(), "%v", d.Partitions[id])
		}
	}
}
