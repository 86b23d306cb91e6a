package query

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/record"
)

func TestCSVCellsAreNeverFormulas(t *testing.T) {
	columns := []Column{NewColumn("a")}
	for value, want := range map[string]string{
		`"=1+1"`: `'=1+1`, `"+41 44"`: `'+41 44`, `"-1+1"`: `'-1+1`, `"@SUM(A1)"`: `'@SUM(A1)`, `"＝1"`: `'＝1`, `"\t=1"`: "\"'\t=1\"", `" =1"`: `' =1`,
		`"\ufeff=1"`: "'\ufeff=1", `"x;=1"`: `"x;=1"`, `"x\n=1"`: "\"x\n=1\"", `"x\",=1"`: `"x"",=1"`,
		`-5`: `-5`, `-1.5e-3`: `-1.5e-3`, `"-5"`: `-5`, `"a=b"`: `a=b`, `null`: `""`, `[1, 2]`: `"[1,2]"`,
	} {
		assert.Equal(t, want+"\n", string(AppendCSVRow(nil, columns, recordOf(`{"a":`+value+`}`))), value)
	}
	assert.Equal(t, "'=cmd,b\n", string(AppendCSVHeader(nil, []Column{NewColumn("=cmd"), NewColumn("b")})))
}

func TestWholeRecord(t *testing.T) {
	r := recordOf("{\n\"a\": \"<\"}")
	r.Key, r.Timestamp, r.Headers = []byte{0xff}, time.UnixMilli(1500), []record.Header{{Key: "h\n", Value: []byte("\t")}, {Key: "none"}}
	assert.Equal(t, `{"partition":0,"offset":0,"timestamp":"1970-01-01T00:00:01.500Z","key":"0xff","value":{"a":"<"},`+
		`"headers":{"h\n":"\u0009","none":null}}`+"\n", string(AppendJSONLine(nil, RecordColumns(), r)))
	assert.Equal(t, `0,0,1970-01-01T00:00:01.500Z,0xff,"{""a"":""<""}"`+"\n", string(AppendCSVRow(nil, RecordColumns()[:5], r)))
}
