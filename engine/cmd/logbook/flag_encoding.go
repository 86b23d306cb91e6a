package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// encoding is the value of --encoding: text (verbatim), hex or base64.
type encoding string

func (e *encoding) String() string { return string(*e) }

func (e *encoding) Type() string { return "string" }

func (e *encoding) Set(v string) error {
	switch name := strings.ToLower(strings.TrimSpace(v)); name {
	case "text", "hex", "base64":
		*e = encoding(name)
		return nil
	}
	return fmt.Errorf("the encoding must be text, hex or base64")
}

func (e encoding) encode(b []byte) string {
	switch e {
	case "hex":
		return hex.EncodeToString(b)
	case "base64":
		return base64.StdEncoding.EncodeToString(b)
	}
	return string(b)
}

// fromBase64 decodes standard or URL-safe base64, with or without padding.
func fromBase64(b []byte) ([]byte, error) {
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

func (e encoding) decode(b []byte) ([]byte, error) {
	switch e {
	case "hex":
		out, err := hex.AppendDecode([]byte{}, b)
		if err != nil {
			err = errors.New("expected two hex digits per byte, such as 00ff, without a prefix or spaces")
		}
		return out, err
	case "base64":
		return fromBase64(b)
	}
	return b, nil
}
