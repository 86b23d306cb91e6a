package recordjson

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// jsonBytes encodes bytes as null, as a string if they are valid UTF-8, or else as {"base64":"…"}.
type jsonBytes []byte

func (b jsonBytes) MarshalJSON() ([]byte, error) {
	switch {
	case b == nil:
		return []byte("null"), nil
	case utf8.Valid(b):
		var out bytes.Buffer
		e := json.NewEncoder(&out)
		e.SetEscapeHTML(false)
		err := e.Encode(string(b))
		return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
	}
	return json.Marshal(map[string]string{"base64": base64.StdEncoding.EncodeToString(b)})
}

func (b *jsonBytes) UnmarshalJSON(data []byte) error {
	*b = nil
	switch data[0] {
	case 'n':
		return nil
	case '"':
		if !utf8.Valid(data) {
			return b.unquoteBinary(data[1 : len(data)-1])
		}
		var s string
		err := json.Unmarshal(data, &s)
		if err == nil && strings.ContainsRune(s, utf8.RuneError) && !bytes.Contains(bytes.ToLower(data), []byte(`\ufffd`)) &&
			!bytes.ContainsRune(data, utf8.RuneError) {
			err = errors.New("a string in the JSON record has an unpaired surrogate, such as \\ud800")
		}
		*b = []byte(s)
		return err
	case '{':
		var coded map[string]json.RawMessage
		if err := json.Unmarshal(data, &coded); err != nil || len(coded) != 1 || coded["base64"] == nil {
			break
		}
		var text *string
		if err := json.Unmarshal(coded["base64"], &text); err == nil && text != nil {
			if raw, err := DecodeBase64([]byte(*text)); err == nil {
				*b = raw
				return nil
			}
		}
		return errors.New(`cannot decode a {"base64": ...} object in the JSON record: the base64 field is not valid base64`)
	}
	var text bytes.Buffer // any other JSON value is stored as compact JSON text
	err := json.Compact(&text, data)
	*b = text.Bytes()
	return err
}

// unquoteBinary decodes the content of a JSON string, keeping the bytes that encoding/json would replace with U+FFFD.
func (b *jsonBytes) unquoteBinary(text []byte) error {
	for len(text) > 0 {
		n := 0
		for n < len(text) && text[n] < utf8.RuneSelf {
			n++
		}
		var ascii string
		if err := json.Unmarshal(fmt.Appendf(nil, `"%s"`, text[:n]), &ascii); err != nil {
			return err
		}
		end := min(n+1, len(text))
		*b, text = append(append(*b, ascii...), text[n:end]...), text[end:]
	}
	return nil
}

// DecodeBase64 decodes standard or URL-safe base64, with or without padding.
func DecodeBase64(b []byte) ([]byte, error) {
	digits := base64.RawStdEncoding
	if bytes.ContainsAny(b, "-_") {
		digits = base64.RawURLEncoding
	}
	// The raw decoder takes no padding, so strip valid padding. Invalid padding is left in place, which makes decoding
	// fail.
	plain := bytes.TrimRight(b, "=")
	if padding := len(b) - len(plain); padding > 2 || padding > 0 && len(b)%4 != 0 {
		plain = b
	}
	return digits.AppendDecode([]byte{}, plain)
}
