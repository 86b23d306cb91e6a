package lab

import (
	"encoding/xml"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/group"
	"logbook/engine/internal/testkit/picturetest"
	"logbook/engine/record"
)

// The pictures of Recorder and ShowDiagram are tested in package spacetime.

func TestReplicasTextHoldsWhatIsDrawn(t *testing.T) {
	type data struct {
		Partition cluster.Partition
		Rows      []ReplicaRow
		HW        int64
	}
	build := func() data {
		leader := cluster.ReplicaStatus{Broker: 1, Leader: true, InSync: true, Known: true}
		follower := cluster.ReplicaStatus{Broker: 2, Known: true, HasLag: true, Lag: 1}
		return data{cluster.Partition{Topic: "flights"}, []ReplicaRow{
			{leader, []string{"a", "customer-0001", strings.Repeat("long", 20)}, []int32{0, 1, 9}, "mine"},
			{follower, []string{"a", "b"}, []int32{0, 0}, ""},
		}, 2}
	}

	drawn := picturetest.DrawnFields(t, build, func(d data) (string, string) {
		return replicasSVG(d.Partition, d.Rows, d.HW), replicasText(d.Partition, d.Rows, d.HW)
	})
	assert.Equal(t, []string{
		"HW", "Partition.ID", "Partition.Topic", "Rows", "Rows.Epochs", "Rows.Label",
		"Rows.ReplicaStatus.Broker", "Rows.ReplicaStatus.HasLag", "Rows.ReplicaStatus.InSync",
		"Rows.ReplicaStatus.Known", "Rows.ReplicaStatus.Lag", "Rows.ReplicaStatus.Leader", "Rows.Values",
	}, drawn)
}

func TestTransactionsTextHoldsWhatIsDrawn(t *testing.T) {
	build := func() []transactionBox {
		return []transactionBox{{0, 1, "a", "committed"}, {1, 1, "commit", "marker"}, {2, -1, "b", ""}}
	}

	drawn := picturetest.DrawnFields(t, build, func(boxes []transactionBox) (string, string) {
		return transactionsSVG(boxes), transactionsText(boxes)
	})
	assert.Equal(t, []string{"", "epoch", "offset", "outcome", "text"}, drawn)
}

func TestGenerationsTextHoldsWhatIsDrawn(t *testing.T) {
	build := func() []Generation {
		owners := map[string][]group.Partition{"a": {{Topic: "t"}, {Topic: "t", ID: 3}}, "b": nil}
		return []Generation{{Number: 1, What: "b joins", Owners: owners}}
	}

	drawn := picturetest.DrawnFields(t, build, func(history []Generation) (string, string) {
		return generationsSVG(history), generationsText(history)
	})
	assert.Equal(t, []string{"", "Number", "Owners", "Owners.ID", "Owners.Topic", "What"}, drawn)
}

func TestHexdumpTextHoldsWhatIsDrawn(t *testing.T) {
	type data struct {
		Bytes  [20]byte
		Fields []record.Field
	}
	build := func() data {
		return data{Fields: []record.Field{
			{Name: "length", End: 2, Value: "18"},
			{Name: "value", Start: 2, End: 20, Value: "zeros", Note: "corrupt"},
		}}
	}

	drawn := picturetest.DrawnFields(t, build, func(d data) (string, string) {
		return hexdumpTable(d.Bytes[:], d.Fields), hexdumpText(d.Bytes[:], d.Fields)
	})
	assert.Equal(t, []string{
		"Bytes", "Fields", "Fields.End", "Fields.Name", "Fields.Note", "Fields.Start", "Fields.Value",
	}, drawn)
}

// inspectBatches writes a log with a batch of each given number of records.
func inspectBatches(t *testing.T, sizes ...int) *commitlog.Inspection {
	dir := filepath.Join(t.TempDir(), "log")
	l, err := commitlog.Open(dir, commitlog.Options{})
	require.NoError(t, err)
	for _, size := range sizes {
		_, err := l.Append(Values(strings.Fields(strings.Repeat("v ", size))...)...)
		require.NoError(t, err)
	}
	require.NoError(t, l.Close())

	return Must(commitlog.Inspect(nil, dir))
}

