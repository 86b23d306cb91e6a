package workbench

import (
	"bufio"
	"context"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/opener"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

func TestLoadChecksBeforeStoring(t *testing.T) {
	log, ctx := openMemory(t), t.Context()
	_, err := Load(ctx, log, "new", writeFile(t, "f.csv", flightsCSV+"Total\n"), LoadOptions{})
	require.ErrorContains(t, err, "line 6: "+csv.ErrFieldCount.Error())
	names, err := log.Topics(ctx)
	require.NoError(t, err)
	assert.Empty(t, names)

	path := writeFile(t, "f.csv", flightsCSV+"2200-01-01,,"+strings.Repeat("x", 500))
	for _, c := range []struct{ setting, value, want string }{
		{"cleanup.policy", "compact", "line 6: the record has no key"},
		{"max.message.bytes", "400", "line 6: the record has 546 bytes"},
		{"retention.ms", "86400000", "line 2: timestamp 2001-01-01T00:00:00Z is older than the topic's retention"},
		{"message.timestamp.after.max.ms", "1000", "line 6: timestamp 2200-01-01T00:00:00Z is too far in the future"},
	} {
		target, err := log.Create(ctx, stream.Topic{Name: c.setting, Partitions: 1, Settings: topic.Settings{c.setting: c.value}})
		require.NoError(t, err)
		_, err = Load(ctx, log, c.setting, path, LoadOptions{Key: "origin", Time: "date"})
		assert.ErrorContains(t, err, c.want)
		_, end, err := target.Offsets(ctx, 0)
		require.NoError(t, err)
		assert.Zero(t, end)
	}
}

func TestInterruptedLoadReportsWhatWasStored(t *testing.T) {
	log := openMemory(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	path := writeFile(t, "f.csv", "a\n"+strings.Repeat(strings.Repeat("x", 9000)+"\n", 1000))
	result, err := Load(ctx, log, "t", path, LoadOptions{Progress: func(_, _ int64) { cancel() }})
	require.ErrorIs(t, err, context.Canceled)
	assert.ErrorContains(t, err, fmt.Sprintf("%d of 1000 records were acknowledged", result.Records))
	assert.Positive(t, result.Records)

	_, err = Load(t.Context(), log, "t", writeFile(t, "more", `[1, 2]`), LoadOptions{Append: true})
	require.NoError(t, err)
	ranges, err := listRanges(t.Context(), log, "t", nil)
	require.NoError(t, err)
	assert.Equal(t, result.Records+2, ranges[0].End)
}

func TestLoadRefusesALongKeyBeforeStoring(t *testing.T) {
	log := openMemory(t)
	result, err := Load(t.Context(), log, "t", writeFile(t, "f.csv", "k,v\na,1\n"+strings.Repeat("k", 70_000)+",2\n"), LoadOptions{Key: "k"})
	require.ErrorContains(t, err, "line 3: the key has 70000 bytes")
	assert.Zero(t, result.Records)
}

func TestLoadReportsTheTimeRange(t *testing.T) {
	log := openMemory(t)
	result, err := Load(t.Context(), log, "t", writeFile(t, "f.csv", "id,at\n1,2024-03-01\n2,2023-12-31\n3,2024-01-15\n"), LoadOptions{Time: "at"})
	require.NoError(t, err)
	assert.Equal(t, "loaded 3 records into t, dated 2023-12-31T00:00:00Z to 2024-03-01T00:00:00Z", result.String())
	result, err = Load(t.Context(), log, "app", writeFile(t, "app.log", "Jan 10 host: started\nJan 10 host: stopped\n"), LoadOptions{})
	require.NoError(t, err)
	assert.Equal(t, "loaded 2 records into app", result.String())
}

func TestRefusalsNameTheOptionThatLoadsTheFile(t *testing.T) {
	log := openMemory(t)
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	path := writeFile(t, "f.csv", "day,clock,city,n\n2023-10-29,02:30,K\xf6ln,5\nTotal,,,5\n")
	opt := LoadOptions{Time: "day,clock", Location: berlin}

	for _, step := range []struct {
		name, value string
		option      *string
	}{
		{"Charset", "windows-1252", &opt.Charset},
		{"Footer", "skip", &opt.Footer},
		{"RepeatedHour", "second", &opt.RepeatedHour},
	} {
		_, err := Load(t.Context(), log, "t", path, opt)
		require.ErrorContains(t, err, fmt.Sprintf("LoadOptions.%s = %q", step.name, step.value))
		*step.option = step.value
	}

	result, err := Load(t.Context(), log, "t", path, opt)
	require.NoError(t, err)
	assert.Contains(t, result.String(), "loaded 1 record into t, dated 2023-10-29T01:30:00Z")
}

// BenchmarkLoad loads a million rows of five fields into six partitions.
func BenchmarkLoad(b *testing.B) {
	addresses := listAddresses(b)
	for _, c := range []struct{ format, header, row string }{
		{"csv", "date,delay,distance,origin,destination\n", "%s,%d,%d,A%d,LAS\n"},
		{"jsonl", "", `{"date":"%s","delay":%d,"distance":%d,"origin":"A%d","destination":"LAS"}` + "\n"},
	} {
		f, err := os.Create(filepath.Join(b.TempDir(), "rows."+c.format))
		require.NoError(b, err)
		w := bufio.NewWriter(f)
		fmt.Fprint(w, c.header)
		for i := range int64(1_000_000) {
			fmt.Fprintf(w, c.row, time.Unix(1e9+i, 0).UTC().Format(time.DateTime), i%97, i%2503, i%211)
		}
		require.NoError(b, w.Flush())
		require.NoError(b, f.Close())
		for kind, address := range addresses {
			b.Run(c.format+"/"+kind, func(b *testing.B) {
				log, err := opener.Open(address)
				require.NoError(b, err)
				defer log.Close()
				for b.Loop() {
					_, err := Load(b.Context(), log, c.format+kind, f.Name(), LoadOptions{Key: "origin", Time: "date", Partitions: 6, Append: true})
					require.NoError(b, err)
				}
			})
		}
	}
}
