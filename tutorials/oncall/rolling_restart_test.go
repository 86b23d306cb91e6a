//go:build exhaustive

package oncall

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func provisionWith(replicas int16, minInSync int) provisionFunc {
	return func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.CreateTopic(ctx, 3, replicas, map[string]*string{"min.insync.replicas": new(fmt.Sprint(minInSync))}, "orders")
		return err
	}
}

// intakeWith returns an intake that replies "after" the write, in its "callback", "before" it, or "regardless" of its result.
func intakeWith(when string, more ...kgo.Opt) intakeService {
	return func(ctx context.Context, opts []kgo.Opt, orders iter.Seq2[string, []byte], reply func(string, error)) error {
		client, err := kgo.NewClient(append(opts, more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		for customer, order := range orders {
			r := &kgo.Record{Topic: "orders", Key: []byte(customer), Value: order}
			switch when {
			case "after":
				reply(customer, client.ProduceSync(ctx, r).FirstErr())
			case "callback":
				client.Produce(ctx, r, func(_ *kgo.Record, err error) { reply(customer, err) })
			case "before":
				client.Produce(ctx, r, nil)
				reply(customer, nil)
			case "regardless":
				client.ProduceSync(ctx, r)
				reply(customer, nil)
			}
		}
		return nil
	}
}

func TestGradeRollingRestart(t *testing.T) {
	t.Parallel()
	limited, plain := intakeWith("after", kgo.RecordRetries(10)), kgo.DisableIdempotentWrite()
	leaderAck := intakeWith("after", plain, kgo.RequiredAcks(kgo.LeaderAck()))
	reassign := func(ctx context.Context, admin *kadm.Client) error {
		if err := provisionWith(2, 2)(ctx, admin); err != nil {
			return err
		}
		_, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"orders": {0: {1, 2, 3}, 1: {2, 3, 4}, 2: {3, 4, 5}}})
		return err
	}
	const oneCopy, notStored = "confirmed although at most one broker had it", "confirmed, but it is not in the topic"
	for name, c := range map[string]struct {
		provision provisionFunc
		intake    intakeService
		want      string
	}{
		"three replicas":    {provisionWith(3, 2), limited, ""},
		"a reassignment":    {reassign, limited, ""},
		"three of five":     {provisionWith(5, 3), intakeWith("callback"), ""},
		"unlimited retries": {provisionWith(3, 2), intakeWith("after"), ""},

		"no change":                  {provisionWith(2, 2), limited, "(?s)o-3006 failed while broker 4.*NOT_ENOUGH_REPLICAS"},
		"only a longer timeout":      {provisionWith(2, 2), intakeWith("after", kgo.RecordDeliveryTimeout(time.Hour)), "o-3006 got no reply while broker 4"},
		"three of three":             {provisionWith(3, 3), limited, "failed while broker 5"},
		"one replica":                {provisionWith(1, 1), limited, "while broker 3"},
		"one of two":                 {provisionWith(2, 1), limited, oneCopy},
		"one of three":               {provisionWith(3, 1), limited, oneCopy},
		"acks=1":                     {provisionWith(2, 2), leaderAck, oneCopy + "|" + notStored},
		"acks=1 with three replicas": {provisionWith(3, 2), leaderAck, oneCopy},
		"acks=1 with five replicas":  {provisionWith(5, 2), leaderAck, oneCopy},
		"confirming first":           {provisionWith(3, 2), intakeWith("before"), notStored},
		"ignoring the error":         {provisionWith(3, 2), intakeWith("regardless"), notStored},
		"never replying":             {provisionWith(3, 2), intakeWith("never"), "o-3001 got no reply although all brokers were up"},
		"too many replicas":          {provisionWith(6, 2), limited, "provision exited with an error"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireVerdict(t, c.want, GradeRollingRestart(c.provision, c.intake))
		})
	}
}
