package nbtest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"logbook/internal/notebook/cells"
)

// An environment is where the go command and goimports run for a notebook.
type environment struct {
	dir       string   // empty for the working directory
	variables []string // besides those of this process
}

func (e environment) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = e.dir
	cmd.Env = append(cmd.Environ(), e.variables...)
	cmd.WaitDelay = time.Minute // for a process that it started, and that holds its output
	return cmd
}

// importsEnv makes any program that has this package act as goimports. That finds the module from
// its process's directory and environment, and users need not have it installed.
const importsEnv = "LOGBOOK_FIX_IMPORTS"

func init() {
	if os.Getenv(importsEnv) == "" {
		return
	}

	code, err := io.ReadAll(os.Stdin)
	var reply importsReply
	if err == nil {
		reply.Imports, err = FixImports(nil, string(code))
	}
	if err != nil {
		reply.Error = err.Error()
	}
	_ = json.NewEncoder(os.Stdout).Encode(reply) // the parent reports a reply that is cut off
	os.Exit(0)
}

type importsReply struct {
	Imports []cells.Import
	Error   string
}

// fixImports is [FixImports] in this environment. If the code is at fault, the error is a *BuildError.
func (e environment) fixImports(ctx context.Context, given []cells.Import, code string) ([]cells.Import, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := e.command(ctx, self)
	cmd.Env = append(cmd.Env, importsEnv+"=1", "GORACE=atexit_sleep_ms=0")
	cmd.Stdin = strings.NewReader(ImportBlock(given) + code)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr

	var reply importsReply
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &reply)
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, fmt.Errorf("running goimports: %w\n%s", err, &stderr)
	case reply.Error != "":
		return nil, &BuildError{reply.Error}
	}
	return reply.Imports, nil
}
