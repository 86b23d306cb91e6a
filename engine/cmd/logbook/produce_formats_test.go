package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestProduceDataFiles(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	_, stderr, code := run(t, "id;n\na;1\nb;1,5\n", "produce", "t", "--format", "csv", "-b", a.address)
	assert.Equal(t, exitFailed, code)
	assert.Regexp(t, "line 3: .*--numbers.*nothing was stored", stderr)

	a.must("sep=;\r\nid;at\r\n\"a\";2024-03-01 10:00\r\n", "produce", "t", "--format=csv", "--key-field=id", "--time-field=at", "--time-zone=Europe/Berlin")
	assert.Equal(t, "1709283600000", a.must("", "consume", "t", "--format", "%T"))
	a.must("[\n {\"id\": 7},\n {\"id\": 8}\n]", "produce", "t", "--format", "documents", "--key-field", "id")
	a.must("\x89PNG\r\n", "produce", "t", "--format", "file")
	assert.Equal(t, `a={"id":"a","at":"2024-03-01 10:00"} 7={"id":7} 8={"id":8} =`+"\x89PNG\r\n ", a.must("", "consume", "t", "--format", "%k=%s "))
}

func TestCSVFlagsAdviseOnlyCSV(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	for _, flag := range []string{
		"--delimiter=;", "--header-line=1", "--columns=a", "--numbers=comma", "--types=a=text", "--no-quotes",
	} {
		_, stderr, code := run(t, "a\n", "produce", "t", flag, "--charset=utf-8", "-b", log)
		assert.Equal(t, exitUsage, code, flag)
		assert.Contains(t, stderr, "use --format csv\n", flag)
	}
}

func TestLinesWarnAboutStructuredInput(t *testing.T) {
	for _, c := range []struct{ text, separator, want string }{
		{"{\n  \"id\": 1\n}\n", "", "line 1 starts a JSON document"},
		{"[{\"a\":1},\n{\"a\":2}]\n", "", "line 1 starts a JSON document"},
		{`[{"a":1},{"a":2}]`, "", "is a JSON array"},
		{`{"id":1}:{"state":"paid"}`, ":", "is split inside JSON"},
		{"0,a\n1,\"Mill Lane\nNorth\",open\n", ",", "line 2 ends inside quotes"},
		{"sep=,\na,b\n", ",", "--format csv"},
		{"<?xml version=\"1.0\"?>\n<a/>\n", "", "--format file"},
		{`{"id":1}|{"size":"5\""}`, "|", ""},
		{"[INFO] a 5\" pipe\n", "", ""},
	} {
		_, notes, err := produceCmd{separator: c.separator}.records(c.text)
		require.NoError(t, err)
		assert.Contains(t, notes, c.want)
		assert.Equal(t, c.want == "", notes == "", notes)
	}
}

func TestProduceDecidesFromTheWholeFile(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	write := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}

	long := write("keys.csv", "k,v\na,1\n"+strings.Repeat("k", 70_000)+",2\n")
	_, stderr, code := run(t, "", "produce", "t", long, "--format=csv", "--key-field=k", "-b", a.address)
	assert.Equal(t, exitFailed, code)
	assert.Regexp(t, "line 3: the key has 70000 bytes.*nothing was stored", stderr)

	late := write("orders.tsv", "zip\tat\tn\n"+strings.Repeat("10001\t1/5/2024\t007\n", 200)+"02134\t1/13/2024\tNA\n")
	_, stderr, code = run(t, "", "produce", "t", late, "--format=csv", "--time-field=at", "--types=n=number", "-k", "orders", "-b", a.address)
	require.Zero(t, code, stderr)
	assert.Contains(t, stderr, "201 records sent to t, dated 2024-01-05T00:00:00Z to 2024-01-13T00:00:00Z")
	assert.Equal(t, strings.Repeat(`orders {"zip":"10001","at":"1/5/2024","n":7}`, 200)+`orders {"zip":"02134","at":"1/13/2024","n":null}`,
		a.must("", "consume", "t", "--format", "%k %s"))

	a.must("", "topic", "create", "images", "--set", "cleanup.policy=compact")
	a.must("\x89PNG", "produce", "images", "--format=file", "--key=logo")
	assert.Equal(t, "logo=\x89PNG", a.must("", "consume", "images", "--format", "%k=%s"))
}
