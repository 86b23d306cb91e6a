package conformance

import (
	"context"
	"errors"
	"fmt"

	"logbook/engine/record"
	"logbook/engine/stream"
)

// LoopRecords is the length of the log on which a consumer loop is crashed.
const LoopRecords = 8

type consumerLoop = func(c *stream.Consumer, handle func(record.Record))

// Loop implements streamtest.TestLoop.
func Loop(open func() (*stream.Client, error), loop consumerLoop) error {
	for crashAt := range int64(LoopRecords) {
		client, err := open()
		if err != nil {
			return err
		}
		if err := crashAndClose(client, loop, crashAt); err != nil {
			return err
		}
	}
	return nil
}

func crashAndClose(client *stream.Client, loop consumerLoop, crashAt int64) (err error) {
	defer func() { err = errors.Join(err, client.Close()) }()
	return CrashAndResume(client, loop, crashAt)
}

// CrashAndResume is the step of [Loop] that crashes at one record. It leaves the client open.
func CrashAndResume(client *stream.Client, loop consumerLoop, crashAt int64) error {
	ctx := context.Background()
	events, err := client.CreateTopic(ctx, loopTopic, 1, nil)
	for i := 0; i < LoopRecords && err == nil; i++ {
		_, err = events.Append(ctx, record.Record{Value: fmt.Append(nil, i)})
	}
	if err != nil {
		return err
	}

	before, err := runProcess(client, loop, crashAt)
	if err != nil {
		return err
	}
	after, err := runProcess(client, loop, noCrash)
	if err != nil {
		return err
	}
	for offset := range int64(LoopRecords) {
		if !before[offset] && !after[offset] {
			return fmt.Errorf("the consumer crashed at record %d and restarted: record %d was never handled", crashAt, offset)
		}
	}

	again, err := runProcess(client, loop, noCrash)
	if err != nil {
		return err
	}
	if len(again) > 0 {
		return fmt.Errorf("the consumer handled all %d records, but after a restart it repeated %d instead of resuming at the log end", LoopRecords, len(again))
	}
	return nil
}
