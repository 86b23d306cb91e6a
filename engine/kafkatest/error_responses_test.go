package kafkatest

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// populate gives every list in a request one element.
func populate(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			populate(field)
		}
	case v.Kind() == reflect.Slice && v.CanSet():
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0))
	}
}

func TestErrorResponsesOfEveryVersion(t *testing.T) {
	for _, key := range failable {
		body := key.Request()
		populate(reflect.ValueOf(body).Elem())
		for version := range body.MaxVersion() + 1 {
			body.SetVersion(version)
			frame, response := request{body: body}.errorResponse(fault{code: 29})[responseHeaderSize:], body.ResponseKind()
			if response.IsFlexible() {
				frame = frame[1:]
			}
			require.NoError(t, response.ReadFrom(frame), "%s v%d", key.Name(), version)
			text, err := json.Marshal(response)
			require.NoError(t, err)
			require.Contains(t, string(text), `"ErrorCode":29`, "%s v%d", key.Name(), version)
		}
	}
}
