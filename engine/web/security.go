package web

import (
	"encoding/json"
	"mime"
	"net"
	"net/http"
	"slices"
	"strings"

	"logbook/engine/server"
)

// withSecurityHeaders sets the browser security headers, and rejects unknown Host headers to prevent DNS rebinding.
func withSecurityHeaders(next http.Handler, s server.Settings) http.Handler {
	known := []string{"localhost", s.Host}
	for _, address := range []string{s.Advertise, s.KafkaAdvertise} {
		if host, _, err := net.SplitHostPort(address); err == nil {
			known = append(known, host)
		}
	}
	known = append(known, s.WebHosts...)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		// Make browsers revalidate cached files, so that an old web UI is not used with an upgraded API.
		h.Set("Cache-Control", "no-cache")
		if strings.HasPrefix(r.URL.Path, apiPath) {
			h.Set("Cache-Control", "no-store")
		}
		policy := "default-src 'self'; frame-ancestors 'none'; form-action 'none'; base-uri 'none'"
		if strings.HasPrefix(r.URL.Path, "/docs/") {
			policy += "; script-src 'self' 'unsafe-inline'; style-src 'self' 'unsafe-inline'; img-src 'self' data:" // Swagger UI uses inline scripts and styles
		} else {
			policy += "; object-src 'none'; require-trusted-types-for 'script'; trusted-types 'none'" // Trusted Types: block innerHTML and similar XSS sinks
		}
		h.Set("Content-Security-Policy", policy)
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
		if net.ParseIP(host) == nil && !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, host) }) {
			writeError(w, r, "unknown Host header; add the host name to LOGBOOK_WEB_HOSTS", http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// apiPath is the path prefix of the API.
const apiPath = "/api/v1/"

// withCSRFProtection rejects cross-site API requests, so that a malicious page cannot use a visitor's cached
// credentials or network access. Non-browser clients pass this check, because they send no Origin or Sec-Fetch-Site
// header. It also rejects API writes whose body is not JSON and, if readOnly is set, all API writes.
func withCSRFProtection(next http.Handler, readOnly bool) http.Handler {
	protection := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reads := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
		if !strings.HasPrefix(r.URL.Path, apiPath) {
			next.ServeHTTP(w, r) // routes outside the API change nothing, so they need no CSRF check
			return
		}
		site, mode := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Sec-Fetch-Mode")
		embedded := site != "" && site != "same-origin" && site != "none" && mode != "navigate"
		kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
		switch {
		case protection.Check(r) != nil || embedded:
			writeProblem(w, http.StatusForbidden, "cross-origin request rejected; use the broker's own web UI or a non-browser client")
		case !reads && readOnly:
			writeProblem(w, http.StatusForbidden, "the HTTP API is read-only because LOGBOOK_WEB_READ_ONLY is set; use the logbook command")
		case !reads && r.ContentLength != 0 && kind != "application/json":
			writeProblem(w, http.StatusUnsupportedMediaType, "the body must be JSON, with the header Content-Type: application/json")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// writeError sends an error response: RFC 9457 JSON on API paths, and plain text elsewhere.
func writeError(w http.ResponseWriter, r *http.Request, detail string, status int) {
	if strings.HasPrefix(r.URL.Path, apiPath) {
		writeProblem(w, status, detail)
		return
	}
	http.Error(w, detail, status)
}

// writeProblem responds with a problem document (RFC 9457).
func writeProblem(w http.ResponseWriter, status int, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	// Encode fails only if the client has disconnected.
	_ = json.NewEncoder(w).Encode(map[string]any{"title": http.StatusText(status), "status": status, "detail": detail})
}
