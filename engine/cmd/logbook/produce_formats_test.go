package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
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
		"--footer=skip",
	} {
		_, stderr, code := run(t, "a\n", "produce", "t", flag, "--charset=utf-8", "-b", log)
		assert.Equal(t, exitUsage, code, flag)
		assert.Contains(t, stderr, "use --format csv\n", flag)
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

// Each refusal must name its cause and flags, which a shell then gets as they were printed.
func TestRefusalsNameAFlagThatLoadsTheFile(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "runs several commands for each file")
	t.Parallel()
	const (
		at       = "--time-field at "
		repeated = "at\n2023-10-29 02:30\n2023-10-29 02:00\n"
	)
	a := startBroker(t)

	for i, c := range []struct{ text, flags, cause, advice, want string }{
		{"a\nK\xf6ln\n", "", "line 2: the text is not UTF-8", "--charset windows-1252", `{"a":"Köln"}`},
		{utf16Text("a\nЯ\n", false), "", "zero bytes", "--charset utf-16le", `{"a":"Я"}`},
		{"10:00,x\n11:00,y\n", "", "looks like data", "--columns column_1,column_2",
			`{"column_1":"10:00","column_2":"x"}{"column_1":"11:00","column_2":"y"}`},
		{"Log\n\n1;x\n2;y\n", "", "looks like data",
			"--header-line 1 --columns column_1,column_2 --delimiter ';'",
			`{"column_1":1,"column_2":"x"}{"column_1":2,"column_2":"y"}`},
		{"a,2024\nx,1\n", "", "looks like data", "--header-line 1", `{"a":"x","2024":1}`},
		{"a\nx, y\nz, w\n", "", "header of one column", `--delimiter '\t'`, `{"a":"x, y"}{"a":"z, w"}`},
		{"Staff\na,b\nx,y\n", "", "is a title", "--header-line 2", `{"a":"x","b":"y"}`},
		{"Staff\n\na\nx\n", "", "is a title", "--header-line 3", `{"a":"x"}`},
		{"a\nx\ny\nz, w\n", "", "wrong number", `--delimiter '\t'`, `{"a":"x"}{"a":"y"}{"a":"z, w"}`},
		{"Who,,Size,\na,b,c,d\nx,y,1,2\n", "", "wrong number", "--header-line 2",
			`{"a":"x","b":"y","c":1,"d":2}`},
		{"a,,c\n1,2,3\n", "", "has no name", "--header-line 1 --columns a,column_2,c",
			`{"a":1,"column_2":2,"c":3}`},
		{"a, b;c\nx, y;z\n", "", "the delimiter", "--delimiter ';'", `{"a, b":"x, y","c":"z"}`},
		{"a;n\nx;246.601\n", "", "thousands", "--numbers comma", `{"a":"x","n":246601}`},
		{"a;n\nx;246.601\n", "", "thousands", "--numbers point", `{"a":"x","n":246.601}`},
		{"a,n\nx,1\nTotal,1\n", "", "total row", "--footer skip", `{"a":"x","n":1}`},
		{"a,n\nx,1\nTotal,1\n", "", "total row", "--footer keep", `{"a":"x","n":1}{"a":"Total","n":1}`},
		{"a,b\nx,y\nz\nv,w\n", "", "wrong number", "--format lines", "a,bx,yzv,w"},
		{`{"n":NaN}`, "--format jsonl", "NaN", "--format lines", `{"n":NaN}`},
		{"%PDF-1", "", "PDF", "--format file", "%PDF-1"},

		{"d,at\n2024-01-05,09:00\n", at, "has no date", "--time-field d,at", "1704445200000 "},
		{"at\n2024-01-05 09:00-10:00\n2024-01-05 10:00-11:00\n", at + "--time-format", "time slot",
			`"2006-1-2 15:04-15:04"`, "1704445200000 1704448800000 "},
		{"at\n2024-01-05 09:00-10:00\n2024-01-05 10:00-11:00\n", at + "--time-format", "time slot",
			`"2006-1-2 15:04Z07:00"`, "1704481200000 1704488400000 "},
		{repeated, at + "--time-zone Europe/Berlin", "occurs twice", "--repeated-hour ordered",
			"1698539400000 1698541200000 "},
	} {
		topic := fmt.Sprint("t", i)
		a.must("", "topic", "create", topic)
		path := filepath.Join(t.TempDir(), "input")
		require.NoError(t, os.WriteFile(path, []byte(c.text), 0o600))
		produce := func(flags string) (stderr string, code int) {
			_, stderr, code = runProgram(t, "sh", "", "-c", `"$0" "$@" --format csv `+flags,
				logbookBinary, "produce", topic, path, "-b", a.address)
			return stderr, code
		}

		stderr, code := produce(strings.TrimSuffix(c.flags, "--time-format"))
		assert.Equal(t, exitFailed, code, c.text)
		assert.Contains(t, stderr, c.cause)
		assert.Contains(t, stderr, c.advice)

		stderr, code = produce(c.flags + " " + c.advice)
		assert.Zero(t, code, stderr)
		format := "%s"
		if strings.HasPrefix(c.flags, at) {
			format = "%T "
		}
		assert.Equal(t, c.want, a.must("", "consume", topic, "--format", format), c.text)
	}
}
