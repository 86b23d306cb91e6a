package fileimport

import (
	"bufio"
	"io"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/htmlindex"
)

func encode(t *testing.T, text, charset string) string {
	t.Helper()
	e, err := htmlindex.Get(charset)
	require.NoError(t, err)
	saved, err := e.NewEncoder().String(text)
	require.NoError(t, err)
	return saved
}

func TestOtherEncodingsNeedTheCharset(t *testing.T) {
	refusal := regexp.MustCompile(`^line [1-3]: the text .*LoadOptions.Charset = "`)
	for charset, words := range map[string][]string{
		"windows-1252": {"Köln", "5 €"},
		"windows-1250": {"Łukasz", "Białystok"},
		"windows-1251": {"Москва"},
		"shift_jis":    {"東京", "表"},
		"utf-16le":     {"name", "имя", "上海", "Zoë"},
		"utf-16be":     {"name", "имя", "上海", "Zoë"},
	} {
		for _, word := range words {
			object := `{"` + word + `":"x"}`
			for format, c := range map[string]struct{ text, want string }{
				CSV:       {word + ",b\nx,y\n", `{"` + word + `":"x","b":"y"}`},
				JSONLines: {object + "\n", object},
				Lines:     {word + "\n" + word + "\n", word + " " + word},
			} {
				if format == Lines && word == "上海" && charset == "utf-16be" {
					continue // these bytes are also lines of ASCII that end in a NUL
				}
				saved := encode(t, c.text, charset)
				_, _, err := readFile(t, saved, Options{Format: format})
				require.Error(t, err, "%s in %s", c.text, charset)
				assert.Regexp(t, refusal, err.Error())

				opt := Options{Format: format, Charset: charset}
				records, _, err := readFile(t, saved, opt)
				require.NoError(t, err)
				assert.Equal(t, c.want, values(records))

				records, err = readAll(saved, opt)
				require.NoError(t, err)
				assert.Equal(t, c.want, values(records), "from a pipe")
			}
		}
	}
}

func TestEncodings(t *testing.T) {
	for name, c := range map[string]struct {
		text      string
		opt       Options
		want, err string
	}{
		"a mark wins":    {"\ufeffa\né\n", Options{Charset: "latin1"}, `{"a":"é"}`, ""},
		"marked lines":   {encode(t, "\ufeffимя\n", "utf-16le"), Options{Format: Lines}, "имя", ""},
		"joined files":   {"\ufeff\"a\",b\nx,y\n\ufeff\"a\",b\n", Options{}, `{"a":"x","b":"y"}`, ""},
		"padded field":   {"a,b\nx\x00,y\x00\n", Options{}, `{"a":"x\u0000","b":"y\u0000"}`, ""},
		"log with hole":  {"a\n\x00\x00b\n", Options{Format: Lines}, "a \x00\x00b", ""},
		"any bytes":      {"\x00\xe9\n", Options{Format: Lines, Charset: "utf-8"}, "\x00\xe9", ""},
		"from Excel":     {"a\n\xe9\n", Options{}, "", `"windows-1252" for a file from Excel`},
		"not UTF-8":      {"a\n\xe9\n", Options{Charset: "utf-8"}, "", "line 2: the text is not UTF-8"},
		"wrong charset":  {"a\n\x81\n", Options{Charset: "cp1252"}, "", "line 2: the text has bytes"},
		"list":           {"a\n\x81\n", Options{Charset: "cp1252"}, "", "the list is at https://"},
		"cut":            {"a\nü\n\xc3\n", Options{}, "", "line 3: the text is UTF-8, but this line is damaged"},
		"cut in JSON":    {"\"ü\"\n\"\xc3\"", Options{Format: JSONLines}, "", "line 2: the text is UTF-8, but"},
		"cut and marked": {"\ufeffa\n\xc3\n", Options{Charset: "latin1"}, "", "this line is damaged"},
		"cut first":      {"a\n\xc3\nü\nö\n", Options{Charset: "latin1"}, "", `line 4: "ö" is valid UTF-8`},
		"never garbled":  {"ü\nö\n", Options{Format: Lines, Charset: "gbk"}, "", "is valid UTF-8"},
		"valid by chance": {
			"JOS\xc9\x92S\n\xe9\n", Options{Format: Lines, Charset: "cp1252"}, "JOSÉ’S é", "",
		},
		"in a document": {"{\n\"a\":\n\"\xe9\"}", Options{}, "", "line 3: the text is not UTF-8"},
	} {
		records, _, err := readFile(t, c.text, c.opt)
		assert.Equal(t, c.want, values(records), name)
		if c.err == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.err, name)
		}
	}
}

func TestDecodeTextDoesNotWaitForMoreThanALine(t *testing.T) {
	in, out := io.Pipe()
	defer out.Close()
	go io.WriteString(out, "a\n")

	line, err := DecodeText(bufio.NewReader(in), "").ReadString('\n')
	require.NoError(t, err)
	assert.Equal(t, "a\n", line)
}
