package lesson

import (
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/server"
	"logbook/tutorials/rawkafka"
)

func TestL08_ApiVersionsAnswersAnUnknownVersion(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Options{}).Addrs()[0]
	require.Equal(t, "UNSUPPORTED_VERSION", rawkafka.Send(broker, newRequest(apiVersions, 99)).ErrorCode("error_code"))
	require.PanicsWithValue(t, rawkafka.ErrClosed, func() { rawkafka.Send(broker, newRequest(apiMetadata, 99)) },
		"control: without the fallback")
}

func TestL08_OnlyTheLeaderAcceptsRecords(t *testing.T) {
	brokers := kafkatest.Start(t, kafkatest.Options{Brokers: 3}).Addrs()
	rawkafka.CreateTopic(brokers[0], topic)
	request := produceRequest(batch("DTW to LAS"))
	var direct []string
	for _, bootstrap := range brokers {
		require.NotPanics(t, func() { produce(bootstrap, request) })
		direct = append(direct, rawkafka.Send(bootstrap, request).PartitionError())
	}
	require.ElementsMatch(t, []string{"NONE", "NOT_LEADER_OR_FOLLOWER", "NOT_LEADER_OR_FOLLOWER"}, direct,
		"control: without the leader lookup")
}

func fetch(leader string, offset int64) (batches []byte, errorName string) {
	return rawkafka.Send(leader, fetchRequest(offset)).FetchedBatches()
}

func corruptBatch() []byte {
	b := batch("DTW to LAS")
	b[len(b)-3] ^= 0b1000
	return b
}

func TestL08_AnIntactBatchIsStoredAsItArrived(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Options{}).Addrs()[0]
	sent, bad := batch("DTW to LAS"), corruptBatch()
	produce(broker, produceRequest(sent))
	require.Equal(t, "CORRUPT_MESSAGE", rawkafka.Send(broker, produceRequest(bad)).PartitionError())
	const crcStart, crcEnd = 0x11, 0x15 // see the hexdump in lesson 01
	fetched, _ := fetch(broker, 0)
	require.Equal(t, sent[crcStart:], fetched[crcStart:])

	be.PutUint32(bad[crcStart:], crc32.Checksum(bad[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	require.Equal(t, "NONE", rawkafka.Send(broker, produceRequest(bad)).PartitionError(),
		"control: without the original checksum")
}

func TestL08_AFetchAtTheEndWaits(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Options{}).Addrs()[0]
	produce(broker, produceRequest(batch("DTW to LAS")))
	start := time.Now()
	fetched, errorName := fetch(broker, 1)
	require.Equal(t, "NONE", errorName)
	require.Empty(t, fetched)
	require.Greater(t, time.Since(start), 400*time.Millisecond, "max_wait_ms is 500")
}

func TestL08_AnOversizedFrameIsRejectedBeforeItsBodyArrives(t *testing.T) {
	const hello = `{"v":1,"id":7,"type":"hello","payload":{"client":"me"}}`
	body := hello + strings.Repeat(" ", 1<<16)
	cluster := kafkatest.Start(t, kafkatest.Options{
		Configure: func(_ int, c *server.Config) { c.MaxFrame = len(body) },
	})
	jsonPort := cluster.Server(1).Address()
	require.Equal(t, "connection closed", rawkafka.SendFrame(cluster.Addrs()[0], 1<<30, ""))
	require.Contains(t, rawkafka.SendFrame(jsonPort, len(body)+1, ""), "too_large")
	require.Contains(t, rawkafka.SendFrame(jsonPort, len(body), body), `"type":"hello"`, "control: within the limit")
}

func TestL08_AFollowerRejectsAProduceToo(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{topic: 1}})
	leader, response := metadata(cluster.Addrs()[0])
	require.EqualValues(t, 3, response.Int32("replica_count"), "every broker has a copy")

	request := produceRequest(batch("DTW to LAS"))
	for _, broker := range cluster.Addrs() {
		want := "NOT_LEADER_OR_FOLLOWER"
		if broker == leader {
			want = "NONE"
		}
		require.Equal(t, want, rawkafka.Send(broker, request).PartitionError())
	}
}
