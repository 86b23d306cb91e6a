package grade

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/record/recordtest"
)

func TestDecoder(t *testing.T) {
	type answer = func([]byte) (recordtest.Decoded, error)
	decoder := func(mistake string) answer {
		return func(data []byte) (d recordtest.Decoded, err error) {
			if mistake == "recover" {
				defer func() {
					if recover() != nil {
						err = io.ErrUnexpectedEOF
					}
				}()
			}
			d.Size = 16
			for _, field := range []*[]byte{&d.Key, &d.Value} {
				if len(data) < d.Size+4 && mistake != "short header" {
					return d, io.ErrUnexpectedEOF
				}
				n := int(binary.BigEndian.Uint32(data[d.Size:]))
				switch mistake {
				case "signed":
					n = int(int32(n))
				case "allocate":
					*field = make([]byte, n)
				}
				if d.Size += 4; n > len(data)-d.Size && mistake != "unchecked" && mistake != "recover" {
					return d, io.ErrUnexpectedEOF
				}
				*field = data[d.Size : d.Size+n]
				d.Size += n
			}
			if mistake == "size" {
				d.Size = len(data)
			}
			d.Offset, d.Nanos = int64(binary.BigEndian.Uint64(data)), int64(binary.BigEndian.Uint64(data[8:]))
			return d, nil
		}
	}
	rejecting := func(suspect func(recordtest.Decoded) bool) answer {
		return func(data []byte) (recordtest.Decoded, error) {
			d, err := decoder("")(data)
			if suspect(d) {
				err = errors.New("suspect frame")
			}
			return d, err
		}
	}
	empty := func(d recordtest.Decoded) bool { return d.Size == 24 }
	large := func(d recordtest.Decoded) bool { return d.Size > 10<<20 }
	checkGrader(t, Decoder, map[string]answer{
		"slicing":             decoder(""),
		"the engine's reader": decodeWithEngine,
		"a limit of 10 MiB":   rejecting(large),
		"streaming": func(data []byte) (d recordtest.Decoded, err error) {
			r := bytes.NewReader(data)
			err = errors.Join(binary.Read(r, binary.BigEndian, &d.Offset), binary.Read(r, binary.BigEndian, &d.Nanos))
			for _, field := range []*[]byte{&d.Key, &d.Value} {
				var n uint32
				var buf bytes.Buffer
				lengthErr := binary.Read(r, binary.BigEndian, &n)
				_, bodyErr := io.CopyN(&buf, r, int64(n))
				*field, err = buf.Bytes(), errors.Join(err, lengthErr, bodyErr)
			}
			d.Size = len(data) - r.Len()
			return d, err
		},
	}, map[string]wrong[answer]{
		"an unchecked length":       {decoder("unchecked"), "key length says 67108864 panics"},
		"an unchecked header":       {decoder("short header"), "truncated to 0 of"},
		"a signed length":           {decoder("signed"), "a length of 2147483648"},
		"relying on recover":        {decoder("recover"), "reads past len(data)"},
		"allocating first":          {decoder("allocate"), "allocates"},
		"counting trailing bytes":   {decoder("size"), "does not round-trip"},
		"rejecting an empty record": {rejecting(empty), "a valid 24-byte frame"},
	})
}

func decodeWithEngine(data []byte) (recordtest.Decoded, error) {
	frame, err := record.V1.Parse(data)
	if err != nil {
		return recordtest.Decoded{}, err
	}

	r := lab.Must(frame.Records())[0]
	return recordtest.Decoded{
		Offset: r.Offset,
		Nanos:  int64(binary.BigEndian.Uint64(data[8:])),
		Key:    r.Key,
		Value:  r.Value,
		Size:   len(frame.Bytes),
	}, nil
}
