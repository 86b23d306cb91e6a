package access

import (
	"encoding/asn1"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Anonymous is the user name of unauthenticated clients in ACLs and quotas.
const Anonymous = "ANONYMOUS"

// Caller identifies the client of a request.
type Caller struct {
	User string // authenticated user name, or Anonymous
	Host string // client IP address
	Root bool   // the client authenticated with the cluster's shared secret token, so ACLs do not apply

	Subject, KafkaSubject string // the client certificate's subject DN, as formatted by Go and by Kafka
}

// names returns the user names that ACLs can match for the caller.
func (c Caller) names() []string {
	if c.KafkaSubject != "" && c.User == c.Subject {
		return []string{c.User, c.KafkaSubject}
	}
	return []string{c.User}
}

// NewCaller identifies a client by its address and by the subject of its verified certificate, as
// text and in DER. The latter is nil if the client presented none.
func NewCaller(address net.Addr, subject string, der []byte) Caller {
	host, _, _ := net.SplitHostPort(address.String())
	if der == nil {
		return Caller{User: Anonymous, Host: host}
	}
	return Caller{User: subject, Host: host, Subject: subject, KafkaSubject: formatSubject(der)}
}

// subjectKeywords maps the OIDs of certificate subject attributes to their RFC 2253 keywords, such as CN. An attribute
// without a keyword is formatted as its OID and a hex value.
var subjectKeywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// attributeSET is one component of a certificate subject. Package asn1 decodes it as a SET only because the type name
// ends in SET.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// formatSubject formats a certificate's DER-encoded subject according to RFC 2253, as Kafka does. pkix.Name.String
// would reorder the attributes and use different keywords. The result is empty if the subject is malformed.
func formatSubject(der []byte) string {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(der, &sets); err != nil {
		return ""
	}
	var components []string
	for _, set := range slices.Backward(sets) {
		var attributes []string
		for _, a := range set {
			var text string
			name, known := subjectKeywords[a.Type.String()]
			if _, err := asn1.Unmarshal(a.Value.FullBytes, &text); known && err == nil {
				attributes = append(attributes, name+"="+escapeAttribute(text))
			} else {
				attributes = append(attributes, fmt.Sprintf("%v=#%x", a.Type, a.Value.FullBytes))
			}
		}
		components = append(components, strings.Join(attributes, "+"))
	}
	return strings.Join(components, ",")
}

func escapeAttribute(s string) string {
	var out strings.Builder
	start, end := len(s)-len(strings.TrimLeft(s, " ")), len(strings.TrimRight(s, " "))
	for i, r := range s {
		if i < start || i >= end || strings.ContainsRune(`,=+<>#;"\`, r) {
			out.WriteByte('\\')
		}
		out.WriteRune(r)
	}
	return out.String()
}
