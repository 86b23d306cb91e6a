package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"logbook/engine/internal/stall"
)

// StrangerError reports a protocol mismatch: the server is not a Logbook broker, or the TLS settings are incompatible.
// It is not retriable.
type StrangerError struct {
	Address string
	Reason  string // diagnosis and suggested fix
	Err     error
}

func (e *StrangerError) Error() string {
	return fmt.Sprintf("wire: %s: %s", e.Address, e.Reason)
}

func (e *StrangerError) Unwrap() error { return e.Err }

// diagnoseMismatch returns a descriptive error if a failed handshake shows that the server is not a broker or has
// incompatible TLS settings. Otherwise it returns nil.
func diagnoseMismatch(address string, err error) error {
	if tl, ok := errors.AsType[*FrameTooLargeError](err); ok {
		switch {
		case tl.Length == 'H'<<24|'T'<<16|'T'<<8|'P':
			return &StrangerError{address, "this is an HTTP server, not a broker; use the native port (LOGBOOK_BROKER_PORT, default 9400)", err}
		case tl.Length>>8 == 0x15_03_01 || tl.Length>>8 == 0x15_03_03: // the bytes read as a length are really the start of a TLS alert
			return &StrangerError{address, "the server requires TLS; connect with --tls, or tls=true in the address", err}
		}
		if head := binary.BigEndian.AppendUint32(nil, tl.Length); !bytes.ContainsFunc(head, func(r rune) bool { return r < ' ' || r > '~' }) {
			return &StrangerError{address, fmt.Sprintf("not a broker: the response is text starting with %q; is it an HTTP server?", head), err}
		}
		return &StrangerError{address, fmt.Sprintf("not a broker: invalid response: %v", err), err}
	}
	if rh, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return &StrangerError{address, "the server does not use TLS; connect without TLS, or enable it on the broker (LOGBOOK_TLS_CERT, LOGBOOK_TLS_KEY)", rh}
	}
	if cv, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &StrangerError{address, "cannot verify the broker's certificate: " + cv.Err.Error() + "; " + certificateAdvice(cv.Err), cv}
	}
	return nil
}

// certificateAdvice suggests a fix for a certificate verification error.
func certificateAdvice(err error) string {
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &name) && len(name.Certificate.DNSNames)+len(name.Certificate.IPAddresses) == 0:
		return "the certificate names no host; reissue it with the broker's names and addresses in subjectAltName"
	case errors.As(err, &name):
		return "connect using a name in the certificate, or add this name to its subjectAltName"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "renew the certificate, or check this machine's clock"
	}
	return "specify the CA certificate that signed it (LOGBOOK_TLS_CA)"
}

// speaksKafka reports whether the server at address responds to a Kafka ApiVersions request.
func (d Dialer) speaksKafka(ctx context.Context, address string) bool {
	ctx, cancel := stall.WithTimeout(ctx, time.Second)
	defer cancel()
	nc, err := d.open(ctx, address)
	if err != nil {
		return false
	}
	defer nc.Close()
	stop := context.AfterFunc(ctx, func() { nc.Close() })
	defer stop()
	const correlation = 0x10900c
	// Build a Kafka ApiVersions v0 request without a client ID.
	request := binary.BigEndian.AppendUint32([]byte{0, 0, 0, 10, 0, 18, 0, 0}, correlation)
	if _, err := nc.Write(append(request, 0xff, 0xff)); err != nil {
		return false
	}
	reply := make([]byte, 8)
	_, err = io.ReadFull(nc, reply)
	return err == nil && binary.BigEndian.Uint32(reply[4:]) == correlation
}
