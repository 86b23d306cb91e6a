package record_test

import (
	"fmt"
	"time"

	"logbook/engine/record"
)

func ExampleRecord_String() {
	fmt.Println(record.Record{Offset: 7, Timestamp: time.UnixMilli(978310020250), Key: []byte("DTW"), Value: []byte(`{"delay":66}`)})
	fmt.Println(record.Record{Key: []byte{0, 0, 0, 49}, Headers: []record.Header{{Key: "trace", Value: []byte("a\nb")}}})
	fmt.Println(record.Record{Key: []byte{}, Value: []byte("\x1b[2J")})
	// Output:
	// offset=7 time=2001-01-01T00:47:00.25Z key="DTW" value=`{"delay":66}`
	// offset=0 key=0x00000031 value=null headers=["trace"="a\nb"]
	// offset=0 key="" value=0x1b5b324a
}
