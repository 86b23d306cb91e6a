package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/wire"
)

// Broker 3 has one replica of topic a, which can move, and one of topic b, which cannot.
func TestRefusedDrainPrintsItsMoves(t *testing.T) {
	t.Parallel()
	drain := func(t *testing.T, options string, topics ...string) ending {
		cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
		flags := " --timeout 1m -b " + cluster.Server(1).Address()
		for _, topic := range topics {
			mustRunCommand(t, "", "topic create "+topic+flags)
		}

		end := runCommand(t.Context(), nil, io.Discard, "cluster drain 3"+options+flags)
		assert.Equal(t, exitFailed, end.code)
		assert.Contains(t, end.stderr, "cannot move b/0")
		return end
	}

	t.Run("text", func(t *testing.T) {
		t.Parallel()
		end := drain(t, "", "a -p 3 -r 1", "b -r 3")
		assert.Regexp(t, `^reassigning a/\d from 3 to [12]\n$`, end.stdout)
	})

	t.Run("JSON", func(t *testing.T) {
		t.Parallel()
		end := drain(t, " --json", "a -p 3 -r 1", "b -r 3")

		var moves []wire.Move
		require.NoError(t, json.Unmarshal([]byte(end.stdout), &moves))
		require.Len(t, moves, 1)
		assert.Equal(t, "a", moves[0].Topic)
		assert.Equal(t, []wire.BrokerID{3}, moves[0].From)
	})

	t.Run("no move", func(t *testing.T) {
		t.Parallel()
		assert.Empty(t, drain(t, "", "b -r 3").stdout)
	})
}

// secondMove is a broker log that calls a function when the second reassignment is logged.
type secondMove struct {
	call  func()
	moves atomic.Int32
}

func (w *secondMove) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(`"admin: reassign"`)) && w.moves.Add(1) == 2 {
		w.call()
	}
	return len(line), nil
}

func TestInterruptedDrainPrintsItsMoves(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()

	logger := slog.New(slog.NewTextHandler(&secondMove{call: interrupt}, nil))
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Logger: logger})
	flags := " --timeout 1m -b " + cluster.Server(1).Address()
	mustRunCommand(t, "", "topic create a -p 12 -r 1"+flags)

	end := runCommand(ctx, nil, io.Discard, "cluster drain 3"+flags)
	assert.True(t, end.interrupted, end.stderr)
	assert.Contains(t, end.stderr, requestAdvice)

	// The response to the second request may or may not have arrived.
	assert.Regexp(t, `^(reassigning a/\d+ from 3 to [12]\n){1,2}$`, end.stdout)
}
