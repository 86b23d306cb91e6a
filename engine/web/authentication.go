package web

import (
	"context"
	"crypto/subtle"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/broker/audit"
	"logbook/engine/server"
	"logbook/engine/service"
)

// caller is the identity and credentials of an HTTP client.
type caller struct {
	access.Caller
	name, secret string
	remote       string // host:port
}

type callerKey struct{}

// callerOf returns the caller stored in a request's context.
func callerOf(ctx context.Context) caller {
	c, _ := ctx.Value(callerKey{}).(caller)
	return c
}

// withAuthentication requires a password if the broker has a token, requires users or enforces
// ACLs. Otherwise it requires a client certificate if the broker's other ports do. The health and
// readiness checks are exempt.
func withAuthentication(
	next http.Handler, s server.Settings, svc *service.Service, logger *slog.Logger,
) http.Handler {
	log := audit.New(logger, "http", svc.Access().HasUser)
	needsPassword := s.Token != "" || s.Authenticate || len(s.SuperUsers) > 0
	needsCertificate := s.TLSClientCA != "" && !s.TLSExternalOnly

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		c := caller{User: access.Anonymous, Host: host, remote: r.RemoteAddr}

		switch {
		case r.URL.Path == "/api/health" || r.URL.Path == "/api/ready":
		case needsPassword:
			if c.logIn(r, s.Token, svc) {
				break
			}
			// A browser always makes its first request without credentials, which is no failure.
			if r.Header.Get("Authorization") != "" {
				log.AuthenticationFailed(c.name, r.RemoteAddr, "wrong token, name or password")
			}
			w.Header().Set("WWW-Authenticate",
				`Basic realm="logbook: a user's name and password, or the token as the password"`)
			writeError(w, r, "authentication required: give a user name and password, "+
				"or the cluster token as a bearer token or password", http.StatusUnauthorized)
			return
		case needsCertificate && (r.TLS == nil || len(r.TLS.VerifiedChains) == 0):
			log.AuthenticationFailed("", r.RemoteAddr, "no client certificate")
			writeError(w, r, "authentication required: present a client certificate from the "+
				"authority in the broker's LOGBOOK_TLS_CLIENT_CA", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, c)))
	})
}

// logIn takes the credentials from a request, and reports whether they are a user's name and
// password, or the token. The token is a bearer token, or the password of any user name.
func (c *caller) logIn(r *http.Request, token string, svc *service.Service) bool {
	scheme, bearer, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if strings.EqualFold(scheme, "Bearer") {
		c.secret = bearer
	} else {
		c.name, c.secret, _ = r.BasicAuth()
	}

	c.Root = token != "" && subtle.ConstantTimeCompare([]byte(c.secret), []byte(token)) == 1
	if c.Root {
		return true
	}

	c.User = c.name
	_, ok := svc.Access().LogIn(c.name, c.secret)
	return ok
}
