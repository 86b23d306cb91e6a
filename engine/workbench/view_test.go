package workbench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/picturetest"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestTextHoldsWhatIsDrawn(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "writes a topic for each change of each field")

	// A burst is a number of equal records.
	type burst struct {
		Count, Second, Partition int
		Key, Value, Header       string
	}
	type data struct {
		Topic     string
		Committed int64
		Bursts    []burst
	}
	build := func() data {
		return data{"orders", 2, []burst{
			{80, 0, 0, "a", "v", "h"},
			{2, 0, 0, "b", "v", "h"},
			{38, 1, 1, strings.Repeat("long", 60), "w", "h"},
			{32, 2, 1, "c", strings.Repeat("\xff", 40), "h"},
		}}
	}

	log := openMemory(t)
	write := func(d data) {
		topic, err := log.CreateTopic(t.Context(), d.Topic, 2, nil)
		require.NoError(t, err)
		for _, b := range d.Bursts {
			records := make([]record.Record, b.Count)
			for i := range records {
				records[i] = record.Record{
					Key: []byte(b.Key), Value: []byte(b.Value), Timestamp: time.Unix(1e9+int64(b.Second), 0),
					Headers: []record.Header{{Key: b.Header}},
				}
			}
			_, err := topic.AppendTo(t.Context(), b.Partition, records...)
			require.NoError(t, err)
		}
		offsets := map[stream.Partition]int64{{Topic: d.Topic}: d.Committed}
		require.NoError(t, log.SetOffsets(t.Context(), "group", offsets))
	}

	// Each change is written to the log once, and shown in every way.
	shown := map[string]map[string]view{}
	show := func(d data) map[string]view {
		if views, ok := shown[fmt.Sprint(d)]; ok {
			return views
		}

		write(d)
		must := func(v view, err error) view {
			require.NoError(t, err)
			return v
		}
		views := map[string]view{
			"records":  must(renderRecords(t.Context(), log, d.Topic, Query{Limit: 200})),
			"counts":   must(renderCounts(t.Context(), log, d.Topic, "key", Query{})),
			"timeline": must(renderTimeline(t.Context(), log, d.Topic, Query{})),
			"skew":     must(renderSkew(t.Context(), log, d.Topic)),
			"lag":      must(renderLag(t.Context(), log, "group")),
		}
		require.NoError(t, log.DeleteTopic(t.Context(), d.Topic))

		shown[fmt.Sprint(d)] = views
		return views
	}

	for name, want := range map[string]string{
		"records":  "Header Key Partition Second Value",
		"counts":   "Key",
		"timeline": "Second",
		"skew":     "Partition",
		"lag":      "Partition Committed",
	} {
		drawn := picturetest.DrawnFields(t, build, func(d data) (string, string) {
			v := show(d)[name]
			return v.rich, v.text
		})
		got := strings.Fields(strings.ReplaceAll(strings.Join(drawn, " "), "Bursts.", ""))
		assert.ElementsMatch(t, strings.Fields("Topic Bursts Count "+want), got, name)
	}
}

func TestDifferentValuesHaveDifferentCells(t *testing.T) {
	text, binary := strings.Repeat("x", 300), strings.Repeat("\xff", 40)
	seen := map[string]bool{}
	for _, value := range []string{
		text + "1", text + "2", binary + "1", binary + "2", "\xff", "0xff", "a", "a ",
		`{"a":1}`, `{"a":"1"}`, `{"a":null}`, `{"a":"null"}`,
	} {
		got := tabulateOne("", record.Record{Value: []byte(value)}).Text()
		assert.False(t, seen[got], "%q", value)
		seen[got] = true
	}
}
