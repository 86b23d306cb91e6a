// Package tlsfiles loads certificates and keys, builds client TLS configurations, and reads the
// subject of a client's certificate.
package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/shell"
)

// readBlocks reads certificates or keys from a DER or PEM file.
func readBlocks(file string) ([]*pem.Block, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	blocks, begun, reader := parseBlocks(data), countBegun(data), "cat"
	if len(blocks) == 0 { // the whole file may be base64-encoded, as in a Kubernetes secret
		if inside, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(string(data)), "")); err == nil {
			blocks, begun, reader = parseBlocks(inside), countBegun(inside), "base64 -d"
		}
	}

	switch {
	case begun > len(blocks): // pem.Decode skips a block that it cannot read
		return nil, fmt.Errorf("%s has a PEM block that is corrupt or truncated, or is not plain PEM: "+
			"indented, quoted, on one line, in UTF-16 or after a byte-order mark; "+
			"if the block is complete, convert the file with `(umask 077; %s < %s | %s > NEW-FILE)`, "+
			"and use the new file", file, reader, shell.Quote(file), toPlainPEM)
	case len(blocks) > 0:
		return blocks, nil
	case len(bytes.TrimSpace(data)) == 0:
		return nil, fmt.Errorf("%s is empty", file)
	case data[0] == 0x30: // 0x30 starts a DER sequence, so this may be a PKCS #12 file
		return nil, fmt.Errorf("%s is neither PEM nor a DER certificate or key; "+
			"convert a .p12 or .pfx file with `openssl pkcs12 -in %s -nodes -out NEW-FILE`, "+
			"and use the new file", file, shell.Quote(file))
	}
	return nil, fmt.Errorf("%s contains no PEM certificate or key (no -----BEGIN line)", file)
}

// parseBlocks returns the certificates and keys in data.
func parseBlocks(data []byte) (blocks []*pem.Block) {
	if der := parseDER(data); der != nil {
		return []*pem.Block{der}
	}
	for rest := data; ; {
		var b *pem.Block
		if b, rest = pem.Decode(rest); b == nil {
			return blocks
		}
		// Accept OpenSSL's alternative PEM labels for a certificate. Drop the trust settings that follow a
		// "TRUSTED CERTIFICATE".
		if b.Type == "X509 CERTIFICATE" || b.Type == "TRUSTED CERTIFICATE" {
			var cert asn1.RawValue
			if _, err := asn1.Unmarshal(b.Bytes, &cert); err == nil {
				b = &pem.Block{Type: "CERTIFICATE", Bytes: cert.FullBytes}
			}
		}
		blocks = append(blocks, b)
	}
}

// parseDER returns the DER certificate or key in data, or nil if it is neither.
func parseDER(data []byte) *pem.Block {
	if _, err := x509.ParseCertificate(data); err == nil {
		return &pem.Block{Type: "CERTIFICATE", Bytes: data}
	}
	if _, err := x509.ParsePKCS8PrivateKey(data); err == nil {
		return &pem.Block{Type: "PRIVATE KEY", Bytes: data}
	}
	if _, err := x509.ParsePKCS1PrivateKey(data); err == nil {
		return &pem.Block{Type: "RSA PRIVATE KEY", Bytes: data}
	}
	if _, err := x509.ParseECPrivateKey(data); err == nil {
		return &pem.Block{Type: "EC PRIVATE KEY", Bytes: data}
	}
	return nil
}

// beginLine matches the start of a PEM block that is not commented out.
var beginLine = regexp.MustCompile(`(?m)(^|\r)[^#\r\n]*-----BEGIN`)

// countBegun returns how many PEM blocks a person would see in data, which may be UTF-16.
func countBegun(data []byte) int {
	return len(beginLine.FindAll(bytes.ReplaceAll(data, []byte{0}, nil), -1))
}

// toPlainPEM is a shell pipeline that puts each PEM marker and each run of base64 on a line of its
// own, and drops the characters between them.
const toPlainPEM = `LC_ALL=C tr -cd '[:print:]\r\n' | tr '\r' '\n' | ` +
	`sed '/^[^-]*#/d; s/\\[rn]/ /g' | grep -oE -e '-----[A-Z0-9 ]+-----|[A-Za-z0-9+/=]{1,64}'`

