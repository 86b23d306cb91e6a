// Package session builds the cells of a running notebook. The kernel, which is GoNB with the
// changes in notebooks/kernel/gonb, has one [Session], and runs the programs that it returns.
//
// A cell goes through these steps:
//
//	write its program and add imports   file.go
//	compile and link it                 builder.go, cache.go, process_group.go
//	explain a failure                   problem.go, hint.go, conflict.go, misspelling.go
//
// Between cells, ahead.go fills the cache with the next cells of a lesson, and draft.go writes an
// unfinished cell for completion.
//
// # Cached cells
//
// The cache outlasts the kernel, and the go command still decides whether a cell is stale. To
// runtime.Caller and debug.ReadBuildInfo, a cached cell is a file in the cache's directory, outside
// any module. A cell is not cached if it has C code, if %goflags is set, or if the user has lowered
// the go line of the kernel's module.
//
// A build ahead has a low priority, downloads nothing, and stops when the user runs a cell. It
// builds only the cells of the checkout's lessons, never those of another notebook.
package session

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"logbook/internal/cells"
)

// Config says where a session works.
type Config struct {
	Dir       string // the kernel's temporary module, whose workspace is in logbook.work
	Go        string // the go command
	Goimports string
	Engine    string // the import path of Logbook's engine, whose packages hints suggest
	Cache     string // the directory of linked cells, which kernels share
	Lessons   string // the directory of the notebooks whose cells may be built ahead
}

// A Session holds what the kernel remembers. Its methods must not be called concurrently.
type Session struct {
	config Config
	memory cells.Memory
	// counts has the number that the notebook shows for each cell that was built. Those numbers can
	// repeat, so declarations have an index of this slice.
	counts  []int
	imports []cells.Import // of the last program that compiled
	// conflict is the last cell that failed in remembered declarations, until any cell compiles.
	conflict *attempt
	ahead    ahead
}

// New returns a session that remembers nothing.
func New(config Config) *Session { return &Session{config: config} }

// A Cell is a request to build a cell.
type Cell struct {
	Text  string
	ID    string // Jupyter's, if the client sends it
	Count int    // the number that the notebook shows beside it
	Options
}

// Options are what the kernel's commands say about a build.
type Options struct {
	Output  string // the file to write
	IsTest  bool
	AutoGet bool     // download the modules that are missing
	Flags   []string // of the go command
	Env     []string // additional variables, for another platform
	Extra   string   // additional declarations, which are not remembered
}

// A Result is a cell that has been built.
type Result struct {
	*cells.Program
	DeclareOnly bool // it must not be run

	file   *file
	counts []int
}

var errInterrupted = errors.New("the build was interrupted")

// Build builds a cell, and then remembers its declarations. Its error is a message for the user.
func (s *Session) Build(ctx context.Context, c Cell) (*Result, error) {
	source := cells.Split(c.Text)
	x, err := source.Parse()
	if err != nil {
		return nil, explainRefusal(source, c.IsTest, err)
	}

	// Without an ID, an edited cell counts as a new one.
	run := cells.Run{Number: len(s.counts), ID: cmp.Or(c.ID, c.Text)}
	memory, err := s.memory.With(x, run)
	if err != nil {
		return nil, explainRefusal(source, c.IsTest, err)
	}

	b := &builder{Config: s.config, Options: c.Options}
	p := memory.Program(x, run.Number)
	f, err := b.build(ctx, p)
	if failure, ok := errors.AsType[*buildError](err); ok {
		err = s.explain(ctx, &attempt{c.Count, b, x, run}, failure)
	}
	if err != nil && ctx.Err() != nil {
		return nil, errInterrupted
	} else if err != nil {
		return nil, err
	}

	s.memory = memory
	s.counts = append(s.counts, c.Count)
	s.imports = p.Imports
	s.conflict = nil
	return &Result{p, slices.Contains(source.Lines, cells.DeclareOnly), f, s.counts}, nil
}

// List is %ls.
func (s *Session) List() []cells.Entry { return s.memory.List() }

// Forget is %rm. It returns what it has removed.
func (s *Session) Forget(key string) (removed []cells.Entry) {
	s.memory, removed = s.memory.Without(key)
	return removed
}

// Delete tells the session that the reader has deleted the cell with that ID.
func (s *Session) Delete(id string) { s.memory = s.memory.WithoutCell(id) }

// Reset is %reset.
func (s *Session) Reset() {
	s.memory = cells.Memory{}
	s.imports = nil
	s.conflict = nil
}

// TakeNote returns, once, the note for the user that says why the notebook's own module is not in
// the workspace. It returns "" if there is none.
func (s *Session) TakeNote() string {
	name := filepath.Join(s.config.Dir, noteFile)
	note, err := os.ReadFile(name)
	if err != nil {
		return ""
	}

	os.Remove(name)
	return string(note)
}
