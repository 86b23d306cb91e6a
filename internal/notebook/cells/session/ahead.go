package session

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/ipynb"
)

const (
	// aheadDelay is how long the kernel must be idle before it builds ahead. A client that runs a
	// whole notebook never waits that long.
	aheadDelay = 300 * time.Millisecond
	// aheadCells limits the work that an edit, which changes every later program, makes useless.
	aheadCells = 3
)

// ahead follows the reader through a lesson. Only the cells of the checkout's lessons are built
// ahead, never those of the open notebook, since a build can run a C compiler on its code.
type ahead struct {
	lessons func() []lesson
	lesson  lesson
	next    int // the index of the cell that the reader will probably run next
	stop    atomic.Pointer[func()]
}

type lesson struct {
	name  string
	cells []Cell
}

// Open starts to build the first cells of a notebook, if it has the name of a lesson.
func (s *Session) Open(notebook string) {
	s.ahead.lessons = sync.OnceValue(func() []lesson { return readLessons(s.config.Lessons) })
	s.buildAhead(func(a *ahead) {
		hasName := func(l lesson) bool { return l.name == filepath.Base(notebook) }
		if i := slices.IndexFunc(a.lessons(), hasName); i >= 0 {
			a.lesson = a.lessons()[i]
		}
	})
}

// Pause ends any build ahead. The kernel calls it before it does anything for a cell, and before it
// exits. Any goroutine may call it.
func (s *Session) Pause() {
	if stop := s.ahead.stop.Load(); stop != nil {
		(*stop)()
	}
}

// Resume starts to build the cells that follow the one that has just run, if that is in a lesson.
// The caller must have called Open and Pause.
func (s *Session) Resume(ran Cell) {
	s.buildAhead(func(a *ahead) { a.follow(ran) })
}

// follow moves on to the cell after ran. An edited cell is known by its ID, which is unique only
// within a lesson.
func (a *ahead) follow(ran Cell) {
	hasText := func(c Cell) bool { return strings.TrimSpace(c.Text) == strings.TrimSpace(ran.Text) }
	hasID := func(c Cell) bool { return c.ID == ran.ID }
	if i := slices.IndexFunc(a.lesson.cells, hasID); i >= 0 {
		a.next = i + 1
		return
	}

	for _, l := range append([]lesson{a.lesson}, a.lessons()...) {
		if i := slices.IndexFunc(l.cells, hasText); i >= 0 {
			a.lesson, a.next = l, i+1
			return
		}
	}
}

// buildAhead calls locate and then builds, in a goroutine that owns s.ahead until it is stopped.
func (s *Session) buildAhead(locate func(*ahead)) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer s.ahead.stop.Store(new(func() {
		cancel()
		running.Wait()
	}))

	memory, number := s.view.memory, len(s.builds)
	running.Go(func() {
		locate(&s.ahead)
		select {
		case <-ctx.Done():
			return
		case <-time.After(aheadDelay):
		}

		rest := s.ahead.lesson.cells[s.ahead.next:]
		buildCells(ctx, s.config, memory, number, rest[:min(len(rest), aheadCells)])
	})
}

// buildCells builds the programs that some cells would have if they ran next, with IDs and numbers
// as Build would give them. It stops at the first that fails.
func buildCells(ctx context.Context, config Config, m cells.Memory, number int, list []Cell) {
	b := &builder{Config: config, isAhead: true}
	b.Output = filepath.Join(config.Dir, ".ahead")
	defer os.Remove(b.Output)

	for i, c := range list {
		x, err := cells.Split(c.Text).Parse()
		if err != nil {
			return
		}
		if m, err = m.With(x, cells.Run{Number: number + i, ID: c.ID}); err != nil {
			return
		}

		b.IsTest = slices.ContainsFunc(x.Commands, func(c cells.Command) bool {
			name, _ := c.Magic()
			return name == "test"
		})
		if _, err := b.build(ctx, m.Program(x, number+i)); err != nil {
			return
		}
	}
}

// readLessons returns the notebooks of a directory that weave has generated.
func readLessons(dir string) (lessons []lesson) {
	for _, info := range infos(dir) {
		if filepath.Ext(info.Name()) != ".ipynb" {
			continue
		}

		data, _ := os.ReadFile(filepath.Join(dir, info.Name()))
		notebook, err := ipynb.Parse(data)
		if err != nil {
			continue
		}
		if digest, _ := notebook.Metadata[ipynb.DigestKey].(string); digest == "" {
			continue
		}

		l := lesson{name: info.Name()}
		for _, c := range notebook.Cells {
			if c.Type == "code" {
				l.cells = append(l.cells, Cell{c.ID, string(c.Source)})
			}
		}
		lessons = append(lessons, l)
	}
	return lessons
}
