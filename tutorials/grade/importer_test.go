package grade

import (
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"logbook/engine/record"
)

func TestImporter(t *testing.T) {
	type answer = func([]byte) ([]record.Record, error)
	byHand := func(mistake string) answer {
		return func(data []byte) (records []record.Record, err error) {
			for be := binary.BigEndian; len(data) > 0; {
				if len(data) < 24 && mistake == "tail" {
					break
				}
				if len(data) < 24 {
					return nil, errors.New("incomplete")
				}
				end, available := 4+int64(be.Uint32(data)), len(data)
				if mistake == "capacity" {
					available = cap(data)
				}
				badLength := mistake != "length" && end != 24+int64(be.Uint32(data[20:]))
				badOffset := mistake != "offset" && be.Uint64(data[4:]) != uint64(len(records))
				if end < 24 || end > int64(available) || badLength || badOffset {
					return nil, errors.New("corrupt")
				}
				r := record.Record{Value: data[24:end], Timestamp: time.Unix(0, int64(be.Uint64(data[12:])))}
				if mistake == "timestamp" {
					r.Timestamp = time.Time{}
				}
				records, data = append(records, r), data[min(int(end), len(data)):]
			}
			return records, nil
		}
	}
	withEngine := func(data []byte) (records []record.Record, err error) {
		for len(data) > 0 {
			frame, err := record.V0.Parse(data)
			if err != nil || frame.BaseOffset != int64(len(records)) {
				return nil, errors.New("corrupt")
			}
			one, err := frame.Records()
			if err != nil {
				return nil, err
			}
			records, data = append(records, one...), data[len(frame.Bytes):]
		}
		return records, nil
	}
	checkGrader(t, Importer, map[string]answer{"by hand": byHand(""), "with the engine": withEngine}, map[string]wrong[answer]{
		"ignoring a short tail":  {byHand("tail"), "middle of a frame"},
		"reading past the end":   {byHand("capacity"), "middle of a frame"},
		"trusting one length":    {byHand("length"), "_length"},
		"ignoring offsets":       {byHand("offset"), "has the offset"},
		"dropping the timestamp": {byHand("timestamp"), "has the timestamp"},
	})
}
