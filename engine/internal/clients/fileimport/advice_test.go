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
	noNames := strings.NewReplacer(`"a"`, `"column_1"`, `"b"`, `"column_2"`, `"c"`, `"column_3"`).Replace(want)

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
		"merged heading":   {"a,b,\nname,low,high\n" + rows, unnamed},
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
