package fileimport

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestSlowPipe(t *testing.T) {
	const one, two = `{"a":"x","n":1}`, `{"a":"y","n":2}`
	for name, c := range map[string]struct {
		first, later string // what is written before and after a pause
		early, late  string // the records that are read then
		problem      string // a part of the error or a note
	}{
		"rows":         {"a,n\nx,1\n", "y,2\n", one, two, ""},
		"cut row":      {"a,n\nx,1\ny,", "2\n", one, two, ""},
		"only header":  {"a,n\n", "x,1\n", "", one, ""},
		"title":        {"Our sales\na;n\n", "x;1\n", "", one, "line 2 is the header"},
		"comments":     {"# one\n# two\n", "a,n\nx,1\n", "", one, "line 3 is the header"},
		"empty column": {"a,n\nx,\n", "y,2\n", `{"a":"x","n":null}`, two, "taken for the header"},
		"text":         {"a,n\nx,1\n", "y,02134\n", one, "", `Types = map[string]string{"n":"text"}`},
		"code":         {"a,n\nx,1\n", "y,32E01\n", one, "", `line 3: column "n"`},
		"missing":      {"n\nNA\n", "1\n", `{"n":"NA"}`, `{"n":"1"}`, `column "n" is stored as text`},
		"thousands":    {"a;n\nx;1\n", "y;1.200\n", one, "", "may separate thousands"},
		"units":        {"a,n\nm,s\n", "1,2\n", `{"a":"m","n":"s"}`, "", `line 2: "m,s" has words`},
		"late table":   {"a\nb\n", "c;d\n", `{"a":"b"}`, "", "line 3 has a delimiter"},
	} {
		synctest.Test(t, func(t *testing.T) {
			in, out := io.Pipe()
			start := time.Now()
			go func() {
				io.WriteString(out, c.first)
				time.Sleep(time.Minute)
				io.WriteString(out, c.later)
				out.Close()
			}()

			var early, late, problem string
			opt := Options{Format: CSV, SampleTime: time.Second, Note: func(s string) { problem += s }}
			r, err := NewReader(in, opt)
			for err == nil {
				var row Row
				row, err = r.Next()
				if time.Since(start) <= opt.SampleTime {
					early += string(row.Record.Value)
				} else {
					late += string(row.Record.Value)
				}
			}
			if err != io.EOF {
				problem += err.Error()
			}
			io.Copy(io.Discard, in)

			assert.Equal(t, c.early, early, name)
			assert.Equal(t, c.late, late, name)
			assert.Contains(t, problem, c.problem, name)
			assert.Equal(t, c.problem == "", problem == "", "%s: %s", name, problem)
		})
	}
}
