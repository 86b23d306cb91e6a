package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
)

// A session is a kernel that notebooks/kernel/session.py runs, with Jupyter's client library.
type session struct {
	cmd      *exec.Cmd
	requests io.WriteCloser
	replies  *json.Decoder
}

// startSession does not wait for the kernel.
func startSession(ctx context.Context, dir, lab string) (kernel, error) {
	cmd := exec.CommandContext(ctx, ".build/venv/bin/python", "notebooks/kernel/session.py", dir)
	cmd.Env = append(os.Environ(), "LOGBOOK_LAB="+lab)
	cmd.Stderr = os.Stderr
	requests, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	replies, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}

	cmd.Cancel = requests.Close // if it were killed, it could not shut the kernel down
	return &session{cmd, requests, json.NewDecoder(replies)}, cmd.Start()
}

func (s *session) execute(code string) ([]message, error) {
	var reply struct {
		Messages []message
		Error    string
	}
	if json.NewEncoder(s.requests).Encode(code) != nil || s.replies.Decode(&reply) != nil {
		return nil, errors.New("the kernel has stopped; see any error above")
	}
	if reply.Error != "" {
		return nil, errors.New(reply.Error)
	}
	return reply.Messages, nil
}

func (s *session) close() {
	s.requests.Close()
	_ = s.cmd.Wait() // the cells have their results
}
