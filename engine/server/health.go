package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/schedule"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// Health is the response body of GET /api/health and GET /api/ready.
type Health struct {
	Status   string   `json:"status" doc:"ok, or degraded if there are problems"`
	Service  string   `json:"service" doc:"LOGBOOK_APP_NAME"`
	Problems []string `json:"problems,omitempty" doc:"description of each problem"`
}

// Problems lists the broker's health problems: controller errors and failed replicas.
func (b *Server) Problems() []string { return append(b.controllerProblems(), b.replicaProblems()...) }

// publicProblems lists the broker's problems for the health endpoints, which anyone may call. If
// the broker authenticates its clients, it leaves out the errors, which name topics and files.
func (b *Server) publicProblems(s Settings) (problems []string) {
	if s.Token == "" && !s.Authenticate && s.TLSClientCA == "" && !b.service.Access().EnforcesACLs() {
		return b.Problems()
	}

	const details = "see the broker's log, or GET /api/v1/problems with credentials"
	switch problem := b.service.ControllerProblem(); problem {
	case "":
	case b.service.ContactProblem():
		problems = append(problems, problem)
	default:
		problems = append(problems, "the broker's disk or controller has failed; "+details)
	}

	if n := len(b.replicaProblems()); n > 0 {
		problems = append(problems, fmt.Sprintf("failed replicas: %d; %s", n, details))
	}
	return problems
}

func (b *Server) controllerProblems() []string {
	if problem := b.service.ControllerProblem(); problem != "" {
		return []string{problem}
	}
	return nil
}

func (b *Server) replicaProblems() []string {
	if b.service.Offline() != nil {
		return nil // the controller's problem covers them all, and a hung disk can block a replica
	}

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
	return s.healthHandler(func() ([]string, bool) { return b.publicProblems(s), true })
}

// Ready answers GET /api/ready. The status is 503 if the broker has no controller, has a disk error, or has not caught up
// with the other brokers since it started. Otherwise it is 200, even if the body lists a problem of some replica.
func (b *Server) Ready(s Settings) http.Handler {
	return s.healthHandler(func() ([]string, bool) {
		problems, caughtUp := b.publicProblems(s), b.checkCaughtUp()
		controlled := b.service.ControllerProblem() == ""
		if controlled && !caughtUp {
			problems = append(problems, fmt.Sprintf("replicas that have not caught up since the broker started: %d", b.countLagging()))
		}
		return problems, controlled && caughtUp && !b.hasDiskError()
	})
}

// hasDiskError reports whether an I/O error keeps a log from opening or accepting writes. Unlike corruption, it is likely
// to affect the broker's other logs too.
func (b *Server) hasDiskError() bool {
	return slices.ContainsFunc(b.service.Unusable(), func(p service.Partition) bool {
		err := b.service.Problem(p)
		return fault.Is[*commitlog.PoisonedError](err) || fault.Is[*node.OpenReplicaError](err)
	})
}

// checkCaughtUp reports whether the broker has been in sync with the others at some time since it started. Until then, a
// rolling restart must not stop the next broker. Falling behind later is no reason to keep clients away.
func (b *Server) checkCaughtUp() bool {
	if !b.caughtUp.Load() && b.service.ControllerProblem() == "" && b.countLagging() == 0 {
		b.caughtUp.Store(true)
	}
	return b.caughtUp.Load()
}

// awaitCaughtUp notices the moment at which the broker catches up, whether or not a probe asks then.
func (b *Server) awaitCaughtUp() {
	for !b.checkCaughtUp() {
		if schedule.Sleep(b.ctx, 250*time.Millisecond) != nil {
			return
		}
	}
}

// countLagging counts the replicas that are not ready to take over from another broker. It omits a partition without a
// leader, which may be waiting for a broker that starts only when this one is ready.
func (b *Server) countLagging() (n int) {
	manual := b.service.Controller() == "manual" // only an operator adds replicas to the ISR
	for p, a := range b.service.Image().Assignments() {
		adding := len(a.Target) > 0 && !slices.Contains(a.Origin, b.cfg.ID)
		if !slices.Contains(a.Replicas, b.cfg.ID) || a.Leader == replica.None || len(a.Replicas) == 1 || adding {
			continue
		}
		if b.service.Problem(p) != nil || (!manual && !slices.Contains(a.ISR, b.cfg.ID)) {
			n++
		}
	}
	return n
}

// Health returns the handler that serves GET /api/health during startup, before the broker has opened its logs.
func (s Settings) Health() http.Handler {
	return s.healthHandler(func() ([]string, bool) { return nil, true })
}

func (s Settings) healthHandler(check func() (problems []string, ok bool)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		problems, ok := check()
		h := Health{Status: "ok", Service: s.AppName, Problems: problems}
		w.Header().Set("Content-Type", "application/json")
		if len(problems) > 0 || !ok {
			h.Status = "degraded"
		}
		if !ok {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_ = json.NewEncoder(w).Encode(h) // ignore the error: the client may have disconnected
	})
}
