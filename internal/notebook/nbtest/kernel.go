package nbtest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
)

// A kernel goes through the cells as the kernel does in "Run all", and records what each would do.
type kernel struct {
	notebook *notebook
	module   *module // if it is nil, every cell is taken to compile
	memory   cells.Memory
	goflags  []string
	paths    *pathFinder

	fixImports func(given []cells.Import, code string) ([]cells.Import, error)

	// richFiles are the files into which %capture wrote rich output, which a test does not produce.
	richFiles map[string]bool
	// These last until a cell has Go code.
	args    []string
	wasm    bool
	capture []string // the arguments of %capture
}

func newKernel(ctx context.Context, n *notebook, e environment) *kernel {
	return &kernel{
		notebook: n, paths: newPathFinder(n.dir), richFiles: map[string]bool{},
		fixImports: func(given []cells.Import, code string) ([]cells.Import, error) {
			return e.fixImports(ctx, given, code)
		},
	}
}

var (
	// moduleCommand matches a command that is about the kernel's temporary module, if it runs there.
	moduleCommand  = regexp.MustCompile(`\bgo\s|\bgo\.(mod|sum|work)\b|\bmain(_test)?\.go\b`)
	logbookCommand = regexp.MustCompile(`(?m)(^|[;&|(!]|\b(do|then))\s*logbook\s`)
)

func (k *kernel) execute(c *cell) (*step, error) {
	s := &step{cell: c}
	if c.stored.Excluded {
		s.skip = "it has the tag skip-execution"
		return s, nil
	}
	k.paths.addCell(c)
	if words, input := cells.CellMagic(c.text); words != nil {
		s.addCellMagic(words, input)
	} else if err := k.executeGo(s); err != nil {
		return nil, fmt.Errorf("%s, cell %d: %w", k.notebook.path, c.number, err)
	}
	for _, file := range slices.Sorted(maps.Keys(k.richFiles)) {
		if k.richFiles[file] && file != s.captures && strings.Contains(expect.Code(strings.ReplaceAll(c.text, cells.CommentPrefix, "")), file) {
			s.skip = fmt.Sprintf("it uses %s, into which the kernel captured rich output", file)
		}
	}
	switch {
	case c.stored.Skipped:
		s.skip, s.fails = "it is marked to be skipped", ""
	case c.interrupted() && c.stored.Failed && !c.endedInCommand():
		s.fails, s.program = "it was interrupted in the kernel, and may never end; to leave it out, add this line: // test: skip", nil
	case c.interrupted():
		s.skip = "its shell command was interrupted in the kernel, and may never end"
	case s.mayFail() && s.fails != "":
		s.skip = "it has the tag raises-exception, and cannot be run: " + s.fails
		s.fails = ""
	case c.stored.Failed && !c.stored.Raises && s.fails == "":
		s.fails = "the notebook stores an error for it; run the notebook again, save it, and regenerate this test, " +
			"or give the cell the tag raises-exception"
	case !s.acts && s.program == nil && s.omitted != nil:
		s.skip = cmp.Or(s.skip, strings.Join(s.omitted, "; "))
		s.commands, s.omitted = nil, nil
	}
	if s.skip != "" {
		s.program = nil
	}
	s.failUncomparedOutput()
	return s, nil
}

func (k *kernel) executeGo(s *step) error {
	source := cells.Split(s.text)
	isTest, prompts := false, false
	for _, c := range source.Commands {
		name, args := c.Magic()
		script, inTemp := strings.CutPrefix(strings.TrimSpace(c.Text[1:]), "*")
		switch {
		case name == "with_inputs" || name == "with_password":
			prompts = true
		case c.Text[0] == '%':
			isTest = isTest || name == "test"
			if !k.executeMagic(s, name, args) {
				s.fails = fmt.Sprintf("line %d: the kernel rejects %s", c.Line, c.Text)
				k.args, k.wasm, k.capture = nil, false, nil
				return nil
			}
		case prompts:
			s.omit(c.Text, "it reads the keyboard")
			prompts = false
		case inTemp && moduleCommand.MatchString(expect.Code(script)):
			s.omit(c.Text, "it is about the kernel's module, and the test uses your go.mod")
		case inTemp:
			s.callShell(c.Text, script, "shellInTemp", script)
		default:
			s.callShell(c.Text, script, "shell", script)
		}
	}
	if s.endedInCommand() {
		k.args, k.wasm, k.capture = nil, false, nil
		return nil
	}
	if !source.HasGo && !isTest {
		return nil
	}
	if file, mode, ok := fileArguments(k.capture); ok && !s.stored.Skipped {
		s.call("capture", file, mode)
		s.captures = file
		isRich := s.stored.RichOnly != nil || s.stored.Displays != nil || s.stored.Transient
		k.richFiles[file] = isRich || (k.richFiles[file] && len(k.capture) > 1)
	}
	args, wasm := k.args, k.wasm
	k.args, k.wasm, k.capture = nil, false, nil
	x, err := source.Parse()
	if err != nil {
		s.fails = err.Error()
		return nil
	}
	remembered, err := k.memory.With(x, cells.Run{Number: s.number, ID: strconv.Itoa(s.number)})
	if err != nil {
		s.fails = err.Error()
		return nil
	}
	if wasm {
		s.skip = "%wasm runs in a browser"
		k.memory = remembered
		return nil
	}
	p := &program{Program: remembered.Program(x, s.number), isTest: isTest, args: args, goflags: k.goflags}
	imports, err := k.fixImports(p.Imports, p.code(k.notebook))
	if err != nil {
		return err
	}
	if err := p.SetImports(imports); err != nil {
		s.fails = err.Error()
		return nil
	}
	if k.module != nil {
		if p.compileError, p.unresolved, err = k.module.compile(ImportBlock(p.Imports)+p.code(k.notebook), p.goflags); err != nil {
			return err
		}
	}
	// The kernel forgets a cell that does not compile. If a module is missing here, only the stored output can tell.
	if p.compileError == "" || (p.unresolved && !s.stored.Failed) {
		k.memory = remembered
	}
	s.program = p
	if p.compileError == "" || p.unresolved {
		s.skip = p.interaction()
	}
	if p.compileError == "" {
		return p.dropOtherTests(k)
	}
	return nil
}