func TestLogTextHoldsWhatIsDrawn(t *testing.T) {
	in := inspectBatches(t, 1, 3)
	assert.NotEqual(t, logText(in), logText(inspectBatches(t, 3, 1)))
	requireXML(t, logSVG(in))
	assert.Contains(t, logSVG(in), "00000000000000000000.log")

	type segment struct {
		Base, Next, Bytes, Used, UnusedZeros int64
		File                                 string
		Closed                               bool
		Damage                               error
	}
	type data struct {
		Start, End, MarkAt, MarkOf int64
		Segment                    segment
	}
	s := in.Segments[0]
	build := func() data {
		torn := segment{s.Base, s.Next, s.Used + 30, s.Used, 10, s.File, false, assert.AnError}
		return data{in.Start, in.End, s.Used, s.Base, torn}
	}

	drawn := picturetest.DrawnFields(t, build, func(d data) (string, string) {
		changed := *in
		changed.Start, changed.End, changed.MarkAt, changed.MarkOf = d.Start, d.End, d.MarkAt, d.MarkOf
		x := d.Segment
		changed.Segments = []commitlog.SegmentInfo{{
			Base: x.Base, Next: x.Next, Bytes: x.Bytes, Used: x.Used, UnusedZeros: x.UnusedZeros,
			File: x.File, Closed: x.Closed, Damage: x.Damage, Frames: s.Frames, Records: s.Records,
		}}
		return logSVG(&changed), logText(&changed)
	})
	assert.Len(t, drawn, 12, "every field is drawn")
}

func TestDifferentValuesHaveDifferentLabels(t *testing.T) {
	long := strings.Repeat("x", 100)
	values := []string{
		"customer-0001", "customer-0002", long + "1", long + "2", "a b", "a  b", "a b ", "a\nb",
		"<b>", "\x00", "\x01", "\xfe", "\xff",
	}

	for name, draw := range map[string]func(value string) string{
		"replicas": func(v string) string {
			return replicasSVG(cluster.Partition{}, []ReplicaRow{{Values: []string{v}}}, 0)
		},
		"transactions": func(v string) string {
			data := Must(record.V2.AppendFrames(nil, Values(v), record.Encoding{Timestamp: time.Unix(1e9, 0)}))
			return transactionsSVG(transactionBoxes(Must(record.ParseAll(record.V2, data))))
		},
		"generations": func(v string) string {
			return generationsSVG([]Generation{{Owners: map[string][]group.Partition{v: nil}}})
		},
	} {
		seen := map[string]string{}
		for _, v := range values {
			var svg struct {
				Labels []string `xml:"text"`
			}
			require.NoError(t, xml.Unmarshal([]byte(draw(v)), &svg), "%s of %q", name, v)

			labels := strings.Join(svg.Labels, " ")
			assert.NotContains(t, seen, labels, "%s of %q", name, v)
			seen[labels] = v
		}
		assert.Contains(t, draw("customer-0001"), ">customer-0001<", name)
		assert.Contains(t, draw("a b "), ">&#34;a b &#34;<", name)
	}
}

func TestHexdumpTableEscapesAndNamesEveryField(t *testing.T) {
	frame, err := record.V1.AppendFrames(nil, []record.Record{{Timestamp: time.Unix(1, 0), Key: []byte("<b>"), Value: []byte("<script>")}}, record.Encoding{})
	require.NoError(t, err)
	html := hexdumpTable(frame, record.V1.Annotate(frame))
	assert.Contains(t, html, "_<wbr/>", "long names can wrap")
	html = strings.ReplaceAll(html, "<wbr/>", "") // a browser copies every character, but no tag
	assert.NotContains(t, html, "<script>")
	assert.NotContains(t, html, "<b>")
	for _, f := range record.V1.Annotate(frame) {
		assert.Contains(t, html, ">"+f.Name+"<")
	}
	requireXML(t, html)
}

func requireXML(t *testing.T, s string) {
	t.Helper()
	d := xml.NewDecoder(strings.NewReader(s))
	for {
		_, err := d.Token()
		if err == io.EOF {
			return
		}
		require.NoError(t, err)
	}
}
