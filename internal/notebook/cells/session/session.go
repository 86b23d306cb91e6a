// Package session builds the cells of a running notebook. The kernel, which is GoNB with the
// changes in notebooks/kernel/gonb, has one [Session], and runs the programs that it returns.
//
// A cell runs with what the cells above it declared when they last ran. If the client does not say
// where the cell is, it runs with what all cells declared, and the latest definition wins. A cell
// goes through these steps:
//
//	find the records of the cells above   notebook.go, paste.go
//	write its program and add imports     file.go
//	compile and link it                   builder.go, cache.go, process_group.go
//	name the cells that are out of step   note.go
//	explain a failure                     problem.go, hint.go, conflict.go, undefined.go,
//	                                      misspelling.go
//
// Between cells, ahead.go fills the cache with the next cells of a lesson, and draft.go writes an
// unfinished cell for completion.
//
// # Cached cells
//
// The cache outlasts the kernel, and the go command still decides whether a cell is stale. To
// runtime.Caller and debug.ReadBuildInfo, a cached cell is a file in the cache's directory, outside
// any module. A cell is not cached if it has C code, if %goflags is set, or if the user has lowered
// the go line of the kernel's module. One whose packages call C, outside the standard library, is
// linked every time.
//
// A build ahead has a low priority, downloads nothing, and stops when the user runs a cell. It
// builds only the cells of the checkout's lessons, never those of another notebook.
package session

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"logbook/internal/notebook/cells"
)

// Config says where a session works.
type Config struct {
	Dir       string // the kernel's temporary module, whose workspace is in logbook.work
	Go        string // the go command
	Goimports string
	Engine    string // the import path of Logbook's engine, whose packages hints suggest
	Cache     string // the directory of linked cells, which kernels share
	Lessons   string // the directory of the notebooks whose cells may be built ahead

	fakeBuild func(*cells.Program) (*file, error) // stands for the tools, in tests
}

// A Session holds what the kernel remembers. Its methods must not be called concurrently.
type Session struct {
	config   Config
	notebook []*shownCell    // nil if the client sends none
	runs     map[string]*run // by the cell's ID
	history  cells.Memory    // the same records, in the order in which they ran
	// builds has the cell of each build that has succeeded. The numbers that the notebook shows can
	// repeat, so declarations have an index of this slice.
	builds []*run

	current *run
	view    view           // of the current cell
	imports []cells.Import // of the last program that compiled
	ahead   ahead
}

// New returns a session that remembers nothing.
func New(config Config) *Session { return &Session{config: config, runs: map[string]*run{}} }

// Begin starts to run a cell, beside which the notebook will show count. The kernel then executes
// the cell's commands, and calls Build if it has Go code.
//
// It returns the text to run. That differs from the cell's only if an answer was pasted over a whole
// exercise, and must then replace the cell on the screen.
func (s *Session) Begin(c Cell, count int) (text string) {
	if restored := s.restoreExercise(c); restored != "" {
		c.Text = restored
	}
	s.view = s.viewOf(c)

	r := s.runs[c.ID]
	if r == nil {
		r = &run{}
	}
	if c.ID != "" {
		s.runs[c.ID] = r
	}
	*r = run{Cell: c, count: count, record: r.record, compiled: r.compiled}
	s.current = r

	if r.record != nil && !cells.Split(c.Text).HasGo {
		s.remember(&cells.Record{Run: r.record.Run})
	}
	return c.Text
}

// remember replaces what the current cell has declared.
func (s *Session) remember(record *cells.Record) {
	s.current.record, s.current.compiled = record, s.current.Text
	s.history = s.history.Then(record)
	s.view.memory = s.view.memory.Then(record)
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
	DeclareOnly bool     // it must not be run
	Notes       []string // lines for the user, about why its result may be a surprise

	file   *file
	builds []*run
}

var errInterrupted = errors.New("the build was interrupted")

// Build builds the cell that Begin has started, and then remembers its declarations. Its error is a
// message for the user.
func (s *Session) Build(ctx context.Context, options Options) (*Result, error) {
	source := cells.Split(s.current.Text)
	x, err := source.Parse()
	if err != nil {
		return nil, explainRefusal(source, options.IsTest, err)
	}
	record, err := x.Record(cells.Run{Number: len(s.builds), ID: s.current.ID})
	if err != nil {
		return nil, explainRefusal(source, options.IsTest, err)
	}

	a := &attempt{builder: &builder{Config: s.config, Options: options}, syntax: x, record: record}
	p := a.program(s.view.memory)
	f, err := a.builder.build(ctx, p)
	if failure, ok := errors.AsType[*buildError](err); ok {
		err = s.explain(ctx, a, failure)
	}
	if err != nil && ctx.Err() != nil {
		return nil, errInterrupted
	} else if err != nil {
		return nil, err
	}

	s.remember(record)
	s.builds = append(s.builds, s.current)
	s.imports = p.Imports
	return &Result{
		Program: p, DeclareOnly: slices.Contains(source.Lines, cells.DeclareOnly),
		Notes: s.notes(p, options.IsTest), file: f, builds: s.builds,
	}, nil
}

// List is %ls.
func (s *Session) List() []cells.Entry { return s.view.memory.List() }

// Forget is %rm. It returns what it has removed.
func (s *Session) Forget(key string) (removed []cells.Entry) {
	s.view.memory, removed = s.view.memory.Without(key)
	s.history = s.history.Then(cells.Removal(key))
	s.current.removals = append(s.current.removals, cells.Removal(key))
	return removed
}

// Reset is %reset.
func (s *Session) Reset() {
	s.view.memory, s.history = cells.Memory{}, cells.Memory{}
	s.current.resets, s.current.removals = true, nil
	s.imports = nil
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
