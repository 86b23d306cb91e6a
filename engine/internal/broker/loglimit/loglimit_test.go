package loglimit

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestLimitsEachMessageAndCountsDroppedLines(t *testing.T) {
	for _, step := range []time.Duration{Interval, -time.Hour} {
		var out strings.Builder
		now := time.Unix(1e9, 0)
		logger := New(slog.New(slog.NewTextHandler(&out, nil)), func() time.Time { return now })
		for i := range Burst + 7 {
			logger.With("attempt", i).Warn("frequent")
		}
		logger.Info("rare")
		assert.Equal(t, Burst, strings.Count(out.String(), "msg=frequent"))
		assert.Contains(t, out.String(), "msg=rare\n")

		out.Reset()
		now = now.Add(step)
		logger.Warn("frequent")
		logger.Warn("frequent")
		assert.Regexp(t, `msg=frequent suppressed=7\n.*msg=frequent\n$`, out.String())
	}
}

func TestMute(t *testing.T) {
	var out strings.Builder
	muted := true
	logger := Mute(slog.New(slog.NewTextHandler(&out, nil)), func() bool { return muted })

	logger.With("attempt", 1).Error("dropped")
	assert.Empty(t, out.String())

	muted = false
	logger.Error("kept")
	assert.Contains(t, out.String(), "msg=kept\n")
}
