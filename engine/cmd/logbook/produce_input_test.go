package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/defaults"
	"logbook/engine/topic"
)

// records parses the text as "logbook produce" would, and returns the records and any warnings.
func (p produceCmd) records(text string) (got []string, notes string, err error) {
	if p.format == "" {
		p.format = "lines"
	}
	if p.encoding == "" {
		p.encoding = "text"
	}
	p.maxKeyBytes = defaults.MaxKeyBytes
	s := p.openChecked(strings.NewReader(text), func(n string) { notes += n + "\n" })
	for {
		i := s.next()
		if i.err == io.EOF {
			return got, notes, nil
		}
		if i.err != nil {
			return got, notes, i.err
		}
		line := fmt.Sprintf("%s=%s", i.record.Key, i.record.Value)
		if i.record.Value == nil {
			line += "null"
		}
		for _, h := range i.record.Headers {
			line += fmt.Sprintf(" %s:%s", h.Key, h.Value)
		}
		if !i.record.Timestamp.IsZero() {
			line += fmt.Sprint(" @", i.record.Timestamp.UnixMilli())
		}
		got = append(got, line)
	}
}

func FuzzDocuments(f *testing.F) {
	f.Add(`[{"value":"1"},{}]`)
	f.Add(`{"headers":["a",{"name":"b","value":1}]} ]`)
	f.Fuzz(func(t *testing.T, text string) {
		got, _, _ := produceCmd{format: "json"}.records(text)
		again, _, err := produceCmd{format: "json"}.records("[" + text + "]")
		// If "[" + text + "]" parses as a JSON array of records, it must yield at least as many records as text alone.
		if err == nil && len(again) > 0 {
			require.LessOrEqual(t, len(got), len(again))
		}
	})
}

func TestUnescape(t *testing.T) {
	for in, want := range map[string]string{
		`\t`: "\t", `a\nb`: "a\nb", `\x1f`: "\x1f", `\0`: "\x00", `\001`: "\x01", `a\0b\09`: "a\x00b\x009", `\033[1m`: "\x1b[1m", `\e[0m`: "\x1b[0m", `\`: `\`,
		`\d`: `\d`, `\\`: `\`, ":": ":", `\x`: `\x`, "é": "é",
	} {
		assert.Equal(t, want, unescape(in), in)
	}
}

// Invalid input stores nothing, so retrying with corrected input creates no duplicates.
func TestProduceStoresAllOrNothing(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	dir := t.TempDir()
	good, bad := filepath.Join(dir, "good file.tsv"), filepath.Join(dir, "bad.tsv")
	require.NoError(t, os.WriteFile(good, []byte("a\t1\nb\t2\n"), 0o600))
	require.NoError(t, os.WriteFile(bad, []byte("c\t3\nd\n"), 0o600))
	for _, c := range []struct {
		in   string
		args []string
		want string
	}{
		{"a:1\nb\n", []string{"-K", ":"}, `line 2: missing separator ":" between key and value; nothing was stored`},
		{"{\"value\":\"a\"}\nb\n", []string{"--format", "json"}, "line 2: the input is not JSON"},
		{"", []string{good, bad, "-K", `\t`}, "bad.tsv: line 2: "},
		{"", []string{good, dir, good}, dir + " is a directory; nothing was stored"},
		{"", []string{os.DevNull, dir}, dir + " is a directory; nothing was stored"},
		{"", []string{filepath.Join(dir, "none")}, syscall.ENOENT.Error()},
		{"a=1", []string{"--format", "json", "-K", "="}, "--key-separator is for lines"},
	} {
		_, output, code := run(t, c.in, append(append([]string{"produce", "t"}, c.args...), "--broker", a.address)...)
		assert.NotZero(t, code, output)
		assert.Contains(t, output, c.want)
		assert.Empty(t, a.must("", "consume", "t"), output)
	}
	a.must("c\t3", "produce", "t", good, "-", "-K", `\t`)
	assert.Equal(t, "a1 b2 c3 ", a.must("", "consume", "t", "--format", "%k%s "))
}

// Interactive input is parsed line by line, without waiting for more.
func TestInteractiveInput(t *testing.T) {
	in, out := io.Pipe()
	p := produceCmd{format: "lines", encoding: "text"}
	from := p.readAsync(t.Context(), in, func(string) {})
	for _, line := range []string{"a", "", "b"} {
		_, err := io.WriteString(out, line+"\n")
		require.NoError(t, err)
		assert.Equal(t, line, string((<-from).record.Value))
	}
	require.NoError(t, out.Close())
	assert.Equal(t, io.EOF, (<-from).err)
	_, more := <-from
	assert.False(t, more)
}

// A record that exceeds the protocol's frame size is rejected, whatever max.message.bytes allows.
func TestARecordLargerThanAFrame(t *testing.T) {
	p := produceCmd{settings: topic.Settings{"max.message.bytes": "99000000"}}
	_, _, err := p.records("a\n" + strings.Repeat("x", 16<<20) + "\n")
	assert.ErrorContains(t, err, "line 2: the record has 16777216 bytes, over the native protocol's limit of 16773120")
	_, _, err = p.records("a\n" + strings.Repeat("x", maxRecordBytes) + "\n")
	assert.NoError(t, err)
}
