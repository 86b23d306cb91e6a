package server

import (
	"encoding/json"
	"fmt"
	"net/http"
)

// Health is the response body of GET /api/health and GET /api/ready.
type Health struct {
	Status   string   `json:"status" doc:"ok, or degraded if there are problems"`
	Service  string   `json:"service" doc:"LOGBOOK_APP_NAME"`
	Problems []string `json:"problems,omitempty" doc:"description of each problem"`
}

// Problems lists the broker's health problems: controller errors and failed replicas.
func (b *Server) Problems() []string { return append(b.controllerProblems(), b.replicaProblems()...) }

// publicProblems lists the broker's problems for the unauthenticated health endpoints. When ACLs are enforced, it
// reports the number of failed replicas instead of their errors, which would reveal topic names.
func (b *Server) publicProblems() []string {
	replicas := b.replicaProblems()
	if len(replicas) > 0 && b.service.Guarded() {
		replicas = []string{fmt.Sprintf("failed replicas: %d; see the broker's log", len(replicas))}
	}
	return append(b.controllerProblems(), replicas...)
}

func (b *Server) controllerProblems() []string {
	if problem := b.service.ControllerProblem(); problem != "" {
		return []string{problem}
	}
	return nil
}

func (b *Server) replicaProblems() []string {
	var out []string
	for _, p := range b.service.Unusable() {
		out = append(out, fmt.Sprintf("%s: %v", p, b.service.Problem(p)))
	}
	for p, status := range b.service.Replicas() {
		if status.Problem != nil && b.service.Problem(p) == nil {
			out = append(out, fmt.Sprintf("%s: %v", p, status.Problem))
		}
	}
	return out
}

// Health answers GET /api/health with 200 as long as the process runs.
func (b *Server) Health(s Settings) http.Handler {
	return s.healthHandler(b.publicProblems, http.StatusOK)
}

// Ready answers GET /api/ready with 200 if the broker has no problems, and with 503 otherwise.
func (b *Server) Ready(s Settings) http.Handler {
	return s.healthHandler(b.publicProblems, http.StatusServiceUnavailable)
}

// Health returns the handler that serves GET /api/health during startup, before the broker has opened its logs.
func (s Settings) Health() http.Handler {
	return s.healthHandler(func() []string { return nil }, http.StatusOK)
}

func (s Settings) healthHandler(problems func() []string, degradedStatus int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		h := Health{Status: "ok", Service: s.AppName, Problems: problems()}
		w.Header().Set("Content-Type", "application/json")
		if len(h.Problems) > 0 {
			h.Status = "degraded"
			w.WriteHeader(degradedStatus)
		}
		_ = json.NewEncoder(w).Encode(h) // ignore the error: the client may have disconnected
	})
}
