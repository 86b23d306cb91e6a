package fileimport

import (
	"encoding/csv"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	flagNames = map[string]string{
		"Format": "--format", "Charset": "--charset", "Delimiter": "--delimiter", "Footer": "--footer",
		"HeaderLine": "--header-line", "Columns": "--columns", "Numbers": "--numbers", "Types": "--types",
	}
	spelledFlag  = regexp.MustCompile(`--([a-z-]+) ('[^']*'|[^ ;]*[^ ;,])`)
	spelledFlags = regexp.MustCompile(`(use|in|with|encoding:)( ` + spelledFlag.String() + `)+`)
)

// followFirstAdvice sets the first flags that an error spells out.
func followFirstAdvice(t *testing.T, err error, opt *Options) {
	t.Helper()
	advice := spelledFlags.FindString(err.Error())
	require.NotEmpty(t, advice, err)

	for _, m := range spelledFlag.FindAllStringSubmatch(advice, -1) {
		value := strings.ReplaceAll(strings.Trim(m[2], "'"), `\t`, "\t")
		switch m[1] {
		case "header-line":
			opt.HeaderLine, err = strconv.Atoi(value)
			require.NoError(t, err)
		case "columns":
			opt.Columns, err = csv.NewReader(strings.NewReader(value)).Read()
			require.NoError(t, err)
		default:
			*map[string]*string{
				"format": &opt.Format, "charset": &opt.Charset, "delimiter": &opt.Delimiter,
				"footer": &opt.Footer, "numbers": &opt.Numbers,
			}[m[1]] = value
		}
	}
}

