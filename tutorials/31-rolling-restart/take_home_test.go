//go:build exhaustive

package lesson

import (
	"context"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/internal/faketb"
)

func TestTheCheckShowsWhyAnOrderFailed(t *testing.T) {
	for want, option := range map[string]kgo.Opt{
		"idempotency requires acks=all": kgo.RequiredAcks(kgo.LeaderAck()), // from NewClient
		"no default topic":              kgo.DefaultProduceTopic(""),       // in the reply
	} {
		broken := func(
			ctx context.Context, opts []kgo.Opt,
			orders iter.Seq2[string, []byte], reply func(string, error),
		) error {
			return intake(ctx, append(opts, option), orders, reply)
		}
		err := faketb.Run("check", func(t testing.TB) { checkRestart(t, provisionAnswer, broken) })
		require.Regexp(t, "while all brokers are up: .*"+want, err)
	}
}
