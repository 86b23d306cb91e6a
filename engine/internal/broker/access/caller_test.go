package access

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCertificateUsersAlsoHaveKafkasName(t *testing.T) {
	der, err := asn1.Marshal(pkix.RDNSequence{
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: "alice"}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 10}, Value: " Acme, Inc."}},
		{{Type: asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 25}, Value: "acme"}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 5}, Value: "7"}},
	})
	require.NoError(t, err)
	c := Caller{User: "CN=alice", Subject: "CN=alice", KafkaSubject: formatSubject(der)}
	require.Equal(t, []string{"CN=alice", `2.5.4.5=#130137,DC=acme,O=\ Acme\, Inc.,CN=alice`}, c.names())
	c.User = "bob" // simulate a client that presents a certificate and then also logs in with a password
	require.Equal(t, []string{"bob"}, c.names())
}
