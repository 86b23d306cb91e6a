package schema

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"
)

// decode is the codec of an Avro schema.
func (t *avroType) decode(in payload) ([]byte, error) {
	r := avroReader{stored: len(in.data), data: in.data}
	if t.kind == "bytes" && t.logical == "" && in.framed { // Confluent's serializers write these without a length
		err := r.writeBytes(in.data)
		return r.json, err
	}
	if err := r.value(t, 0); err != nil {
		return nil, err
	}
	if len(r.data) > 0 {
		return nil, fmt.Errorf("%d bytes follow the Avro value", len(r.data))
	}
	return r.json, r.check(0)
}

// avroReader converts Avro's binary encoding to JSON as people expect to read it. Unlike in Avro's JSON encoding, a union
// is just its value, and logical types are dates, times and decimals instead of their underlying integers and bytes.
type avroReader struct {
	output
	data []byte // what remains to be read
}

var errShortAvro = errors.New("the Avro value ends too early")

func (r *avroReader) long() (int64, error) {
	n, size := binary.Varint(r.data)
	if size == 0 {
		return 0, errShortAvro
	}
	if size < 0 {
		return 0, errors.New("an Avro number has more than 64 bits")
	}
	r.data = r.data[size:]
	return n, nil
}

func (r *avroReader) take(n int64) ([]byte, error) {
	if n < 0 {
		return nil, fmt.Errorf("an Avro length is %d", n)
	}
	if n > int64(len(r.data)) {
		return nil, errShortAvro
	}
	b := r.data[:n]
	r.data = r.data[n:]
	return b, nil
}

// bytes reads a length and that many bytes.
func (r *avroReader) bytes() ([]byte, error) {
	n, err := r.long()
	if err != nil {
		return nil, err
	}
	return r.take(n)
}

// choice reads the index of a union's branch or an enum's symbol.
func (r *avroReader) choice(t *avroType, choices int) (int64, error) {
	i, err := r.long()
	if err == nil && (i < 0 || i >= int64(choices)) {
		err = fmt.Errorf("an Avro %s with %d choices has the index %d", t.kind, choices, i)
	}
	return i, err
}

func (r *avroReader) value(t *avroType, depth int) error {
	if err := r.enter(depth); err != nil {
		return err
	}
	switch t.kind {
	case "null":
		r.write("null")
		return nil
	case "int", "long":
		return r.integer(t)
	case "boolean", "float", "double":
		return r.fixedWidth(t)
	case "string", "bytes", "fixed":
		return r.binary(t)
	case "record":
		return r.record(t, depth)
	case "array":
		return r.array(t, depth)
	case "map":
		return r.entries(t, depth)
	case "enum":
		i, err := r.choice(t, len(t.names))
		if err != nil {
			return err
		}
		return r.writeString([]byte(t.names[i]))
	}
	i, err := r.choice(t, len(t.members))
	if err != nil {
		return err
	}
	return r.value(t.members[i], depth+1)
}

func (r *avroReader) record(t *avroType, depth int) error {
	r.write("{")
	for i, field := range t.members {
		r.writeName(t.names[i])
		if err := r.value(field, depth+1); err != nil {
			return err
		}
		r.write(",")
	}
	r.end('}')
	return nil
}

// blocks calls read for each element of an array or a map.
func (r *avroReader) blocks(read func() error) error {
	for {
		n, err := r.long()
		if err == nil && n < 0 { // the block's size follows
			n = -(max(n, -math.MaxInt64))
			_, err = r.long()
		}
		if n == 0 {
			return err
		}
		for ; n > 0 && err == nil; n-- {
			err = read()
			r.write(",")
		}
		if err != nil {
			return err
		}
	}
}

func (r *avroReader) array(t *avroType, depth int) error {
	r.write("[")
	err := r.blocks(func() error { return r.value(t.members[0], depth+1) })
	r.end(']')
	return err
}

