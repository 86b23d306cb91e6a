package main

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"logbook/engine/internal/clients/recordjson"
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

func (e encoding) decode(b []byte) ([]byte, error) {
	switch e {
	case "hex":
		out, err := hex.AppendDecode([]byte{}, b)
		if err != nil {
			err = errors.New("expected two hex digits per byte, such as 00ff, without a prefix or spaces")
		}
		return out, err
	case "base64":
		return recordjson.DecodeBase64(b)
	}
	return b, nil
}
