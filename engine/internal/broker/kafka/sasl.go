package kafka

import (
	"bytes"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/xdg-go/scram"

	"logbook/engine/internal/broker/access"
	"logbook/engine/metadata"
)

const plain = "PLAIN"

// errRevoked closes a connection. A client whose password is still valid connects again.
var errRevoked = protocolErrorf("kafka: the connection's user was deleted, or has a new password")

// mechanisms are the SASL mechanisms that clients can use.
var mechanisms = []string{plain, string(metadata.ScramSHA256), string(metadata.ScramSHA512)}

// scramHashes maps each SCRAM mechanism to its hash function.
var scramHashes = map[string]scram.HashGeneratorFcn{
	string(metadata.ScramSHA256): scram.SHA256,
	string(metadata.ScramSHA512): scram.SHA512,
}

// handleSASLHandshake serves SaslHandshake (KIP-43). With v0, the client then sends raw SASL tokens. With v1, it wraps
// them in SaslAuthenticate requests.
func (c *conn) handleSASLHandshake(q *kmsg.SASLHandshakeRequest) *kmsg.SASLHandshakeResponse {
	r := q.ResponseKind().(*kmsg.SASLHandshakeResponse)
	r.SupportedMechanisms = mechanisms
	c.mechanism, c.scram = "", nil
	if q.Mechanism == plain {
		c.mechanism = plain
		return r
	}
	hash, known := scramHashes[q.Mechanism]
	if !known {
		r.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		return r
	}
	server, err := hash.NewServer(func(user string) (scram.StoredCredentials, error) {
		kept, login, ok := c.f.svc.Access().Credential(user, metadata.Mechanism(q.Mechanism))
		if !ok {
			return scram.StoredCredentials{}, errors.New("SCRAM authentication failed: no such user")
		}
		c.scramLogin = login
		return scram.StoredCredentials{
			Salt: string(kept.Salt), Iters: kept.Iterations, StoredKey: kept.StoredKey, ServerKey: kept.ServerKey,
		}, nil
	})
	if err != nil {
		r.ErrorCode = kerr.UnknownServerError.Code
		return r
	}
	c.mechanism, c.scram = q.Mechanism, server.NewConversation()
	return r
}

// handleSASLAuthenticate serves SaslAuthenticate (KIP-152), which is one step of a PLAIN or SCRAM (KIP-84) exchange.
func (c *conn) handleSASLAuthenticate(req kmsg.Request) (kmsg.Response, error) {
	q := req.(*kmsg.SASLAuthenticateRequest)
	r := q.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	refuse := func(code int16, reason string) (kmsg.Response, error) {
		r.ErrorCode, r.ErrorMessage = code, &reason
		c.mechanism, c.scram = "", nil
		return r, nil
	}
	var user string
	var err error
	caller, login := c.caller, c.login
	switch {
	case c.mechanism == "":
		return refuse(kerr.IllegalSaslState.Code, "SaslAuthenticate must be preceded by SaslHandshake")
	case c.scram != nil:
		var say string
		say, err = c.scram.Step(string(q.SASLAuthBytes))
		r.SASLAuthBytes = []byte(say)
		if err == nil && !c.scram.Done() {
			return r, nil
		}
		user = c.scram.Username()
		if err == nil && !c.scram.Valid() {
			err = errors.New("the SCRAM exchange is malformed")
		}
		caller.User, login = user, c.scramLogin
	default:
		user, err = c.authenticatePlain(q.SASLAuthBytes, &caller, &login)
	}
	if err != nil {
		reason := c.mechanism + ": invalid user name or password"
		if c.scram != nil && strings.Contains(err.Error(), "nonce") { // match the text, because the SCRAM library has no sentinel error for a wrong nonce
			reason = c.mechanism + ": the client returned the wrong nonce, as librdkafka before 2.6.1 does; upgrade it, or use PLAIN over TLS"
		}
		c.f.audit.AuthenticationFailed(user, c.net.RemoteAddr().String(), reason)
		r.SASLAuthBytes = nil
		return refuse(kerr.SaslAuthenticationFailed.Code, reason)
	}
	c.authenticated, c.caller, c.login = true, caller, login
	c.mechanism, c.scram = "", nil
	return r, nil
}

const maxSASLToken = 64 << 10

// exchangeRawTokens completes the exchange after SaslHandshake v0. Its tokens have a length prefix and no Kafka header,
// so the only way to report a failure is to close the connection.
func (c *conn) exchangeRawTokens() error {
	for c.mechanism != "" {
		c.resetReadDeadline(true)
		var size uint32
		if err := binary.Read(c.in, binary.BigEndian, &size); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if size > maxSASLToken {
			return protocolErrorf("kafka: a SASL token has %d bytes; the limit is %d", size, maxSASLToken)
		}
		q := &kmsg.SASLAuthenticateRequest{SASLAuthBytes: make([]byte, size)}
		if _, err := io.ReadFull(c.in, q.SASLAuthBytes); err != nil {
			return err
		}
		resp, err := c.handleSASLAuthenticate(q)
		if err != nil {
			return err
		}
		r := resp.(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 {
			return protocolErrorf("kafka: %s", *r.ErrorMessage)
		}
		token := append(binary.BigEndian.AppendUint32(nil, uint32(len(r.SASLAuthBytes))), r.SASLAuthBytes...)
		s := &pendingResponse{frame: [][]byte{token}}
		c.out.enqueue(s)
		if err := c.out.write(s); err != nil {
			return err
		}
	}
	return nil
}

// authenticatePlain verifies SASL/PLAIN credentials (RFC 4616) and records the client's identity. The broker's shared
// secret (Config.Token) is accepted as the password for any user name.
func (c *conn) authenticatePlain(
	message []byte, caller *access.Caller, login *access.Login,
) (user string, err error) {
	parts := bytes.Split(message, []byte{0})
	if len(parts) != 3 {
		return "", errors.New("malformed PLAIN message: expected identity, user name and password separated by NUL bytes")
	}
	user = string(parts[1])
	token := c.f.cfg.Token
	if token != "" && subtle.ConstantTimeCompare(parts[2], []byte(token)) == 1 {
		caller.Root = true
		return user, nil
	}

	proven, ok := c.f.svc.Access().LogIn(user, string(parts[2]))
	switch {
	case ok:
		caller.User, *login = user, proven
	// If the listener does not require authentication, an unknown user is accepted as anonymous.
	case token == "" && !c.f.requiresAuth(c.listener) && !c.f.svc.Access().HasUser(user):
	default:
		return user, errors.New("SASL/PLAIN authentication failed: unknown user or invalid password")
	}
	return user, nil
}
