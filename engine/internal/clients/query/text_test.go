package query

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/record"
)

func TestSearchMatchesDecodedJSON(t *testing.T) {
	const value = `{"city": "Z\u00fcrich \ud83d\ude00","state":"not paid","url":"a\/b\u0026c","say":"\"hi\"","n":[1,2]}`
	for text, want := range map[string]bool{
		"ZÜRICH 😀": true, `Z\u00fc`: true, `"city":"Zürich`: true, `"state": "not paid"`: true, `state": "not p`: true, "a/b&c": true,
		`"hi"`: true, `"say": "\"hi\""`: true, "[ 1, 2 ]": true, "notpaid": false, "Zü rich": false, `"state": "paid"`: false,
	} {
		for _, r := range []record.Record{{Value: []byte(value)}, {Key: []byte("\x00\x00\x00\x00\x07" + value)}, {Headers: []record.Header{{Value: []byte(value)}}}} {
			assert.Equal(t, want, matches(t, Query{Text: text}, r), text)
		}
	}
}
