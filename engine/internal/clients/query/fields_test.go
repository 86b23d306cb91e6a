package query

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// wideObject returns an object with many fields under one name.
func wideObject(nameBytes, fields int) string {
	var b strings.Builder
	for i := range fields {
		fmt.Fprintf(&b, `"%d":0,`, i)
	}
	return `{"` + strings.Repeat("k", nameBytes) + `":{` + strings.TrimSuffix(b.String(), ",") + `}}`
}

func TestFlatteningIsLimited(t *testing.T) {
	assert.Len(t, recordOf(wideObject(1, maxFields)).Fields(8), maxFields)
	for _, value := range []string{wideObject(300_000, 30), wideObject(1, maxFields+1)} {
		r, m := recordOf(value), NewMatcher(Query{})
		assert.Nil(t, r.Fields(8))
		assert.Len(t, r.Fields(1), 1)
		m.CountUnsplit(r, 8)
		assert.Equal(t, []string{"1 value could not be split into columns, such as offset 0 of /0: it has more than 10000 fields or 1 MiB of field names"}, m.Notes())
	}
}

func FuzzFields(f *testing.F) {
	f.Add(order, uint16(1), uint16(1))
	f.Add(`{"a":NaN}`, uint16(60_000), uint16(30))
	f.Fuzz(func(t *testing.T, value string, nameBytes, fields uint16) {
		for _, value := range []string{value, `{"v":` + value + "," + wideObject(int(nameBytes), int(fields))[1:]} {
			all, size := recordOf(value).Fields(maxDepth), 0
			for _, field := range all {
				size += len(strings.TrimPrefix(field.Name, "value."))
			}
			require.LessOrEqual(t, len(all), maxFields)
			require.LessOrEqual(t, size, maxNameBytes)
		}
	})
}
