package query

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCount(t *testing.T) {
	log := newFakeLog(2)
	for i, value := range []string{`{"a":1}`, `{"a":"1"}`, `{"a":null}`, `{"a":"null"}`, `{}`, `{"a":1,`, `{"a":[1,1,"x"]}`, `[{"a":1}]`} {
		log.add(i%2, int64(i), value)
	}
	counts, total, err := log.scan(t, Query{}).Count(t.Context(), NewColumn("a"))
	require.NoError(t, err)
	assert.Equal(t, int64(8), total)
	assert.Equal(t, []Count{{String, "1", 4}, {Missing, "", 2}, {Null, "null", 1}, {String, "null", 1}, {String, "x", 1}}, counts)

	_, _, err = log.scan(t, Query{}).count(t.Context(), NewColumn("timestamp"), 8, 1<<20)
	require.NoError(t, err)
	_, _, err = log.scan(t, Query{}).count(t.Context(), NewColumn("timestamp"), 7, 1<<20)
	assert.ErrorContains(t, err, "the limit is 7 values")
	_, _, err = log.scan(t, Query{}).count(t.Context(), NewColumn("timestamp"), 8, 100)
	assert.ErrorContains(t, err, "too many distinct values")
}

func TestCountJoinsNotations(t *testing.T) {
	log := newFakeLog(1)
	for i, value := range []string{
		`12.50`, `1.25E1`, `[125e-1,12.5]`, `-12.5`, `0`, `-0.0`, `9007199254740992`, `9007199254740993`,
		`"1.1"`, `"1.10"`, `"2024-02-29T12:00:02Z"`, `"2024-02-29T12:00:02.000Z"`,
	} {
		log.add(0, int64(i), `{"a":`+value+`}`)
	}

	counts, _, err := log.scan(t, Query{}).Count(t.Context(), NewColumn("a"))
	require.NoError(t, err)
	assert.Equal(t, []Count{
		{String, "12.50", 3}, {String, "0", 2}, {String, "2024-02-29T12:00:02Z", 2}, {String, "-12.5", 1},
		{String, "1.1", 1}, {String, "1.10", 1}, {String, "9007199254740992", 1}, {String, "9007199254740993", 1},
	}, counts)
}
