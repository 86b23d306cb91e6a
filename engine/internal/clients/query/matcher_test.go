package query

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func matches(t *testing.T, q Query, r record.Record) bool {
	ok, err := NewMatcher(q).Match(t.Context(), new(NewRecord(stream.Partition{}, r)))
	require.NoError(t, err)
	return ok
}

func fieldQuery(t testing.TB, condition string) Query {
	c, err := ParseCondition(condition)
	require.NoError(t, err)
	return Query{Fields: []Condition{c}}
}

const order = ` { "id" : 9007199254740993, "note": "\"status\":\"paid\", }", "payment": {"status": "f\u0061iled", "amount": 12.50, "ok": false},
	"items": [{"sku": "a"}, {"sku": "b", "tags": ["x", "y"]}], "geo.city": "Zürich", "key": "inner", "none": null, "empty": "", "w [kg]": 3 } `

func TestFieldConditions(t *testing.T) {
	for condition, want := range map[string]bool{
		"id=9007199254740993": true, "id=9007199254740992": false, "payment.amount=12.5": true, "payment.amount=1.25e1": true, "payment.amount=12": false,
		"payment.status=failed": true, ` payment.status = "failed" `: true, "value.payment.status=failed": true, "payment.status=Failed": false,
		"status=paid": false, "status=failed": false, "payment.ok=false": true, "pay=": false, "payment.status.x=failed": false,
		"items.sku=b": true, "items.1.sku=b": true, "items[1].sku=b": true, "items.0.sku=b": false, "items.2.sku=b": false, "items.tags=y": true,
		`items.0={"sku": "a"}`: true, "geo.city=Zürich": true, "w [kg]=3": true, "none=null": true, "absent=null": false, "empty=": true, "absent=": false,
		"key=inner": false, "value.key=inner": true, "key.region=eu": true, "headers.trace=2": true, "headers.trace=3": false, "headers.raw=0xFF": true,
		"offset=7": true,
	} {
		for _, prefix := range []string{"", "\x00\x00\x00\x00\x03"} {
			r := record.Record{Offset: 7, Key: []byte(prefix + `{"region":"eu"}`), Value: []byte(prefix + order), Headers: []record.Header{
				{Key: "trace", Value: []byte("1")}, {Key: "trace", Value: []byte("2")}, {Key: "raw", Value: []byte{0xff}},
			}}
			assert.Equal(t, want, matches(t, fieldQuery(t, condition), r), "%s after %q", condition, prefix)
		}
	}
	assert.False(t, matches(t, fieldQuery(t, "a=1"), record.Record{Value: []byte(`{"a":1,"b":`)}), "invalid JSON has no fields")
	assert.True(t, matches(t, fieldQuery(t, "value=null"), record.Record{}), "a tombstone")
	assert.True(t, matches(t, Query{Key: "0x0001"}, record.Record{Key: []byte{0, 1}}))
	assert.True(t, matches(t, Query{Key: "41"}, record.Record{Key: []byte{0, 0, 0, 0, 0, 0, 0, 41}}))
	assert.True(t, matches(t, Query{Key: "-2"}, record.Record{Key: []byte{255, 255, 255, 254}}))
	for fraction, want := range map[string]bool{".500Z": true, ".5Z": true, ".05Z": false, "Z": false, ".5": false} {
		assert.Equal(t, want, matches(t, fieldQuery(t, "at=2024-02-29T12:00:02"+fraction), record.Record{Value: []byte(`{"at":"2024-02-29T12:00:02.5Z"}`)}), fraction)
	}
	assert.False(t, matches(t, Query{Key: "null"}, record.Record{}))
	for _, condition := range []string{"status", "=x", "a!=1", "a>=1", "a==1"} {
		_, err := ParseCondition(condition)
		assert.ErrorContains(t, err, "PATH=VALUE", condition)
	}
}

func TestIntegersMatchWhateverTheirBytesLookLike(t *testing.T) {
	for stored, want := range map[string]string{
		"eT?a": "1700020065", "[12]": "1529950813", "\x00\x00\x00\x00\x00[1]": "5976413", "abcd": "0x61626364",
	} {
		data := []byte(stored)
		r := record.Record{Key: data, Value: data, Headers: []record.Header{{Key: "id", Value: data}}}
		assert.True(t, matches(t, Query{Key: want}, r), stored)
		for _, column := range []string{"key", "value", "headers.id"} {
			assert.True(t, matches(t, fieldQuery(t, column+"="+want), r), "%s=%s", column, want)
		}
	}
	assert.False(t, matches(t, fieldQuery(t, "a=1700020065"), record.Record{Value: []byte(`{"a":"eT?a"}`)}))
	assert.False(t, matches(t, fieldQuery(t, "key="), record.Record{}))
}

// prefixDecoder decodes data that starts with "ok:". It rejects "bad", and is unavailable for "down".
type prefixDecoder struct{ values *int }

func (prefixDecoder) decode(data []byte) ([]byte, error) {
	switch string(data) {
	case "bad":
		return nil, errors.New("truncated")
	case "down":
		return nil, &failure.Error{Code: failure.Unavailable, Message: "no registry"}
	}
	if rest, ok := bytes.CutPrefix(data, []byte("ok:")); ok {
		return rest, nil
	}
	return nil, nil
}

func (d prefixDecoder) DecodeKey(_ context.Context, r record.Record) ([]byte, error) {
	return d.decode(r.Key)
}

func (d prefixDecoder) DecodeValue(_ context.Context, r record.Record) ([]byte, error) {
	*d.values++
	return d.decode(r.Value)
}

func TestDecoding(t *testing.T) {
	q := fieldQuery(t, "statsu=paid")
	d := prefixDecoder{new(int)}
	q.Key, q.Decoder = "k", d
	m := NewMatcher(q)
	match := func(key, value string) error {
		ok, err := m.Match(t.Context(), new(NewRecord(stream.Partition{Topic: "t"}, record.Record{Offset: 4, Key: []byte(key), Value: []byte(value)})))
		assert.False(t, ok)
		return err
	}
	require.NoError(t, match("other", "down"))
	assert.Zero(t, *d.values, "the key filter needs no value")
	require.NoError(t, match(`ok:"k"`, `ok:{"id":1,"status":"paid"}`))
	require.NoError(t, match("k", "bad"))
	assert.Equal(t, []string{
		"1 record could not be decoded, such as offset 4 of t/0: truncated", `no record that was checked has "statsu"; one has the fields "id, status"`,
	}, m.Notes())
	assert.Equal(t, &DecoderError{"no registry"}, match("k", "down"))
}
