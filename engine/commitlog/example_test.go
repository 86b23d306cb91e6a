package commitlog_test

import (
	"fmt"
	"io"
	"log"
	"os"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A log numbers its records, and still has them when it is reopened.
func Example() {
	dir, err := os.MkdirTemp("", "flights")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	flights, err := commitlog.Open(dir, commitlog.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, status := range []string{"boarding", "departed"} {
		_, err := flights.Append(record.Record{Value: []byte(status)}) // returns after the fsync
		if err != nil {
			log.Fatal(err)
		}
	}
	if err := flights.Close(); err != nil {
		log.Fatal(err)
	}

	flights, err = commitlog.Open(dir, commitlog.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer flights.Close()
	for r, err := range flights.Records(0) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%d: %s\n", r.Offset, r.Value)
	}
	// Output:
	// 0: boarding
	// 1: departed
}

// A bulk reader decodes each frame in place, and clones only the records that it keeps.
func ExampleReader_Next() {
	flights, err := commitlog.Open("flights", commitlog.Options{FS: vfs.NewMem()})
	if err != nil {
		log.Fatal(err)
	}
	defer flights.Close()
	_, err = flights.Append(record.Record{Value: []byte("boarding")})
	if err != nil {
		log.Fatal(err)
	}

	reader, err := flights.NewReader(0)
	if err != nil {
		log.Fatal(err)
	}
	var it record.Iterator
	for {
		frame, err := reader.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			log.Fatal(err)
		}

		for it.Reset(frame); it.Next(); {
			fmt.Printf("%s\n", it.Record().Value)
		}
		if err := it.Err(); err != nil {
			log.Fatal(err)
		}
	}
	// Output: boarding
}
