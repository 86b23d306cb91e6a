package server

import (
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"

	"logbook/engine/replica"
	"logbook/engine/wire"
)

// requiresAuth reports whether clients of the listener must authenticate even if Config.Token is empty.
func (b *Server) requiresAuth(listener string) bool {
	return b.cfg.Authenticate || listener != "" && b.cfg.ExternalAuthenticate
}

// handleHello authenticates the session as a client or a peer.
func (s *session) handleHello(e wire.Envelope) error {
	var h wire.Hello
	if err := json.Unmarshal(e.Payload, &h); err != nil {
		return s.reportFatal(&wire.FrameError{Reason: "malformed hello request", Err: describeTypeError(err)})
	}
	refuse := func(format string, args ...any) error {
		we := &wire.Error{Code: wire.Unauthorized, Message: fmt.Sprintf(format, args...)}
		s.sentFatal = true
		if h.Broker != 0 {
			s.b.inboundRejections.record(s.b, replica.BrokerID(h.Broker), "rejected a connection that claims to be from a peer", we)
		} else {
			s.b.audit.AuthenticationFailed(h.User, s.net.RemoteAddr().String(), we.Message)
		}
		s.replyError(e.ID, we)
		return we
	}
	caller := replica.BrokerID(h.Broker)
	known := s.b.link(caller) != nil
	same := func(token string) bool { return subtle.ConstantTimeCompare([]byte(h.Token), []byte(token)) == 1 }
	isRoot := s.b.cfg.Token != "" && same(s.b.cfg.Token)
	login, isUser := s.b.service.Access().LogIn(h.User, h.Token)
	switch {
	case caller != replica.None && !known:
		return refuse("broker %d is not one of broker %d's peers; check LOGBOOK_PEERS", h.Broker, s.b.cfg.ID)
	case known && s.b.cfg.PeerToken != "":
		if !same(s.b.cfg.PeerToken) {
			return refuse("invalid peer token; set the same LOGBOOK_PEER_TOKEN on all brokers")
		}
	case known && s.b.cfg.Token != "" && !isRoot:
		return refuse("invalid token; set the same LOGBOOK_TOKEN on all brokers")
	case known:
		if err := s.dialBack(caller, h.Nonce); err != nil {
			return refuse("cannot verify that the connection is from broker %d: %v", h.Broker, err)
		}
	case h.User != "" && !isUser && !isRoot:
		return refuse("invalid user name or password")
	case h.User != "":
	case s.b.cfg.Token != "" && h.Token == "":
		return refuse("authentication required: no token was provided")
	case s.b.cfg.Token != "" && !isRoot:
		return refuse("invalid token")
	case s.b.cfg.Token == "" && s.b.requiresAuth(s.listener):
		return refuse("authentication required: provide a user name and password")
	}
	if !known {
		if err := s.refuseIfOffline(e.ID); err != nil {
			return err
		}
	}
	s.authenticated = true
	switch {
	case isRoot:
		s.caller.Root = true
	case isUser:
		s.caller.User = h.User
		s.login.Store(&login)
	}
	s.reply(e.ID, e.Type, wire.HelloReply{Broker: wire.BrokerID(s.b.cfg.ID), Version: wire.Version})
	if known {
		s.slot.Keep()
		s.b.mu.Lock()
		s.peer = replica.BrokerID(h.Broker) // from here on, the connection carries inter-broker messages
		s.b.mu.Unlock()
	}
	return nil
}

// errRevoked closes a session. A client whose password is still valid connects again.
var errRevoked = errors.New("the connection's user was deleted, or has a new password")

// isRevoked reports whether the session has authenticated with a credential that no longer exists.
func (s *session) isRevoked() bool {
	login := s.login.Load()
	return login != nil && s.b.service.Access().IsRevoked(*login)
}
