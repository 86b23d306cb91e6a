package query

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"iter"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Kind is the type of a Value.
type Kind uint8

// The values of Kind.
const (
	Missing Kind = iota // the record has no such field or header
	Null
	String
	Number
	JSON // true, false, an object or an array
	Binary
)

// Value is the content of one column in one record. Data may share memory with the record.
type Value struct {
	Kind Kind
	Data []byte
}

func (v Value) isMissing() bool { return v.Kind == Missing }

// String returns the value as text: a string without quotes, compact JSON, or binary data as 0x and hex digits.
func (v Value) String() string {
	switch v.Kind {
	case Null:
		return "null"
	case JSON:
		return string(v.AppendJSON(nil))
	case Binary:
		return "0x" + hex.EncodeToString(v.Data)
	}
	return string(v.Data)
}

// AppendJSON appends the value as JSON on one line. A missing value is null, and binary data is a string, as in String.
func (v Value) AppendJSON(out []byte) []byte {
	switch v.Kind {
	case Missing, Null:
		return append(out, "null"...)
	case Number:
		return append(out, v.Data...)
	case JSON:
		b := bytes.NewBuffer(out)
		_ = json.Compact(b, v.Data) // the data has been validated
		return b.Bytes()
	case Binary:
		return append(hex.AppendEncode(append(out, `"0x`...), v.Data), '"')
	}
	return appendQuoted(out, string(v.Data))
}

// appendQuoted appends a JSON string. Unlike json.Marshal, it leaves <, > and & alone.
func appendQuoted(out []byte, s string) []byte {
	out = append(out, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			out = append(out, '\\', byte(r))
		case r == '\n':
			out = append(out, `\n`...)
		case r < ' ':
			out = hex.AppendEncode(append(out, `\u00`...), []byte{byte(r)})
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return append(out, '"')
}

// equals reports whether the value is what a user means by want: its text, the same number or time in another
// notation, or an array with such an element.
func (v Value) equals(want string) bool {
	switch v.Kind {
	case Missing:
		return false
	case Null:
		return want == "null"
	case String:
		return string(v.Data) == want || isSameTime(v.Data, want)
	case Number:
		return string(v.Data) == want || isSameNumber(string(v.Data), want)
	case Binary:
		return isStoredAs(v.Data, want)
	}
	if v.isArray() && v.hasElement(want) {
		return true
	}
	return want != "" && want[0] == v.Data[0] && v.String() == string(compactFragment([]byte(want), false))
}

func (v Value) hasElement(want string) bool {
	for element := range v.elements() {
		if (element.isArray() && want == "[]") || (!element.isArray() && element.equals(want)) {
			return true
		}
	}
	return false
}

func (v Value) isArray() bool { return v.Kind == JSON && v.Data[0] == '[' }

// elements yields what a filter compares and a count counts: the elements of an array and of the
// arrays nested in it. Any other value, including an empty array, stands for itself.
func (v Value) elements() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		if !v.isArray() {
			yield(v)
			return
		}

		data := v.Data
		for at := 0; at < len(data); at = skipSpace(data, at) {
			opens := data[at] == '[' && data[skipSpace(data, at+1)] != ']'
			if opens || data[at] == ',' || data[at] == ']' {
				at++
				continue
			}

			end := skipValue(data, at)
			if !yield(jsonValue(data[at:end])) {
				return
			}
			at = end
		}
	}
}

// normalForm returns a text that all notations of a number or a time share, or "" for any other
// value.
func (v Value) normalForm() string {
	switch {
	case v.Kind == Number:
		return normalNumber(string(v.Data))
	case v.Kind == String && len(v.Data) > 10 && v.Data[10] == 'T':
		if parts := timeParts.FindStringSubmatch(string(v.Data)); parts != nil {
			return strings.Join(parts[1:], " ")
		}
	}
	return ""
}

// normalNumber rewrites a JSON number as its significant digits and an exponent: 12.50 is 125e-1.
func normalNumber(number string) string {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	power, err := strconv.ParseInt(cmp.Or(exponent, "0"), 10, 32)
	if err != nil {
		return number
	}

	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "-0")
	significant := strings.TrimRight(digits, "0")
	if significant == "" {
		return "0"
	}

	power += int64(len(digits) - len(significant) - len(fraction))
	if number[0] == '-' {
		significant = "-" + significant
	}
	return significant + "e" + strconv.FormatInt(power, 10)
}

// isSameNumber compares numbers beyond the precision of float64, which would confuse neighboring 64-bit IDs.
func isSameNumber(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	if errX != nil || errY != nil || x != y {
		return false
	}
	const bits = 256
	p, _, errP := big.ParseFloat(a, 10, bits, big.ToNearestEven)
	q, _, errQ := big.ParseFloat(b, 10, bits, big.ToNearestEven)
	return errP == nil && errQ == nil && p.Cmp(q) == 0
}

// isStoredAs reports whether want gives these bytes as text, in hex or as an integer. That does
// not depend on how they are shown: the integer 1700020065 is also the text "eT?a".
func isStoredAs(data []byte, want string) bool {
	isHex := len(want) == 2+2*len(data) && want[0] == '0' && strings.EqualFold(Value{Binary, data}.String(), want)
	return data != nil && (string(data) == want || isHex || isInteger(data, want))
}

// isInteger reports whether data is a decimal number in the form of Kafka's IntegerSerializer or LongSerializer.
func isInteger(data []byte, decimal string) bool {
	var buffer [20]byte
	switch len(data) {
	case 4:
		return string(strconv.AppendInt(buffer[:0], int64(int32(binary.BigEndian.Uint32(data))), 10)) == decimal
	case 8:
		return string(strconv.AppendInt(buffer[:0], int64(binary.BigEndian.Uint64(data)), 10)) == decimal
	}
	return false
}

// timeParts matches a timestamp as in RFC 3339. Its groups leave out the zeros that end the fraction of a second.
var timeParts = regexp.MustCompile(`^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d*?)0*)?(Z|[-+]\d\d:\d\d)?$`)

// isSameTime reports whether two timestamps differ only in the number of digits after the seconds.
func isSameTime(a []byte, b string) bool {
	const seconds = len("2006-01-02T15:04:05")
	if len(a) < seconds || len(b) < seconds || b[10] != 'T' || string(a[:seconds]) != b[:seconds] {
		return false
	}
	x, y := timeParts.FindStringSubmatch(string(a)), timeParts.FindStringSubmatch(b)
	return x != nil && y != nil && x[2] == y[2] && x[3] == y[3]
}
