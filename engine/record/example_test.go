package record_test

import (
	"errors"
	"fmt"
	"log"
	"time"

	"logbook/engine/record"
)

// A frame gives records a length and a checksum, so a reader can tell where they end and whether
// they are intact.
func Example() {
	records := []record.Record{{Key: []byte("DTW"), Value: []byte("delayed")}}
	data, err := record.V2.AppendFrames(nil, records, record.Encoding{Timestamp: time.Now()})
	if err != nil {
		log.Fatal(err)
	}

	frame, err := record.V2.Parse(data)
	if err != nil {
		log.Fatal(err)
	}
	decoded, err := frame.Records()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s is %s\n", decoded[0].Key, decoded[0].Value)

	_, err = record.V2.Parse(data[:len(data)-1])
	fmt.Println("a missing byte is detected:", errors.Is(err, record.ErrIncomplete))

	data[len(data)-2] ^= 1
	_, err = record.V2.Parse(data)
	fmt.Println("a flipped bit is detected:", errors.Is(err, record.ErrChecksum))
	// Output:
	// DTW is delayed
	// a missing byte is detected: true
	// a flipped bit is detected: true
}
