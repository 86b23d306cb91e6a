//go:build exhaustive

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// adviceCase is an input that the loader refuses or remarks on, and what following its advice gives.
type adviceCase struct {
	input, flags, setting string
	pipe                  bool

	advice     string   // part of standard error
	newFlags   string   // replaces flags; a shell splits both
	newSetting string   // replaces the topic's setting
	edits      []string // pairs of old and new text in the input
	want       string   // the last record
}

func (c adviceCase) produce(t *testing.T, a *testBroker, topic, common string) (string, int) {
	create := []string{"topic", "create", topic}
	if c.setting != "" {
		create = append(create, "--set", c.setting)
	}
	a.must("", create...)

	args := []string{"-c", `"$0" "$@" ` + common + " " + c.flags,
		logbookBinary, "produce", topic, "-b", a.address}
	if !c.pipe {
		path := filepath.Join(t.TempDir(), "input")
		require.NoError(t, os.WriteFile(path, []byte(c.input), 0o600))
		args = append(args, path)
	}
	_, stderr, code := runProgram(t, "sh", c.input, args...)
	return stderr, code
}

func followAdvice(t *testing.T, common, format string, cases []adviceCase) {
	t.Parallel()
	a := startBroker(t)
	for i, c := range cases {
		stderr, _ := c.produce(t, a, fmt.Sprint("before-", i), common)
		assert.Contains(t, stderr, c.advice)

		c.input = strings.NewReplacer(c.edits...).Replace(c.input)
		c.flags = c.newFlags
		c.setting = c.newSetting
		topic := fmt.Sprint("after-", i)
		stderr, code := c.produce(t, a, topic, common)
		assert.Zero(t, code, stderr)
		assert.Equal(t, c.want, a.must("", "consume", topic, "--last", "1", "--format", format), c.input)
	}
}

