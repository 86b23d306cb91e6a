// Package audit logs authentication failures, denied requests and administrative changes in one format for all protocols.
package audit

import (
	"encoding/json"
	"log/slog"
	"strings"
	"time"

	"logbook/engine/internal/broker/loglimit"
)

// Caller identifies a client. It has the same fields as service.Caller, so one can be converted to the other.
type Caller struct {
	User, Host string
	Root       bool // the client authenticated with the shared secret (LOGBOOK_TOKEN), not as a user

	Subject, KafkaSubject string // the client certificate's subject DN, as formatted by Go and by Kafka
}

func (c Caller) principal() string {
	if c.Root {
		return "token"
	}
	return "User:" + truncate(c.User)
}

// Log is a rate-limited audit log.
type Log struct {
	logger *slog.Logger
	isUser func(name string) bool
}

// New returns a log for the clients of one protocol. isUser reports whether a user exists.
func New(logger *slog.Logger, protocol string, isUser func(name string) bool) Log {
	return Log{loglimit.New(logger.With("protocol", protocol), time.Now), isUser}
}

// AuthenticationFailed logs a failed login. user is the name that the client claimed. It is logged
// only if that user exists, because clients send tokens and passwords in its place by mistake.
func (l Log) AuthenticationFailed(user, remote, reason string) {
	if user != "" && !l.isUser(user) {
		user = "(unknown)"
	}
	l.logger.Warn("authentication failed", "user", truncate(user), "remote", remote, "reason", reason)
}

// Denied logs a request that the caller has no permission for.
func (l Log) Denied(c Caller, operation, resource string) {
	l.logger.Warn("request denied", "principal", c.principal(), "host", c.Host, "operation", operation, "resource", truncate(resource))
}

// Changed logs the outcome of an administrative request. The action argument must be a constant string, because each
// distinct action has its own rate limit. The details argument is logged as JSON and must not contain secrets.
func (l Log) Changed(c Caller, action string, details any, err error) {
	text, isText := details.(string)
	if !isText {
		encoded, _ := json.Marshal(details) // on failure, log the line without details
		text = string(encoded)
	}
	attrs := []any{"principal", c.principal(), "host", c.Host, "details", truncate(text)}
	// A request that timed out is logged as failed, even if its change takes effect later.
	if err != nil {
		l.logger.Info("admin: "+action+" failed", append(attrs, "error", truncate(err.Error()))...)
		return
	}
	l.logger.Info("admin: "+action, attrs...)
}

// truncate limits the length of client-supplied text before it is logged.
func truncate(s string) string {
	const limit = 2000
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "..."
}
