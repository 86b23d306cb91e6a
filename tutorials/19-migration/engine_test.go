package lesson

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/foreign"
	"logbook/engine/lab"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/vfs"
	"logbook/tutorials/setup"
)

// importDir copies another system's directory into a new engine, as logbook import does.
func importDir(kind foreign.Kind, dir string, opt foreign.Options, topics ...string) (*engine.Engine, error) {
	source, err := opener.OpenForeign(kind, dir, opt)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	target := lab.Must(engine.Open("data", engine.Options{FS: vfs.NewMem()}))
	_, err = mirror.Copy(ctx, source.Client, target.Client, mirror.Options{Topics: topics})
	return target, err
}

func readAll(e *engine.Engine, topic string) (records []record.Record) {
	for r, err := range lab.Must(e.Topic(ctx, topic)).Records(ctx, 0, 0) {
		lab.Check(err)
		records = append(records, r)
	}
	return records
}

// importTransactions returns the batches in Kafka's segment, and the imported records.
func importTransactions() (batches []record.Frame, imported []record.Record) {
	dir := setup.KafkaData("19-kafka")
	for data := lab.Must(os.ReadFile(dir + "/files-transactions-0/00000000000000000000.log")); len(data) > 0; {
		batch := lab.Must(record.V2.Parse(data))
		batches, data = append(batches, batch), data[len(batch.Bytes):]
	}
	e := lab.Must(importDir(foreign.Kafka, dir, foreign.Options{}, "files-transactions"))
	defer e.Close()
	return batches, readAll(e, "files-transactions")
}

func TestL19_AbortedRecordsAreNotImported(t *testing.T) {
	batches, imported := importTransactions()
	var stored []string
	for _, batch := range batches {
		if _, marker := batch.Marker(); !marker {
			stored = append(stored, lab.Texts(lab.Must(batch.Records()))...)
		}
	}
	require.Len(t, stored, 30, "control: without filtering, the aborted records are there")
	require.Equal(t, append(stored[:10], stored[20:]...), lab.Texts(imported))
}

var flights = lab.Values("DTW to LAS", "HNL to SFO", "LAS to OAK", "LAS to PHX")

func format0(records ...record.Record) []byte {
	return lab.Must(record.V0.AppendFrames(nil, records, record.Encoding{Timestamp: time.Unix(978310020, 0)}))
}

func pystream(log []byte) (dir string) {
	return setup.Files("19-pystream", map[string][]byte{
		"data/flights/topic.meta":                           []byte(`{"version":1,"name":"flights","partition_count":1}`),
		"data/flights/partition-000000/log.bin":             log,
		"offsets/dashboard/flights/partition-000000.offset": []byte(`{"version":1,"offset":3}`),
	})
}

func nextFlight(withOffsets bool) string {
	dir, opt := pystream(format0(flights...)), foreign.Options{}
	if withOffsets {
		opt.Offsets = dir + "/offsets"
	}
	e := lab.Must(importDir(foreign.PyStream, dir+"/data", opt))
	defer e.Close()
	dashboard := lab.Must(e.Consumer(ctx, stream.ConsumerOptions{ID: "dashboard", Topic: "flights"}))
	return string(lab.Must(dashboard.Fetch(ctx, 1))[0].Value)
}

func TestL19_AConsumerResumesAfterTheImport(t *testing.T) {
	require.Equal(t, "LAS to PHX", nextFlight(true))
	require.Equal(t, "DTW to LAS", nextFlight(false), "control: without its offset it starts over")
}

func importLog(log []byte) ([]string, error) {
	e, err := importDir(foreign.PyStream, pystream(log)+"/data", foreign.Options{})
	if err != nil {
		return nil, err
	}
	defer e.Close()
	return lab.Texts(readAll(e, "flights")), nil
}

func TestL19_ATruncatedLogIsRejected(t *testing.T) {
	log := format0(flights...)
	_, err := importLog(log[:len(log)-1])
	require.ErrorAs(t, err, new(*foreign.DamagedError))
	require.Len(t, lab.Must(importLog(log)), 4, "control: the complete log is imported")
}

// nextPartitions appends a DTW record to an imported topic, and to a new topic with the given partitioner.
func nextPartitions(partitioner topic.Partitioner) (imported, created int) {
	dtw := lab.Departures(0, 1)
	dir := setup.Files("19-kafka-lite", map[string][]byte{
		"flights/0/00000000000000000000.log": nil,
		"flights/1/00000000000000000000.log": nil,
		"flights/2/00000000000000000000.log": lab.Must(record.V1.AppendFrames(nil, dtw, record.Encoding{})),
		"flights/3/00000000000000000000.log": nil,
	})
	e := lab.Must(importDir(foreign.KafkaLite, dir, foreign.Options{}))
	defer e.Close()
	imported = lab.Must(lab.Must(e.Topic(ctx, "flights")).Append(ctx, dtw[0])).Partition
	created = lab.Must(lab.Must(e.CreateTopic(ctx, "new", 4, partitioner)).Append(ctx, dtw[0])).Partition
	return imported, created
}

func TestL19_AnImportedTopicKeepsItsPartitioner(t *testing.T) {
	imported, created := nextPartitions(topic.Murmur2)
	require.Equal(t, 2, imported)
	require.NotEqual(t, 2, created, "control: with another partitioner the key moves")
}
