package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
)

// inProcessHost is the placeholder host that in-process clients use if the broker has no usable advertised address.
const inProcessHost = "this-broker"

// placeholderAddress reaches the broker from inside its process, even before it listens.
const placeholderAddress = inProcessHost + ":1"

// Inside returns a dial function (client.Options.Dial) for clients that run inside the broker process, such as the
// HTTP API. It reaches this broker through an in-memory pipe, and other brokers over the network.
//
// The broker treats the pipe as a connection from the address remote, such as that of the HTTP caller. Authentication
// and ACLs apply as on any connection.
func (b *Server) Inside(remote string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == placeholderAddress || address == b.InsideAddress() {
			near, far := net.Pipe()
			b.startSession(&inProcessConn{Conn: far, remote: inProcessAddr(remote)}, "")
			return near, nil
		}
		dial := b.cfg.Dial
		if dial == nil {
			dial = (&net.Dialer{}).DialContext
		}
		nc, err := dial(ctx, network, address)
		if err != nil || b.cfg.PeerTLS == nil {
			return nc, err
		}
		cfg := b.cfg.PeerTLS.Clone()
		if cfg.ServerName == "" {
			cfg.ServerName, _, _ = net.SplitHostPort(address)
		}
		tc := tls.Client(nc, cfg)
		if err := tc.HandshakeContext(ctx); err != nil {
			nc.Close()
			return nil, fmt.Errorf("TLS handshake with the broker at %s failed: %w", address, err)
		}
		return tc, nil
	}
}

// InsideAddress returns this broker's address for clients inside the broker process. Dialing it with [Server.Inside]
// opens an in-memory pipe instead of a network connection.
func (b *Server) InsideAddress() string {
	address := b.Address()
	if address == "" {
		return placeholderAddress
	}
	if isWildcard(address) {
		_, port, _ := net.SplitHostPort(address)
		return net.JoinHostPort(inProcessHost, port)
	}
	return address
}

// inProcessConn is an in-process connection that reports the HTTP client's address as its remote address.
type inProcessConn struct {
	net.Conn
	remote inProcessAddr
}

type inProcessAddr string

func (inProcessAddr) Network() string  { return "tcp" }
func (a inProcessAddr) String() string { return string(a) }

func (c *inProcessConn) RemoteAddr() net.Addr { return c.remote }
func (c *inProcessConn) LocalAddr() net.Addr  { return inProcessAddr(placeholderAddress) }