// The advice about timestamps is tested with the command, because some of it is about the topic.
func TestFirstAdviceLoadsTheFile(t *testing.T) {
	const (
		rows    = "x,1.5,3\ny,2.5,4\n"
		want    = `{"a":"x","b":1.5,"c":3} {"a":"y","b":2.5,"c":4}`
		unnamed = `{"a":"x","b":1.5,"column_3":3} {"a":"y","b":2.5,"column_3":4}`
	)
	rename := func(a, b, c string) string {
		return strings.NewReplacer(`"a"`, strconv.Quote(a), `"b"`, strconv.Quote(b), `"c"`, strconv.Quote(c)).Replace(want)
	}
	named, noNames := rename("item", "price", "qty"), rename("column_1", "column_2", "column_3")

	for name, c := range map[string]struct{ text, want string }{
		"units":                {"a,b,c\nname,kg,m\n" + rows, want},
		"units of some":        {"a,b,c\n,kg,\n" + rows, want},
		"two rows of units":    {"a,b,c\n,kg,m\n,Avg,Max\n" + rows, want},
		"units and tags":       {"a,b,c\nunit,kg,m\n[0],tag_b,tag_c\n" + rows, want},
		"units and two others": {"a,b,c\nunit,kg,m\n[0],tag_b,tag_c\n#2,low,high\n" + rows + rows, want + " " + want},
		"units below a title":  {"Station 7\n\na,b,c\nname,kg,m\n" + rows, want},
		"units and a gap": {
			"a,b,c\nname,kg,m\nw,n/a,2\n" + rows, `{"a":"w","b":"n/a","c":2} {"a":"x","b":"1.5","c":3} {"a":"y","b":"2.5","c":4}`,
		},
		"units and a pending record": {
			"a,b,c\n,kg,m\n1,pending,pending\n2,5,5\n3,5,5\n",
			`{"a":1,"b":"pending","c":"pending"} {"a":2,"b":"5","c":"5"} {"a":3,"b":"5","c":"5"}`,
		},
		"merged heading": {"a,b,\nname,kg,m\n" + rows, unnamed},
		"spanning names": {
			"a,b,,d,\nname,low,high,low,high\nx,5,6,7,8\n", `{"a":"x","b":5,"column_3":6,"d":7,"column_5":8}`,
		},
		"units of phrases": {"a,b c,d e\nname,kWh,m/s\n" + rows, rename("a", "b c", "d e")},
		"types":            {"a,b,c\nstring,float,integer\n" + rows, want},
		"wide title":       {"Sales report,North,May\nitem,price,qty\n" + rows, named},
		"title with a gap": {"Report,,May\nitem,price,qty\n" + rows, named},
		"title with a key": {"Region:,North,May\nid,price,qty\n" + rows, rename("id", "price", "qty")},
		"title and a year": {"Report,May,2024\na,b,c\n" + rows, want},
		"title and a date": {"Printed,2024-05-31,page 1\n\na,b,c\n" + rows, want},
		"years":            {"a,2023,2024\n" + rows, rename("a", "2023", "2024")},
		"one year":         {"a,b,1990\n" + rows, rename("a", "b", "1990")},
		"dates":            {"a,1/22/20,1/23/20\n" + rows, rename("a", "1/22/20", "1/23/20")},
		"years, thousands": {"a,2024\nx,1234\ny,5678\n", `{"a":"x","2024":1234} {"a":"y","2024":5678}`},
		"cross table":      {",1,2\n" + rows, rename("_index", "1", "2")},
		"years as records": {"x,1984\ny,1990\n", `{"column_1":"x","column_2":1984} {"column_1":"y","column_2":1990}`},
		"a year by chance": {
			"x,2000,3\ny,15,4\n", `{"column_1":"x","column_2":2000,"column_3":3} {"column_1":"y","column_2":15,"column_3":4}`,
		},
		"empty last cells": {"a,b,c,,\nname,kg,m,,\nx,1.5,3,,\ny,2.5,4,,\n", want},
		"narrow title":     {"Report,May\na,b,c\n" + rows, want},
		"missing name":     {"a,b\n" + rows, unnamed},
		"empty name":       {"a,b,\n" + rows, unnamed},
		"no header":        {rows, noNames},
		"only a title":     {"Export of May\n\n" + rows, noNames},
		"one-word title":   {"Staff\na,b\nx,y\n", `{"a":"x","b":"y"}`},
		"preamble":         {"Report,Sales,May\n\na,b,c\n" + rows, want},
		"short preamble":   {"Title\n\na\n1\n", `{"a":1}`},
		"one column":       {"a\nx\ny,z\n", `{"a":"x"} {"a":"y,z"}`},
		"two delimiters":   {"a;b;c,d\nw;x;y,z\n", `{"a":"w","b":"x","c,d":"y,z"}`},
		"total":            {"a,b,c\n" + rows + "Total,4,7\n", want},
		"closing note":     {"a,b,c\n" + rows + "(2 rows)\n", want},
		"decimal comma":    {"a;b;c\nx;1,5;3\ny;2,5;4\n", want},
		"thousands":        {"a;b\nx;19.513\n", `{"a":"x","b":19513}`},
		"code page":        {"a,b\nZ\xfcrich,1\n", `{"a":"Zürich","b":1}`},
		"UTF-16":           {"a\x00\n\x001\x00\n\x00", `{"a":1}`},
		"ragged":           {"a,b\n1,2\n3\n4,5\n", "a,b 1,2 3 4,5"},
		"open quote":       {"a,b\n1,\"2\n3,4\n", "a,b 1,\"2 3,4"},
		"two arrays":       {"[1]\n[2]\n", "[1] [2]"},
		"not JSON":         {"{a}\n", "{a}"},
		"binary":           {"PK\x03\x04", "PK\x03\x04"},
	} {
		t.Run(name, func(t *testing.T) {
			opt := Options{Names: flagNames}
			_, _, err := readFile(t, c.text, opt)
			require.Error(t, err)

			followFirstAdvice(t, err, &opt)
			got, _, again := readFile(t, c.text, opt)
			require.NoError(t, again, err)
			assert.Equal(t, c.want, values(got), err)
		})
	}
}

// Nothing in these files tells the readings apart, so the error has to show what each one means.
func TestDoubtfulFirstRowGetsBothReadings(t *testing.T) {
	for text, want := range map[string]string{
		"Sales,North\nitem,qty\nx,5\ny,6\n": `line 2: "item,qty" has words where the rows below have numbers; ` +
			"if it holds units, load this input alone, with --header-line 2 --columns Sales,North; " +
			"if it is the header below a title, use --header-line 2; ",
		"size,1,2\nx,5,6\n": "if the file has no header, name its columns, as in " +
			"--columns column_1,column_2,column_3; if this is the header, use --header-line 1",
	} {
		_, _, err := readFile(t, text, Options{Format: CSV, Names: flagNames})
		assert.ErrorContains(t, err, want)
	}
}
