package kafka

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// protocolError is a client error that the Kafka protocol has no response for. The broker closes the connection.
type protocolError struct{ error }

func protocolErrorf(format string, args ...any) error {
	return protocolError{fmt.Errorf(format, args...)}
}

func (e protocolError) Unwrap() error { return e.error }

// logLimiter limits each distinct log message to once a minute.
type logLimiter struct {
	mu         sync.Mutex
	lastLogged map[string]time.Time
}

// maxLimiterKeys limits how many distinct log messages the rate limiter tracks, because messages can contain values
// that clients choose.
const maxLimiterKeys = 100

func (r *logLimiter) allow(reason string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); now.Sub(r.lastLogged[reason]) >= time.Minute {
		if r.lastLogged == nil || len(r.lastLogged) >= maxLimiterKeys {
			r.lastLogged = map[string]time.Time{}
		}
		r.lastLogged[reason] = now
		return true
	}
	return false
}

// logDisconnect logs why a connection closed. Protocol errors are warnings, because the client gets no explanation.
func (f *Server) logDisconnect(c *conn, err error) {
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		err = protocolErrorf("kafka: the client does not use TLS, but this listener requires it; set security.protocol=SSL or SASL_SSL")
	}
	log := f.cfg.Logger.Debug
	if _, ok := errors.AsType[protocolError](err); ok && f.warnings.allow(err.Error()) {
		log = f.cfg.Logger.Warn
	}
	log("Kafka connection closed", "remote", c.net.RemoteAddr().String(), "client", c.clientID, "error", err)
}

// detectOtherProtocol returns an error if the first bytes look like TLS or HTTP.
func detectOtherProtocol(first [4]byte) error {
	switch {
	case first[0] == 0x16 && first[1] == 3:
		return protocolErrorf("kafka: the client uses TLS, but this listener does not; enable it with LOGBOOK_TLS_CERT and LOGBOOK_TLS_KEY")
	case slices.Contains([]string{"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI"}, string(first[:])):
		return protocolErrorf("kafka: received an HTTP request on the Kafka port; the web UI is on LOGBOOK_PORT")
	}
	return nil
}
