package schema

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"logbook/engine/internal/clients/query"
)

// maxDepth limits the nesting of one value.
const maxDepth = 1000

var errTooDeep = fmt.Errorf("%w: it has more than %d levels", query.ErrTooLarge, maxDepth)

// output is the JSON of one key or value. A few stored bytes can stand for any amount of JSON, so the decoders write it
// directly, and stop once it and their working memory exceed query.MemoryLimit.
type output struct {
	json    []byte
	stored  int // the size of the data
	working int // bytes that the decoder holds besides json
}

// check fails if the output would exceed the limit with more bytes.
func (o *output) check(more int) error {
	if len(o.json)+o.working+more > query.MemoryLimit(o.stored) {
		return query.TooLarge(o.stored)
	}
	return nil
}

// enter checks the limits before a value at some depth is written.
func (o *output) enter(depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	return o.check(0)
}

func (o *output) write(s string) { o.json = append(o.json, s...) }

// end closes an object or array in which a comma follows every member.
func (o *output) end(bracket byte) {
	if last := len(o.json) - 1; o.json[last] == ',' {
		o.json = o.json[:last]
	}
	o.json = append(o.json, bracket)
}

// writeName writes the name of an object's member.
func (o *output) writeName(name string) {
	o.json = append(appendString(o.json, []byte(name)), ':')
}

// writeString replaces bytes that are not UTF-8.
func (o *output) writeString(s []byte) error {
	size := len(s)
	if o.check(6*size) != nil { // near the limit, so count the longer escapes
		for _, r := range string(s) {
			if r < ' ' || r == utf8.RuneError {
				size += 5
			}
		}
	}
	if err := o.check(size); err != nil {
		return err
	}
	o.json = appendString(o.json, s)
	return nil
}

func (o *output) writeBytes(b []byte) error {
	if err := o.check(base64.StdEncoding.EncodedLen(len(b))); err != nil {
		return err
	}
	o.json = append(base64.StdEncoding.AppendEncode(append(o.json, '"'), b), '"')
	return nil
}

func (o *output) writeInt(n int64) { o.json = strconv.AppendInt(o.json, n, 10) }

// writeFloat writes a number that JSON lacks as a string, as in Protobuf's JSON mapping.
func writeFloat[F float32 | float64](o *output, f F) {
	switch {
	case math.IsNaN(float64(f)):
		o.write(`"NaN"`)
	case math.IsInf(float64(f), 1):
		o.write(`"Infinity"`)
	case math.IsInf(float64(f), -1):
		o.write(`"-Infinity"`)
	default:
		text, _ := json.Marshal(f) // cannot fail for a finite number
		o.json = append(o.json, text...)
	}
}

func appendString(out, s []byte) []byte {
	return query.Value{Kind: query.String, Data: s}.AppendJSON(out)
}
