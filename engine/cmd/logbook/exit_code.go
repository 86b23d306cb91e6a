package main

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"syscall"

	"logbook/engine/failure"
	"logbook/engine/wire"
)

// Exit codes, documented in --help.
const (
	exitFailed        = 1
	exitUsage         = 2
	exitUnreachable   = 3
	exitUnknown       = 4
	exitNotReplicated = 5
)

// usageError reports an invalid command line.
type usageError struct{ error }

// hintedError is an error with an explicit exit code and a hint for the user.
type hintedError struct {
	error
	code int
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// classifyError returns the exit code for err and an optional hint on how to resolve it.
func classifyError(err error) (code int, hint string) {
	if _, ok := errors.AsType[usageError](err); ok {
		return exitUsage, "run the command with --help for usage"
	}
	if a, ok := errors.AsType[*hintedError](err); ok {
		return a.code, a.hint
	}
	if _, ok := errors.AsType[*wire.StrangerError](err); ok {
		return exitUnreachable, "" // the message already includes advice
	}
	if _, ok := errors.AsType[*unknownGroupError](err); ok {
		return exitUnknown, "list the groups with: logbook group list"
	}
	if we, ok := errors.AsType[*wire.Error](err); ok {
		switch we.Code {
		case wire.UnknownTopic, wire.UnknownPartition:
			return exitUnknown, "see logbook topic list, or create the topic with: logbook topic create NAME"
		case wire.Replication, wire.NotEnough:
			return exitNotReplicated, "logbook status TOPIC PARTITION shows which replicas lack the record"
		}
		return exitFailed, ""
	}
	if fe, ok := errors.AsType[*failure.Error](err); ok && (fe.Code == failure.UnknownTopic || fe.Code == failure.UnknownPartition) {
		return exitUnknown, ""
	}
	op, ok := errors.AsType[*net.OpError](err)
	if ok && op.Op == "listen" {
		return exitFailed, listenHint(err)
	}
	if ok || errors.Is(err, wire.ErrConnClosed) {
		return exitUnreachable, "start a broker with logbook serve, or give its address with --broker host:port"
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return exitUnreachable, "check that the broker is running and that the port matches the protocol (LOGBOOK_BROKER_PORT for logbook://, " +
			"LOGBOOK_KAFKA_PORT for kafka://)"
	}
	return exitFailed, ""
}

// listenHint returns advice for a failure to open a listener.
func listenHint(err error) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "the port is in use; choose another with --port, --broker-port or --kafka-port (0 picks a free port)"
	case errors.Is(err, fs.ErrPermission):
		return "ports below 1024 require root privileges; choose a higher port"
	}
	return "--host must be an address of this machine: 127.0.0.1 for local clients only, 0.0.0.0 for all interfaces"
}