func TestAdviceAboutTimesWorks(t *testing.T) {
	const (
		day      = "1688083200000" // 2023-06-30
		hour     = "1688162400000" // at 22:00 UTC
		hours    = "--time-format 2006010215"
		jsonl    = "--format jsonl "
		date     = `--time-field 'ts.$date'`
		long     = `--time-field 'ts.$date.$numberLong'`
		seconds  = `--time-field ts.seconds`
		noUnits  = "--header-line 2 --columns ts,temp"
		berlin   = "--time-zone Europe/Berlin"
		forever  = "=9223372036854775807"
		maxAhead = "message.timestamp.after.max.ms"
		maxAge   = "message.timestamp.before.max.ms"
	)
	now := time.Now().UTC().Truncate(time.Second)
	inTokyo := now.Add(9 * time.Hour).Format(time.DateTime)

	followAdvice(t, "--format csv --time-field ts", "%T", []adviceCase{
		// The topic refuses a misread time.
		{input: "ts\n2023063022\n", advice: `set --time-format to the Go layout "2006010215"`,
			newFlags: hours, want: hour},
		{input: "ts\n20230630\n", flags: "--time-format s", setting: "retention.ms=7d",
			advice: `the Go layout "20060102"`, newFlags: "--time-format 20060102", want: day},
		{input: "ts\n1688162400\n", flags: "--time-format ms", setting: "retention.ms=7d",
			advice: "set --time-format to s;", newFlags: "--time-format s", want: hour},
		{input: "ts\n" + inTokyo + "\n", advice: "--time-zone",
			newFlags: "--time-zone Asia/Tokyo", want: fmt.Sprint(now.UnixMilli())},
		{input: "ts\n6/30/68\n", advice: "write the year with four digits",
			edits: []string{"68", "1968"}, want: "-47520000000"},

		// The topic refuses a right one.
		{input: "ts\n1701011512\n", setting: "retention.ms=7d",
			advice:     "deleted; if that time is right, set retention.ms=-1",
			newSetting: "retention.ms=-1", want: "1701011512000"},
		{input: "ts\n2023-06-30\n", setting: maxAge + "=1000", advice: "raise the topic's " + maxAge,
			newSetting: maxAge + forever, want: day},
		{input: "ts\n" + inTokyo + "Z\n", advice: "topic; if that time is right, raise",
			newSetting: maxAhead + forever, want: fmt.Sprint(now.Add(9 * time.Hour).UnixMilli())},
		{input: "ts\n2200-01-01\n", advice: "raise the topic's " + maxAhead,
			newSetting: maxAhead + forever, want: "7258118400000"},

		// The time is elsewhere.
		{input: `{"ts": {"$date": "2023-06-30T22:00:00Z"}}`, flags: jsonl,
			advice: date, newFlags: jsonl + date, want: hour},
		{input: `{"ts": {"$date": {"$numberLong": "1688162400000"}}}`, flags: jsonl,
			advice: long, newFlags: jsonl + long, want: hour},
		{input: `{"ts": {"Nanos": 900000000, "seconds": 1688162400}}`, flags: jsonl,
			advice: seconds, newFlags: jsonl + seconds, want: hour},
		{input: "ts,temp\nUTC,°C\n2023-06-30,21\n", advice: noUnits, newFlags: noUnits, want: day},
		{input: "ts,temp\n,°C\n2023-06-30,21\n", advice: noUnits, newFlags: noUnits, want: day},

		// The format is unknown, or wrong.
		{input: "ts\n202306302200\n", advice: `the Go layout "200601021504"`,
			newFlags: "--time-format 200601021504", want: hour},
		{input: "ts\n1/2/1970\n", advice: `"1/2/2006" (month first)`,
			newFlags: "--time-format 1/2/2006", want: "86400000"},
		{input: "ts\n06/01/2023\n06/30/2023\n", flags: "--time-format 02/01/2006",
			advice: `"1/2/2006" (month first)`, newFlags: "--time-format 1/2/2006", want: day},
		{input: "ts\n1688162400\n", flags: "--time-format 2006-01-02",
			advice: "or to s if it is a Unix time", newFlags: "--time-format s", want: hour},
		{input: "ts\n2306302200\n", flags: "--time-format %y%m%d%H%M",
			advice: "to a Go layout", newFlags: "--time-format 0601021504", want: hour},
		{input: "ts\n2306302200\n", advice: "set --time-format to a Go layout",
			newFlags: "--time-format 0601021504", want: hour},
		{input: "ts\n2023-06-30\n2023-06-30 22:00\n", flags: "--time-format 2006-01-02",
			advice: "omit --time-format if it means 30 June 2023", want: hour},
		{input: "ts\n1688162400\n86400\n", advice: "set --time-format to s if",
			newFlags: "--time-format s", want: "86400000"},

		// No format can help.
		{input: `{"ts": {"date": "2023-06-30", "time": "22:00"}}`, flags: jsonl,
			advice:   "name the date and the clock",
			newFlags: jsonl + "--time-field ts.date,ts.time", want: hour},
		{input: "ts\n01/01/1970\n01/02/1970 00:00\n", advice: "write the dates like 2024-01-31",
			edits: []string{"01/01/1970", "1970-01-01", "01/02/1970", "1970-01-02"}, want: "86400000"},
		{input: "ts\n2023-06-29\n20230630\n", advice: `like the first timestamp, "2023-06-29"`,
			edits: []string{"20230630", "2023-06-30"}, want: day},
		{input: "ts\n2023062923\n2023062924\n", flags: hours, advice: "write a valid time",
			edits: []string{"2924", "3000"}, newFlags: hours, want: day},
		{input: "ts\n2023062924\n", flags: hours, advice: "fix it",
			edits: []string{"2924", "3000"}, newFlags: hours, want: day},
		{input: "ts\n45107\n", advice: "export the column as dates",
			edits: []string{"45107", "6/30/2023"}, want: day},
		{input: "ts\nJun 30 22:00\n", flags: "--time-format 'Jan 2 15:04'", advice: "has no year",
			edits: []string{"Jun", "2023 Jun"}, newFlags: "--time-format '2006 Jan 2 15:04'", want: hour},

		// Zones.
		{input: "ts\n2023-06-30 18:00 EDT\n", advice: "America/New_York",
			newFlags: "--time-zone America/New_York", want: hour},
		{input: "ts\n2023-06-30 19:00 BRT\n", advice: "write offsets",
			edits: []string{"BRT", "-03:00"}, want: hour},
		{input: "ts\n2023-03-26 02:30\n", flags: berlin, advice: "Etc/GMT-1",
			newFlags: "--time-zone Etc/GMT-1", want: "1679794200000"},
		{input: "ts\n2023102902\n", flags: berlin + " " + hours,
			advice: "--repeated-hour second", newFlags: berlin + " " + hours + " --repeated-hour second",
			want: "1698541200000"},
	})
}

