// Package loglimit rate-limits log lines, so that a failing cluster or a misconfigured client cannot flood the log.
package loglimit

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Each message is logged at most Burst times per Interval.
const (
	Burst    = 20
	Interval = 10 * time.Second
)

// New wraps logger with a separate rate limit for each distinct message. When a message is logged again after some
// repeats were dropped, its "suppressed" attribute says how many.
//
// Messages must be constants, with the details in attributes, because the logger keeps a counter for each distinct
// message.
func New(logger *slog.Logger, now func() time.Time) *slog.Logger {
	l := &limiter{now: now, windows: map[string]*window{}}
	return slog.New(handler{logger.Handler(), l.allow})
}

// Mute wraps logger so that it drops every line while muted returns true.
func Mute(logger *slog.Logger, muted func() bool) *slog.Logger {
	allow := func(string) (bool, int) { return !muted(), 0 }
	return slog.New(handler{logger.Handler(), allow})
}

type limiter struct {
	now     func() time.Time
	mu      sync.Mutex
	windows map[string]*window
}

type window struct {
	start              time.Time
	logged, suppressed int
}

// allow reports whether the message may be logged, and how many repeats were suppressed since it was last logged.
func (l *limiter) allow(message string) (ok bool, suppressed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	w := l.windows[message]
	if w == nil {
		w = &window{start: now}
		l.windows[message] = w
	}
	if now.Sub(w.start).Abs() >= Interval { // use the absolute value, because the clock may have been set back
		w.start, w.logged = now, 0
	}
	if w.logged == Burst {
		w.suppressed++
		return false, 0
	}
	w.logged++
	suppressed, w.suppressed = w.suppressed, 0
	return true, suppressed
}

type handler struct {
	slog.Handler
	allow func(message string) (ok bool, suppressed int)
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	ok, suppressed := h.allow(r.Message)
	if !ok {
		return nil
	}
	if suppressed > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("suppressed", suppressed))
	}
	return h.Handler.Handle(ctx, r)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.allow}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.allow}
}
