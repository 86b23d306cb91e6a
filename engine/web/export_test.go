package web_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/query"
	"logbook/engine/stream"
	"logbook/engine/wire"
	"logbook/engine/workbench"
)

// tags lists distinct values, each in all the notations that the records use.
var tags = [][]string{
	{`"sale"`, `"s\u0061le"`}, {`"a], [b"`}, {`"Zürich"`}, {`""`}, {`12.5`, `12.50`, `1.25e1`},
	{`9007199254740992`}, {`9007199254740993`}, {`true`}, {`null`}, {`[]`, `[ ]`}, {`{"a":[1]}`, `{ "a": [1] }`},
	{`"2024-02-29T12:00:02.5Z"`, `"2024-02-29T12:00:02.500Z"`},
}

// randomTags returns a tag or nested arrays of tags, and calls used with the index of each.
func randomTags(rng *rand.Rand, depth int, used func(int)) string {
	if depth == 0 || rng.IntN(3) == 0 {
		i := rng.IntN(len(tags))
		used(i)
		return tags[i][rng.IntN(len(tags[i]))]
	}

	elements := make([]string, 1+rng.IntN(2))
	for i := range elements {
		elements[i] = randomTags(rng, depth-1, used)
	}
	return "[" + strings.Join(elements, ", ") + "]"
}

// randomOrders returns records, and the offsets that each value of two columns must select.
func randomOrders(rng *rand.Rand) (records []wire.Record, want map[string]map[string][]int64) {
	want = map[string]map[string][]int64{"key": {}, "items.tags": {}}
	text := 0x40404040 | rng.Uint32()&0x3e3e3e3e // four printable bytes
	keys := []uint32{rng.Uint32N(100), rng.Uint32(), text}

	for offset := range int64(30) {
		expect := func(column, value string) {
			want[column][value] = slices.Compact(append(want[column][value], offset))
		}
		key := keys[rng.IntN(len(keys))]
		expect("key", fmt.Sprint(int32(key)))

		items := make([]string, 1+rng.IntN(3))
		for i := range items {
			items[i] = `{"tags": ` + randomTags(rng, 3, func(tag int) { expect("items.tags", tags[tag][0]) }) + "}"
		}
		var value []byte
		if rng.IntN(2) == 0 {
			value = binary.BigEndian.AppendUint32([]byte{0}, 1+rng.Uint32N(200_000)) // a schema ID
		}
		note := strings.Repeat("x", rng.IntN(4500)) // a list truncates the longest
		value = fmt.Appendf(value, `{"items": [%s], "note": %q}`, strings.Join(items, ","), note)
		records = append(records, wire.Record{Key: binary.BigEndian.AppendUint32(nil, key), Value: value})
	}
	return records, want
}

// download pages through a search, and returns its lines by format, which a download must equal.
func (s *site) download(topic, key, field string) (offsets []int64, files map[string]string) {
	type listed struct {
		Offset int64
		Export map[string]string
	}
	type page struct {
		Records []listed
		Next    string
		More    bool
	}

	files = map[string]string{}
	search := []string{"topic", topic, "partition", "0", "export", "true", "field", field}
	for p := (page{More: true}); p.More; {
		p = get[page](s, "/api/v1/records", append(search, "key", key, "order", "oldest", "at", p.Next)...)
		for _, r := range p.Records {
			if r.Export == nil {
				r = get[listed](s, "/api/v1/record", append(search, "offset", fmt.Sprint(r.Offset))...)
			}
			if offsets == nil {
				files["csv"] = r.Export["csv_header"]
			}
			offsets = append(offsets, r.Offset)
			files["csv"] += r.Export["csv"]
			files["jsonl"] += r.Export["jsonl"]
		}
	}

	for format, want := range files {
		parameters := url.Values{"topic": {topic}, "order": {"oldest"}, "key": {key}, "field": {field}, "format": {format}}
		_, got := s.request(http.MethodGet, "/api/v1/download?"+parameters.Encode(), nil)
		assert.Equal(s.t, want, got, parameters)
	}
	return offsets, files
}

func exportFile(t *testing.T, log *stream.Client, topic, format string, q workbench.Query) string {
	path := filepath.Join(t.TempDir(), "export."+format)
	_, err := workbench.Export(t.Context(), log, topic, path, q)
	require.NoError(t, err)
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

func countBy(t *testing.T, log *stream.Client, topic, column string) []query.Count {
	m := query.NewMatcher(query.Query{})
	spans, err := m.Locate(t.Context(), log.Transport(), []stream.Partition{{Topic: topic}})
	require.NoError(t, err)
	scan := query.Scan{Transport: log.Transport(), Matcher: m, Spans: spans}
	counts, _, err := scan.Count(t.Context(), query.NewColumn(column))
	require.NoError(t, err)
	return counts
}

func TestFilterCountAndDownloadAgree(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	log := s.client.Stream()
	defer log.Close()

	for seed := range uint64(5) {
		topic := fmt.Sprint("seed-", seed)
		records, want := randomOrders(rand.New(rand.NewPCG(seed, 0)))
		s.createTopic(topic, 1)
		s.produce(topic, 0, records...)

		for key, offsets := range want["key"] {
			found, _ := s.download(topic, key, "")
			assert.Equal(t, offsets, found, "%s: key %s", topic, key)
		}
		for column, values := range want {
			for value, offsets := range values {
				found, _ := s.download(topic, "", column+"="+value)
				assert.Equal(t, offsets, found, "%s: %s=%s", topic, column, value)
			}

			counts := countBy(t, log, topic, column)
			assert.Len(t, counts, len(values), "%s: %s", topic, column)
			for _, count := range counts {
				found, files := s.download(topic, "", column+`="`+count.Text+`"`)
				assert.Len(t, found, int(count.Records), "%s: %s=%s", topic, column, count.Text)
				assert.Equal(t, len(found), strings.Count(files["jsonl"], `"value":{"items":`), topic)

				q := workbench.Query{Fields: map[string]string{column: count.Text}}
				assert.Equal(t, exportFile(t, log, topic, "jsonl", q), files["jsonl"], topic)
				q.Columns = strings.Fields("partition offset timestamp key value headers decode_error " + column)
				assert.Equal(t, exportFile(t, log, topic, "csv", q), files["csv"], topic)
			}
		}
	}
}
