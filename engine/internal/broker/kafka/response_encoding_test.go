package kafka_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A flexible request can hold a longer string than a response may echo. The broker closes that connection, as Kafka
// does, and keeps serving.
func TestResponseWithAnOverlongString(t *testing.T) {
	b := start(t, nil)
	const name = "placeholder"
	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Version, describe.Groups = 5, []string{name}
	produce := kmsg.NewPtrProduceRequest()
	produce.Version, produce.Acks = 9, -1
	produce.Topics = []kmsg.ProduceRequestTopic{{Topic: name, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: encodeBatch(t, -1, -1, -1, "v")}}}}
	for _, q := range []kmsg.Request{describe, produce} {
		long := append(binary.AppendUvarint(nil, math.MaxInt16+2), strings.Repeat("n", math.MaxInt16+1)...)
		request := bytes.Replace(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1), append([]byte{byte(len(name) + 1)}, name...), long, 1)
		binary.BigEndian.PutUint32(request, uint32(len(request)-4))
		nc, err := b.dial()
		require.NoError(t, err)
		_, err = nc.Write(request)
		require.NoError(t, err)
		response, _ := io.ReadAll(nc) // ends with EOF or a reset
		assert.Empty(t, response, kmsg.NameForKey(q.Key()))
		require.NoError(t, nc.Close())
	}

	// An error message that quotes a name is shortened to fit.
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: strings.Repeat("\x01", math.MaxInt16), NumPartitions: 1, ReplicationFactor: 1}}
	assert.Equal(t, kerr.InvalidTopicException.Code, b.roundTrip(create, 7).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
}
