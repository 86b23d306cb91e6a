package tlsfiles

import (
	"crypto/tls"
	"net"
)

// ClientSubject returns the subject of the verified certificate that a connection's client has
// presented, as text and in DER. The latter is nil if there is none.
func ClientSubject(nc net.Conn) (subject string, der []byte) {
	if t, ok := nc.(*tls.Conn); ok {
		if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
			return chains[0][0].Subject.String(), chains[0][0].RawSubject
		}
	}
	return "", nil
}
