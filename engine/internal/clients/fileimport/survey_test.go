package fileimport

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

// readFile reads text as a file that can be surveyed.
func readFile(t *testing.T, text string, opt Options) (records []record.Record, notes string, err error) {
	t.Helper()
	opt.Note = func(s string) { notes += s + "\n" }
	if opt, err = Survey(t.Context(), func() io.Reader { return strings.NewReader(text) }, opt); err != nil {
		return nil, notes, err
	}
	records, err = readAll(text, opt)
	return records, notes, err
}

func values(records []record.Record) string {
	var all []string
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return strings.Join(all, " ")
}

func TestFiles(t *testing.T) {
	number, text := map[string]string{"A": "number"}, map[string]string{"a": "text"}
	for _, c := range []struct {
		name, text string
		opt        Options
		want, note string
	}{
		{"a.csv", "a,b\n02134,1.5\n10001,2\n", Options{}, `{"a":"02134","b":1.5} {"a":"10001","b":2}`, `column "a" is stored as text, because line 2`},
		{"a.csv", "a\nDTW\n0E0\n", Options{}, `{"a":"DTW"} {"a":"0E0"}`, "taken for the header"},
		{"a.csv", "a\n32E0134\n10001\n", Options{}, `{"a":"32E0134"} {"a":"10001"}`, `line 2 has "32E0134"`},
		{"a.csv", "a\n1e5\n1.5\n-.25\n2E+5\n", Options{}, `{"a":1e5} {"a":1.5} {"a":-0.25} {"a":2E+5}`, ""},
		{"a.csv", "a\n1.5\n1.0e999\n", Options{}, `{"a":"1.5"} {"a":"1.0e999"}`, "line 3"},
		{"a.csv", "a,b\n1, \n ,x\n", Options{}, `{"a":1,"b":" "} {"a":null,"b":"x"}`, ""},
		{"a.csv", "a\n1.5\nNA\n", Options{}, `{"a":"1.5"} {"a":"NA"}`, "LoadOptions.Types"},
		{"a.csv", "a\nNA\n007\n+5.\n-00.50\n0\n", Options{Types: number}, `{"a":null} {"a":7} {"a":5} {"a":-0.50} {"a":0}`, ""},
		{"a.csv", "a;b\n1,5;2\n;3\n", Options{Types: text}, `{"a":"1,5","b":2} {"a":null,"b":3}`, ""},
		{"a.csv", "a,b\n1,2\n,\n,3\n", Options{Numbers: "text", Types: number}, `{"a":1,"b":"2"} {"a":null,"b":"3"}`, ""},
		{"a.csv", "a,a,a_2,a\n1,2,3,4\n", Options{}, `{"a":1,"a_3":2,"a_2":3,"a_4":4}`, `stored as "a_3", "a_4"`},

		{"a.csv", "a,b\nPier \"A\" North,27\"\n", Options{}, `{"a":"Pier \"A\" North","b":"27\""}`, ""},
		{"a.csv", "a,b\n\"Big\" Apple,\"x\" \n", Options{}, `{"a":"\"Big\" Apple","b":"x"}`, "only partly in quotes"},
		{"a.csv", "a,b\n1,\"x\ny\"\n", Options{}, `{"a":1,"b":"x\ny"}`, ""},
		{"a.csv", "a,b\n1,\"x\n2,y\"\n", Options{}, `{"a":1,"b":"x\n2,y"}`, "lines 2 to 3 are one record"},
		{"a.csv", "a,b\n1,\"x\n2,y\"\n", Options{NoQuotes: true}, `{"a":1,"b":"\"x"} {"a":2,"b":"y\""}`, ""},
		{"a.tsv", "a\tb\n1\t\"x\n2\ty\"\n", Options{}, `{"a":1,"b":"\"x"} {"a":2,"b":"y\""}`, "quotes are stored as ordinary characters"},
		{"a.tsv", "a\tb\n1\t\"x\n2\ty\n", Options{}, `{"a":1,"b":"\"x"} {"a":2,"b":"y"}`, "quotes are stored as ordinary characters"},
		{"a.tsv", "a\tb\n1\t\"x\ny\"\n", Options{}, `{"a":1,"b":"x\ny"}`, "lines 2 to 3 are one record"},
		{"a.tsv", "a\tb\n1\t\"x\t\"\"y\"\"\"\n", Options{}, `{"a":1,"b":"x\t\"y\""}`, ""},

		{"a.csv", `a,b` + "\n" + `1,"the \"blue\" one, not \\"` + "\n" + `\N,"x\` + "\ny\"\n", Options{},
			`{"a":1,"b":"the \"blue\" one, not \\"} {"a":null,"b":"x\ny"}`, "backslash in quotes is read as an escape"},
		{"a.csv", `a,b` + "\n" + `1,"say \"hi\""`, Options{}, `{"a":1,"b":"say \"hi\""}`, "read as an escape"},
		{"a.csv", `a,b` + "\n" + `1,"5\""` + "\n" + `2,"7\""`, Options{}, `{"a":1,"b":"5\""} {"a":2,"b":"7\""}`, "read as an escape"},
		{"a.csv", `a,b` + "\n" + `"C:\dir\","{""a"":""\""""}"`, Options{}, `{"a":"C:\\dir\\","b":"{\"a\":\"\\\"\"}"}`, ""},

		{"a.csv", "# exported nightly, do not edit\na,b\nx,y\n", Options{}, `{"a":"x","b":"y"}`, "line 2 is the header"},
		{"a.csv", "// exported nightly, do not edit\na,b\nx,y\n", Options{}, `{"a":"x","b":"y"}`, "line 2 is the header"},
		{"a.csv", "--\n-- select a, b\n--\na,b\nx,y\n", Options{}, `{"a":"x","b":"y"}`, "line 4 is the header"},
		{"a.csv", "/* source,crm */\na,b\nx,1\n", Options{}, `{"a":"x","b":1}`, "line 2 is the header"},
		{"a.csv", "--,b\n--,y\nz,1\n", Options{Numbers: "text"}, `{"--":"--","b":"y"} {"--":"z","b":"1"}`, "taken for the header"},
		{"a.csv", "#,b\n//host,y\nz,w\n", Options{}, `{"#":"//host","b":"y"} {"#":"z","b":"w"}`, "taken for the header"},
		{"a.csv", "% of all sales,b\nx,y\n", Options{}, `{"% of all sales":"x","b":"y"}`, "taken for the header"},
		{"a.csv", "#source,crm\n# one, two, three\na,b\nx,1\n", Options{}, `{"a":"x","b":1}`, "line 3 is the header"},
		{"a.csv", "# exported,2024-01-31\r\na,b\r\nx,y\r\n", Options{}, `{"a":"x","b":"y"}`, "line 2 is the header"},
		{"a.csv", "# names, sorted\na\nx\n", Options{}, `{"a":"x"}`, "line 2 is the header"},
		{"a.csv", "# by hand, twice\n# a,b\n1,2\n", Options{}, `{"# a":1,"b":2}`, "line 2 is the header"},
		{"a.csv", "# a, b\n1,2\n", Options{}, `{"# a":1,"b":2}`, ""},
		{"a.csv", "#,b\nx,y\n#z,w\n", Options{}, `{"#":"x","b":"y"} {"#":"#z","b":"w"}`, "taken for the header"},
		{"a.csv", "#a,b\nx,y\nz,w\n", Options{}, `{"#a":"x","b":"y"} {"#a":"z","b":"w"}`, "if it is a comment"},
		{"a.csv", "c0\nv0\nv1\na;b\nc;d\n", Options{}, `{"c0":"v0"} {"c0":"v1"} {"c0":"a;b"} {"c0":"c;d"}`, "read as one column"},
		{"a.csv", "Sales report\nAll regions\na;b\nc;d\n", Options{}, `{"a":"c","b":"d"}`, "line 3 is the header"},

		{"A.TSV.gz", compress("a\tb,c,d\nx\ty,z,w\n"), Options{}, `{"a":"x","b,c,d":"y,z,w"}`, "taken for the header"},

		{"app.log", "12:00:00,123 INFO \"a\r\n\r\nnext\r\n", Options{}, `12:00:00,123 INFO "a  next`, ""},
		{"app.log.1.gz", compress("[main] started\rstopped"), Options{}, `[main] started stopped`, ""},
		{"app.log", "{\"a\": 1}\n{\"a\": 2}\n", Options{}, `{"a":1} {"a":2}`, ""},
		{"app.log", "{\"a\": 1}\npanic: oops\n", Options{}, `{"a": 1} panic: oops`, "not all JSON: line 2"},
		{"app.log", "a,b\n1,2\n", Options{Key: "a"}, `{"a":1,"b":2}`, ""},
		{"messages", "Jan 10 host: up\nJan 11 host: down\n", Options{}, `Jan 10 host: up Jan 11 host: down`, "each line is stored as text"},
		{"a.txt", "5 Jan 2024 9:00 up\n6 Jan 2024 9:00 down\n", Options{},
			`5 Jan 2024 9:00 up 6 Jan 2024 9:00 down`, "each line is stored as text"},
		{"names.txt", "name\nAda\n", Options{}, `{"name":"Ada"}`, `with the one column "name"`},
		{"a.csv", "a,b\n", Options{Format: Lines}, `a,b`, ""},
	} {
		c.opt.File = c.name
		records, notes, err := readFile(t, c.text, c.opt)
		require.NoError(t, err, "%q", c.text)
		assert.Equal(t, c.want, values(records))
		assert.Contains(t, notes, c.note, "%q", c.text)
		assert.Equal(t, c.note == "", notes == "", "%q: %s", c.text, notes)
	}
}

func TestFileErrors(t *testing.T) {
	limits := NewLimits(nil, time.Now)
	for _, c := range []struct {
		text string
		opt  Options
		want string
	}{
		{"a,b\n\"C:\\\",1\n\"x \\\"y\\\", z\",2\n", Options{}, "a quote after a backslash"},
		{"a\n", Options{Charset: "ebcdic"}, "convert the file with iconv"},
		{"a,b\n\"x, \"y\" z\",1\n", Options{}, "line 2: a field starts with a quote"},
		{"a,b\n1,2\nabc,3\n", Options{Types: map[string]string{"a": "number"}}, `line 3: column "a": "abc" is not a number`},
		{"a,b\n1,2\n", Options{Types: map[string]string{"c": "text"}}, `names the column "c"; the columns are "a", "b"`},
		{"a,b\n1,2\n", Options{Types: map[string]string{"a": "date"}}, `use "text" or "number"`},
		{"1,2\n", Options{Columns: []string{"a", "a"}}, `two columns named "a"`},
		{"2024-01-01 12:00:00,123 INFO started\n", Options{File: "out.txt"}, "if the file is plain text, use LoadOptions.Format = \"lines\""},
		{`{"features":[{"a":"` + strings.Repeat("x", 1<<20) + `"}]}`, Options{Limits: &limits}, `for a record per element of "features"`},
	} {
		_, _, err := readFile(t, c.text, c.opt)
		assert.ErrorContains(t, err, c.want)
	}
}

// The evidence may be in the last row of a file. A pipe is decided by its first lines, and says so when that was wrong.
func TestEvidenceAfterTheSample(t *testing.T) {
	rows := "zip,late,at\n" + strings.Repeat("10001,,1/5/2024\n", 2*sampleLines)
	records, _, err := readFile(t, rows+"Köln,7,13/5/2024\n", Options{Time: "at"})
	require.NoError(t, err)
	assert.Equal(t, `{"zip":"10001","late":null,"at":"1/5/2024"}`, string(records[0].Value))
	assert.Equal(t, "2024-05-01", records[0].Timestamp.Format(time.DateOnly))
	assert.Equal(t, `{"zip":"Köln","late":7,"at":"13/5/2024"}`, string(records[len(records)-1].Value))

	var notes string
	records, err = readAll(rows+"02134,7,x\n", Options{Note: func(s string) { notes += s }})
	require.NoError(t, err)
	assert.Equal(t, `{"zip":10001,"late":null,"at":"1/5/2024"} {"zip":"02134","late":7,"at":"x"}`, values(records[len(records)-2:]))
	assert.Contains(t, notes, `line 202: "02134" is stored as text, but earlier rows made column "zip" numeric`)
}

// Whatever package encoding/csv writes is read back cell for cell.
func TestRandomCellsRoundTrip(t *testing.T) {
	pieces := []string{"a", "é", `"`, ",", ";", "\t", "\n", " ", "1", `\`}
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var text strings.Builder
		w := csv.NewWriter(&text)
		w.Comma = []rune(",;|")[seed%3]
		require.NoError(t, w.Write([]string{"id", "a", "b"}))
		var want []map[string]string
		for i := range 5 {
			row := map[string]string{"id": fmt.Sprint(i), "a": "", "b": ""}
			for range rng.IntN(10) {
				row[[]string{"a", "b"}[rng.IntN(2)]] += pieces[rng.IntN(len(pieces))]
			}
			want = append(want, row)
			require.NoError(t, w.Write([]string{row["id"], row["a"], row["b"]}))
		}
		w.Flush()
		records, _, err := readFile(t, text.String(), Options{Numbers: "text"})
		require.NoError(t, err, "%q", text.String())
		got := make([]map[string]string, len(records))
		for i, r := range records {
			require.NoError(t, json.Unmarshal(r.Value, &got[i]))
		}
		require.Equal(t, want, got, "%q", text.String())
	}
}

func TestSurveyCanBeInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Survey(ctx, func() io.Reader { return strings.NewReader("a,b\n1,2\n") }, Options{Format: CSV})
	assert.ErrorIs(t, err, context.Canceled)
}

// The tests of logbook produce follow each piece of advice, with the build tag exhaustive.
func TestAdviceNamesTheOptions(t *testing.T) {
	_, _, err := readFile(t, `{"ts": {"$date": "2022-05-01T10:00:00Z"}}`, Options{Time: "ts"})
	assert.ErrorContains(t, err, `LoadOptions.Time = "ts.$date"`)

	now := func() time.Time { return time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC) }
	limits := NewLimits(map[string]string{"message.timestamp.after.max.ms": "3600000"}, now)
	_, _, err = readFile(t, "ts\n2023063022\n", Options{Time: "ts", Limits: &limits})
	assert.ErrorContains(t, err, `set LoadOptions.TimeFormat to the Go layout "2006010215"`)
}

func TestAdviceAboutUnitsSkipsNoRecord(t *testing.T) {
	opt := Options{File: "a.csv", Numbers: "comma", Names: map[string]string{"Columns": "--columns"}}
	_, _, err := readFile(t, "site;level\n-;m\nA;1,5\nB;2\n", opt)
	assert.ErrorContains(t, err, "if it holds units, load a.csv alone")
}

func TestAdviceForFourDigitsOffersAUnit(t *testing.T) {
	_, _, err := readFile(t, "ts\n1800\n3600\n", Options{Time: "ts"})
	assert.ErrorContains(t, err, "since 1970")
}

// As Unix seconds, the date would be in 1970.
func TestAdviceForACompactDateOffersNoUnit(t *testing.T) {
	_, _, err := readFile(t, "ts\n20230630\n", Options{Time: "ts", TimeFormat: "YYYYMMDD"})
	require.ErrorContains(t, err, `to the Go layout "20060102"`)
	assert.NotContains(t, err.Error(), "since 1970")
}
