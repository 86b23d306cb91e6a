package grading

import (
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// A student's own commands and statements never run, since they were written for another machine,
// and may delete files there. This file finds those that could change a verdict.

var (
	// acting matches the commands that may leave something to later cells, unless looking does.
	acting  = regexp.MustCompile(`^(!|%%\w|%(env|cd|capture|goflags)\b)`)
	looking = regexp.MustCompile("^! *(ls|cat|head|tail|wc|pwd|echo|grep|go (doc|version))\\b[^>;&|(`]*$")

	// writing matches the functions that may change a file, the environment or a server, and
	// touching also those that read one.
	writing = regexp.MustCompile(`^os\.(Write|Create|Open\w|Mk|Re[mn]|Ch|Copy|Trunc|Link|Sym|(Set|Unset|Clear)env)|` +
		`^(exec|ioutil|syscall|net|http|opener|commitlog)\.|^engine\.Open|^lab\.(Save|Fresh|Tear|\w+Broker)`)
	touching = regexp.MustCompile(writing.String() + `|^os\.(Open|Read|L?[sS]tat|Dir|Get|Look|Env|Expand)|` +
		`^\w+\.(Glob|Walk|WalkDir|ParseFiles?|OpenReader)$|^lab\.(Load|Dir|File|Broker)`)

	isFileName = regexp.MustCompile(`^"[\w.-]+$`).MatchString
)

// decidingCell returns a cell whose own commands or statements could change a status, or nil. An
// unclear mark gets no point, so an answer that has passed needs more evidence than another.
func (s *submission) decidingCell(x *exercise, status Status) *Cell {
	if status == Unclear || !s.hasStarted(x) {
		return nil
	}
	k, all := x.checks[0], separate(s.handout.last)
	for _, c := range s.cells {
		for _, d := range c.Declarations {
			all = append(all, d.Declaration)
		}
	}
	answer := cells.Reach(k.answers, all, func(uses map[string]bool, d *cells.Declaration) bool {
		return k.answers[d.Keys[0]] || d.RunsAtStart() || cells.MayNeed(uses, d)
	})
	isExposed, place := s.calls(answer, touching), s.placeOf(k)

	for _, c := range s.cells[:min(place, len(s.cells))] {
		isGiven := func(statement ast.Stmt) bool { return s.handout.actions[c.tokens(statement)] }
		own := &ast.BlockStmt{List: slices.DeleteFunc(slices.Clone(c.statements()), isGiven)}
		uses := cells.Reach(cells.Uses(own), all, func(uses map[string]bool, d *cells.Declaration) bool {
			isOwnTest := d.Cell == c.number && strings.HasPrefix(d.Keys[0], "Test") && s.hasChanged(d.Keys[0])
			return isOwnTest || cells.MayNeed(uses, d)
		})

		writes, variables := isExposed && s.calls(uses, writing), uses
		if status == Passed {
			isPrivate := k.uses[".Fresh"] || k.uses[".MkdirTemp"] // the check starts in an empty directory
			writes = writes && !isPrivate && (share(uses, answer, isFileName) || share(uses, k.uses, isFileName))
			variables = changedNames(own)
		}

		acts := slices.ContainsFunc(c.commands, func(c cells.Command) bool {
			return acting.MatchString(c.Text) && !looking.MatchString(c.Text) && !s.handout.actions[c.Text]
		})
		setsVariable := c.number == place && sharesVariable(variables, answer, s.own.last)
		if writes || setsVariable || (acts && (isExposed || status != Passed)) {
			return c
		}
	}
	return nil
}

// calls reports whether some code may call one of some functions, under any name of its package.
func (s *submission) calls(uses map[string]bool, functions *regexp.Regexp) bool {
	for use := range uses {
		if functions.MatchString(use) || slices.ContainsFunc(s.own.imports, func(i cells.Import) bool {
			member, ok := strings.CutPrefix(use, i.Qualify(""))
			return ok && functions.MatchString(path.Base(i.Path)+"."+member)
		}) {
			return true
		}
	}
	return usesOtherPackage(uses, s.own.imports)
}
