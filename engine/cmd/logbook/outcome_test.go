package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
)

func TestHelpOutlivesItsReader(t *testing.T) {
	failWith := func(err error, line string) ending {
		return runWithOutput(t.Context(), nil, onWrite(func() error { return err }), io.Discard, line)
	}

	for _, line := range []string{
		"--help", "consume -h", "help", "help topic create", "topic", "help settings", "settings",
	} {
		assert.Equal(t, ending{}, failWith(syscall.EPIPE, line), line)
		assert.Equal(t, exitFailed, failWith(syscall.ENOSPC, line).code, line)
	}
	assert.Equal(t, ending{code: exitFailed}, failWith(syscall.EPIPE, "version"))
}

func TestReport(t *testing.T) {
	const (
		said      = "logbook: interrupted before it finished\n"
		broken    = "logbook: broken\n"
		signaled  = true
		bySignal  = -1
		noMessage = ""
	)
	job := &cobra.Command{Use: "list"}
	server := withRules(&cobra.Command{Use: "serve"}, rules{untilStopped: true})
	other := errors.New("broken")
	canceled := fmt.Errorf("reading: %w", context.Canceled)
	nested := fmt.Errorf("copying: %w", errors.Join(canceled, errors.Join(other, canceled)))

	for name, c := range map[string]struct {
		outcome
		code int
		want string
	}{
		"finished first":      {outcome{job, nil, nil, signaled}, 0, noMessage},
		"cut short":           {outcome{job, canceled, nil, signaled}, bySignal, said},
		"earlier error":       {outcome{job, nested, nil, signaled}, bySignal, broken + said},
		"unwrapped cause":     {outcome{job, other, nil, signaled}, bySignal, broken + said},
		"reader got Ctrl-C":   {outcome{job, syscall.EPIPE, syscall.EPIPE, signaled}, bySignal, said},
		"stopped":             {outcome{server, canceled, nil, signaled}, 0, noMessage},
		"stopped with error":  {outcome{server, nested, nil, signaled}, exitFailed, broken},
		"outlived its reader": {outcome{server, nil, syscall.EPIPE, signaled}, 0, noMessage},
		"lost its reader":     {outcome{server, syscall.EPIPE, syscall.EPIPE, false}, 1, noMessage},
		"head":                {outcome{job, nil, syscall.EPIPE, false}, exitFailed, noMessage},
		"head and an error":   {outcome{job, other, syscall.EPIPE, false}, exitFailed, broken},
		"ignored write error": {outcome{job, nil, other, false}, exitFailed, broken},
		"write error":         {outcome{job, other, other, false}, exitFailed, broken},
		"canceled by itself": {
			outcome{job, canceled, nil, false}, exitFailed, "logbook: reading: context canceled\n",
		},
	} {
		var stderr strings.Builder
		code, interrupted := c.report(&stderr)
		if interrupted {
			code = bySignal
		}
		assert.Equal(t, c.code, code, name)
		assert.Equal(t, c.want, stderr.String(), name)
	}
}
