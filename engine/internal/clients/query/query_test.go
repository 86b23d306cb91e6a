package query

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/quantity"
	"logbook/engine/record"
)

func TestRecordWithoutATimestamp(t *testing.T) {
	at := func(ms int64) quantity.Position {
		return quantity.Position{Kind: "time", At: time.UnixMilli(ms)}
	}
	none := record.Record{Timestamp: time.UnixMilli(-1)}
	early := record.Record{Timestamp: time.UnixMilli(-2)}

	for _, q := range []Query{{Until: at(5)}, {From: at(-5)}, {From: at(-5), Until: at(5)}} {
		assert.False(t, matches(t, q, none), "%+v", q)
		assert.True(t, matches(t, q, early), "%+v", q)
	}
	assert.True(t, matches(t, Query{From: quantity.Position{Kind: "earliest"}}, none))
	assert.True(t, matches(t, fieldQuery(t, "timestamp=null"), none))

	r := &Record{}
	r.Record = none
	columns := []Column{NewColumn("offset"), NewColumn("timestamp")}
	assert.Equal(t, "0,\n", string(AppendCSVRow(nil, columns, r)))
	assert.JSONEq(t, `{"offset":0,"timestamp":null}`, string(AppendJSONLine(nil, columns, r)))
}
