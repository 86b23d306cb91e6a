package oncall

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// logs collects the log lines of all parts of an incident, in order.
type logs struct {
	mu    sync.Mutex
	lines []string
	clock func() string // if set, returns the time with which a line starts
}

func (l *logs) logger(source string) *slog.Logger {
	return slog.New(logHandler{logs: l, source: source})
}

func (l *logs) setClock(clock func() string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock = clock
}

func (l *logs) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.clock != nil {
		line = l.clock() + " " + line
	}
	l.lines = append(l.lines, line)
}

// volatile matches what differs from run to run: ports, and the random part of member IDs.
var volatile = regexp.MustCompile(`(127\.0\.0\.1):\d+|-[A-Z2-7]{12}\b`)

func (l *logs) grep(pattern string) string {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Sprintf("%q is not a regular expression: %v\n", pattern, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var matches []string
	for _, line := range l.lines {
		if line = volatile.ReplaceAllString(line, "$1"); re.MatchString(line) {
			matches = append(matches, line+"\n")
		}
	}
	if len(matches) == 0 {
		return fmt.Sprintf("no log line matches %q\n", pattern)
	}
	return strings.Join(slices.Compact(matches), "")
}

type logHandler struct {
	logs   *logs
	source string
	attrs  string
}

func (logHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (h logHandler) WithGroup(string) slog.Handler                  { return h }

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		h.attrs += " " + a.String()
	}
	return h
}

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	var line strings.Builder
	fmt.Fprintf(&line, "%-10s %-5s %s%s", h.source, r.Level, r.Message, h.attrs)
	for a := range r.Attrs {
		line.WriteString(" " + a.String())
	}
	h.logs.add(line.String())
	return nil
}

// clientLogger passes franz-go's log on to a service's logger.
type clientLogger struct{ log *slog.Logger }

func (clientLogger) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (c clientLogger) Log(level kgo.LogLevel, message string, keyvals ...any) {
	switch level {
	case kgo.LogLevelError:
		c.log.Error("kgo: "+message, keyvals...)
	case kgo.LogLevelWarn:
		c.log.Warn("kgo: "+message, keyvals...)
	default:
		c.log.Info("kgo: "+message, keyvals...)
	}
}