func TestAdviceAboutColumnTypesWorks(t *testing.T) {
	const (
		number  = "--types b=number"
		comma   = "--numbers comma"
		second  = "--header-line 2 --columns a,b"
		third   = "--header-line 3 --columns a,b"
		quoted  = `--header-line 2 --columns '"x, y",it'\''s $HOME'`
		numbers = `{"a":2,"b":1.5}`
	)

	followAdvice(t, "--format csv", "%s", []adviceCase{
		{input: "a,b\nm,°C\n2,1.5\n", advice: second, newFlags: second, want: numbers},
		{input: "a,b\nm,°C\n2,1.5\n", pipe: true, advice: second, newFlags: second, want: numbers},
		{input: "a,b\nm,°C\n2,1.5\n", flags: number, advice: second, newFlags: second, want: numbers},
		{input: "a;b\r\nm;\r\n2;1.5\r\n", advice: second, newFlags: second, want: numbers},
		{input: "a\tb\nm\t1\n2\t1.5\n", advice: second, newFlags: second, want: numbers},
		{input: "a,b\nm,°C\nSmp,Avg\n2,1.5\n", advice: third, newFlags: third, want: numbers},
		{input: "Station 7\na,b\nm,°C\n2,1.5\n", advice: third, newFlags: third, want: numbers},
		{input: "\"x, y\",it's $HOME\nm,s\n1,2\n", advice: quoted, newFlags: quoted,
			want: `{"x, y":1,"it's $HOME":2}`},

		{input: "Sales,North\na,b\n2,1.5\n", advice: "a title, use --header-line 2;",
			newFlags: "--header-line 2", want: numbers},
		{input: "a,b\nm,s\n2,1.5\n", advice: "use --types a=text,b=text",
			newFlags: "--types a=text,b=text", want: `{"a":"2","b":"1.5"}`},
		{input: "a,b\n1,1\nSubtotal,1\n2,1.5\n", advice: "use --footer skip",
			newFlags: "--footer skip", want: numbers},

		{input: "a,b\n1,NA\n2,1.5\n", advice: "for numbers, set its type to number in --types",
			newFlags: number, want: numbers},
		{input: "a,b\n1,<0.1\n2,1.5\n", advice: `empty the fields like "<0.1" in line 2`,
			edits: []string{"<0.1", ""}, want: numbers},
		{input: "a,b\n0,NA\n1,(5)\n2,1.5\n", advice: `"(5)" in line 3, and then set its type`,
			edits: []string{"(5)", "-5"}, newFlags: number, want: numbers},
		{input: "a,b\n2,calm\n", flags: number, advice: "remove the column from --types",
			want: `{"a":2,"b":"calm"}`},
		{input: "a,b\n" + strings.Repeat("1,1\n", 100) + "2,calm\n2,1\n", pipe: true,
			advice: "set its type to text", newFlags: "--types b=text", want: `{"a":2,"b":"1"}`},

		{input: "a,b\n1,1\n2,\"1,5\"\n", advice: "for numbers, set --numbers to comma",
			newFlags: comma, want: numbers},
		{input: "a;b\n2;1,5\n", advice: "--numbers point to keep it as text",
			newFlags: "--numbers point", want: `{"a":2,"b":"1,5"}`},
		{input: "a;b\n2;1,5\n", flags: number, advice: "if so, use --numbers comma",
			newFlags: number + " " + comma, want: numbers},
		{input: "a;b\n2;19.513\n", advice: comma,
			newFlags: comma, want: `{"a":2,"b":19513}`},
	})
}