func isKey(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }

// KeyPair loads a certificate chain and its private key. The certificates may be in any order.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	none := tls.Certificate{}
	certs, err := readBlocks(certFile)
	if err != nil {
		return none, err
	}
	keys, err := readBlocks(keyFile)
	if err != nil {
		return none, err
	}
	isCert := func(b *pem.Block) bool { return b.Type == "CERTIFICATE" }
	if !slices.ContainsFunc(certs, isCert) {
		if slices.ContainsFunc(certs, isKey) && slices.ContainsFunc(keys, isCert) {
			return none, fmt.Errorf("certificate and key files are swapped: %s contains the key and %s the certificate", certFile, keyFile)
		}
		return none, fmt.Errorf("%s contains no certificate (found: %s)", certFile, strings.ToLower(certs[0].Type))
	}
	at := slices.IndexFunc(keys, isKey)
	if at < 0 {
		return none, fmt.Errorf("%s contains no private key (found: %s)", keyFile, strings.ToLower(keys[0].Type))
	}
	key := keys[at]
	if strings.HasPrefix(key.Type, "ENCRYPTED") || strings.Contains(key.Headers["Proc-Type"], "ENCRYPTED") {
		return none, fmt.Errorf("the key in %s is encrypted with a passphrase; "+
			"decrypt it with `openssl pkey -in %s -out NEW-FILE`, and use the new file",
			keyFile, shell.Quote(keyFile))
	}
	certs = slices.DeleteFunc(certs, func(b *pem.Block) bool { return !isCert(b) })
	// The leaf certificate must come first in the chain. Try each certificate in that position until one matches the key.
	for i := range certs {
		chain := append([]*pem.Block{certs[i]}, slices.Delete(slices.Clone(certs), i, i+1)...)
		var text bytes.Buffer
		for _, b := range chain {
			_ = pem.Encode(&text, b) // writing to a bytes.Buffer cannot fail
		}
		pair, perr := tls.X509KeyPair(text.Bytes(), pem.EncodeToMemory(key))
		if perr == nil {
			return pair, nil
		}
		err = perr
	}
	if strings.Contains(err.Error(), "does not match") {
		return none, fmt.Errorf("the key in %s does not match the certificate in %s", keyFile, certFile)
	}
	return none, fmt.Errorf("cannot load the certificate and key from %s and %s: %w", certFile, keyFile, err)
}

// LoadCAs loads a file of CA certificates.
func LoadCAs(file string) (*x509.CertPool, error) {
	blocks, err := readBlocks(file)
	if err != nil {
		return nil, fmt.Errorf("reading the CA certificates: %w", err)
	}
	pool, found := x509.NewCertPool(), false
	for _, b := range blocks {
		cert, err := x509.ParseCertificate(b.Bytes)
		// Add only the certificates that parse, because a system CA bundle may contain entries that Go does not support.
		if b.Type == "CERTIFICATE" && err == nil {
			pool.AddCert(cert)
			found = true
		}
	}
	if !found {
		return nil, fmt.Errorf("%s contains no valid certificate (found: %s)", file, strings.ToLower(blocks[0].Type))
	}
	return pool, nil
}

// Client returns a client TLS configuration that trusts the CAs in file, or the system's CAs if file is empty.
func Client(file string) (cfg *tls.Config, err error) {
	cfg = &tls.Config{MinVersion: tls.VersionTLS12}
	if file != "" {
		cfg.RootCAs, err = LoadCAs(file)
	}
	return cfg, err
}

// WithCertificate adds a client certificate to cfg. It does nothing if both file names are empty.
func WithCertificate(cfg *tls.Config, certFile, keyFile string) error {
	if certFile == "" && keyFile == "" {
		return nil
	}
	if certFile == "" || keyFile == "" {
		return errors.New("a client certificate needs both a certificate file and a key file; only one was given")
	}
	cert, err := KeyPair(certFile, keyFile)
	if err != nil {
		return fmt.Errorf("loading the client certificate: %w", err)
	}
	cfg.Certificates = []tls.Certificate{cert}
	return nil
}
