// Earlier writes and reads logs for rollback_test.go, which builds it in a checkout of an earlier
// release.
//
//	earlier write DIR N   compact N segments with ten keys
//	earlier read DIR...   print each log's records, after a repair if Open refuses the log
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

func main() {
	if os.Args[1] == "write" {
		write(os.Args[2], must(strconv.Atoi(os.Args[3])))
		return
	}
	for _, dir := range os.Args[2:] {
		read(dir)
	}
}

func write(dir string, n int) {
	l := must(commitlog.Open(dir, commitlog.Options{}))
	for i := range n {
		must(l.Append(record.Record{Key: fmt.Append(nil, i%10), Value: fmt.Append(nil, i)}))
		must(l.Roll(0))
	}
	must(l.CompactRipe(time.Hour, 0, l.EndOffset()))
	check(l.Close())
}

func read(dir string) {
	outcome := "opened"
	l, err := commitlog.Open(dir, commitlog.Options{})
	if _, refused := errors.AsType[*commitlog.CorruptionError](err); refused {
		outcome = "repaired"
		check(must(commitlog.PlanRepair(nil, dir, nil)).Apply())
		l, err = commitlog.Open(dir, commitlog.Options{})
	}
	check(err)
	check(l.Verify())

	fmt.Print(outcome)
	for r, err := range l.Records(l.StartOffset()) {
		check(err)
		fmt.Printf(" %d=%q", r.Offset, r.Value)
	}
	fmt.Println()
	check(l.Close())
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