// entries writes a map, sorted by key. Of several entries with one key, the last counts.
func (r *avroReader) entries(t *avroType, depth int) error {
	type entry struct {
		key        []byte
		start, end int // in the JSON of the entries, with the comma
	}
	const entrySize = 40
	var all []entry
	r.write("{")
	start, sorted := len(r.json), true
	err := r.blocks(func() error {
		key, err := r.bytes()
		if err != nil {
			return err
		}
		from := len(r.json)
		if err := r.writeString(key); err != nil {
			return err
		}
		r.write(":")
		err = r.value(t.members[0], depth+1)
		sorted = sorted && (all == nil || bytes.Compare(all[len(all)-1].key, key) < 0)
		all = append(all, entry{key, from - start, len(r.json) + 1 - start})
		r.working += entrySize
		return err
	})
	if err != nil {
		return err
	}
	if !sorted {
		slices.SortStableFunc(all, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
		written := bytes.Clone(r.json[start:])
		r.json = r.json[:start]
		for i, e := range all {
			if i+1 == len(all) || !bytes.Equal(e.key, all[i+1].key) {
				r.json = append(r.json, written[e.start:e.end]...)
			}
		}
	}
	r.working -= entrySize * len(all)
	r.end('}')
	return nil
}

func (r *avroReader) fixedWidth(t *avroType) error {
	size := int64(1)
	switch t.kind {
	case "float":
		size = 4
	case "double":
		size = 8
	}
	b, err := r.take(size)
	switch {
	case err != nil:
		return err
	case size == 4:
		writeFloat(&r.output, math.Float32frombits(binary.LittleEndian.Uint32(b)))
	case size == 8:
		writeFloat(&r.output, math.Float64frombits(binary.LittleEndian.Uint64(b)))
	case b[0] > 1:
		return fmt.Errorf("an Avro boolean is %d", b[0])
	default:
		r.json = strconv.AppendBool(r.json, b[0] == 1)
	}
	return nil
}

func (r *avroReader) integer(t *avroType) error {
	n, err := r.long()
	if err != nil {
		return err
	}
	if t.kind == "int" && int64(int32(n)) != n {
		return fmt.Errorf("the Avro int %d has more than 32 bits", n)
	}
	if text := formatTime(t, n); text != "" {
		r.write(`"` + text + `"`)
	} else {
		r.writeInt(n)
	}
	return nil
}

// formatTime returns the date, time or timestamp that an integer stands for, or "".
func formatTime(t *avroType, n int64) string {
	logical, local := strings.CutPrefix(t.logical, "local-")
	layout := time.RFC3339Nano
	if local {
		layout = "2006-01-02T15:04:05.999999999"
	}
	switch isLong := t.kind == "long"; {
	case isLong && logical == "timestamp-millis":
		return time.UnixMilli(n).UTC().Format(layout)
	case isLong && logical == "timestamp-micros":
		return time.UnixMicro(n).UTC().Format(layout)
	case isLong && logical == "timestamp-nanos":
		return time.Unix(0, n).UTC().Format(layout)
	case isLong && t.logical == "time-micros" && n == n*1000/1000:
		return formatTimeOfDay(time.Duration(n) * time.Microsecond)
	case !isLong && t.logical == "time-millis":
		return formatTimeOfDay(time.Duration(n) * time.Millisecond)
	case !isLong && t.logical == "date":
		return time.Unix(n*24*60*60, 0).UTC().Format(time.DateOnly)
	}
	return ""
}

func formatTimeOfDay(d time.Duration) string {
	if d < 0 || d >= 24*time.Hour {
		return d.String()
	}
	return time.Time{}.Add(d).Format("15:04:05.999999")
}

// maxDecimalBytes is the size beyond which a decimal stays bytes, because converting it to digits is slow.
const maxDecimalBytes = 32 << 10

func (r *avroReader) binary(t *avroType) (err error) {
	var b []byte
	if t.kind == "fixed" {
		b, err = r.take(int64(t.size))
	} else {
		b, err = r.bytes()
	}
	switch {
	case err != nil:
		return err
	case t.kind == "string":
		return r.writeString(b)
	case t.logical == "decimal" && len(b) <= maxDecimalBytes:
		r.writeDecimal(b, t.scale)
	case t.logical == "big-decimal" && t.kind == "bytes" && len(b) <= maxDecimalBytes:
		return r.writeBigDecimal(b)
	case t.logical == "uuid" && t.size == 16:
		r.json = fmt.Appendf(r.json, `"%s"`, uuid.UUID(b))
	case t.logical == "duration" && t.size == 12:
		number := binary.LittleEndian.Uint32
		r.json = fmt.Appendf(r.json, `{"months":%d,"days":%d,"milliseconds":%d}`, number(b), number(b[4:]), number(b[8:]))
	default:
		return r.writeBytes(b)
	}
	return nil
}

// writeDecimal writes a big-endian two's complement integer, divided by a power of ten.
func (r *avroReader) writeDecimal(unscaled []byte, scale int) {
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), n)
		r.write("-")
	}
	digits := n.String()
	if scale <= 0 {
		r.write(digits)
		if n.Sign() != 0 {
			r.write(strings.Repeat("0", -scale))
		}
		return
	}
	digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
	r.write(digits[:len(digits)-scale] + "." + digits[len(digits)-scale:])
}

// writeBigDecimal writes a decimal that is followed by its own scale, or its bytes if it is not one.
func (r *avroReader) writeBigDecimal(b []byte) error {
	inner := avroReader{data: b}
	unscaled, err := inner.bytes()
	scale, scaleErr := inner.long()
	if err != nil || scaleErr != nil || len(inner.data) > 0 || scale < -maxScale || scale > maxScale {
		return r.writeBytes(b)
	}
	r.writeDecimal(unscaled, int(scale))
	return nil
}
