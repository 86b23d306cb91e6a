package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// explainRefusal returns the message for a cell that was not compiled.
func explainRefusal(source *cells.Source, isTest bool, err error) error {
	e, ok := errors.AsType[*cells.Error](err)
	if !ok {
		return err
	}

	p := problem{message: e.Error(), source: source.Lines[e.Line-1], column: e.Column}
	if e.Column == 0 { // it is not the parser's, and says what to do
		return report([]problem{p}, "", 0)
	}
	return report([]problem{p}, cmp.Or(signHint(source, e.Line), placeHint(source, isTest, e)), 0)
}

// signHint returns the advice for a line that was copied from a diff with its sign, or "".
func signHint(source *cells.Source, line int) string {
	text := source.Lines[line-1]
	trimmed := strings.TrimLeft(text, " \t")
	if !strings.HasPrefix(trimmed, "+") && !strings.HasPrefix(trimmed, "-") {
		return ""
	}

	// In the middle of an expression, it is more likely an operator.
	above := strings.Join(strings.SplitAfter(source.Code, "\n")[:line-1], "")
	isIndentedAfter := strings.HasPrefix(text[1:], "\t") || strings.HasPrefix(text[1:], "  ")
	if cells.ExpectsOperand(above) && (text != trimmed || !isIndentedAfter) {
		return ""
	}

	if trimmed[0] == '-' {
		return fmt.Sprintf("line %d starts with -, which in a diff marks a line to remove. "+
			"Delete the line, or only that sign to keep it.", line)
	}
	return fmt.Sprintf("line %d starts with +, which in a diff marks a new line. Delete that sign.", line)
}

var (
	mainLine       = regexp.MustCompile(`(?m)^func main\(`)
	outerOnlyStart = regexp.MustCompile(`^\s*(import\b|func\s+(\([^)]*\)\s*)?[\pL_][\pL\pN_]*[(\[])`)
)

// placeHint returns the advice for a statement outside main, or a declaration inside it, or "".
func placeHint(source *cells.Source, isTest bool, e *cells.Error) string {
	text := source.Lines[e.Line-1]
	start := 0
	if source.MainLines != nil {
		start = source.MainLines[0]
	}
	if 0 < start && start < e.Line && outerOnlyStart.MatchString(text) {
		return fmt.Sprintf("the lines below %%%% are the body of main. "+
			"Move the declaration of line %d above %%%%.", e.Line)
	}

	isClosure := strings.HasPrefix(strings.TrimSpace(text), "func(")
	switch {
	case !strings.HasPrefix(e.Message, "expected declaration") && !isClosure:
		return ""
	case strings.HasSuffix(e.Message, "'}'") || strings.HasSuffix(e.Message, "')'") ||
		(0 < start && start < e.Line):
		return fmt.Sprintf("check the brackets up to line %d: one more is closed than opened.", e.Line)
	case start > 0:
		return fmt.Sprintf("line %d is a statement. Move it below %%%%.", e.Line)
	case isTest:
		return fmt.Sprintf("line %d is a statement. Move it into a test function.", e.Line)
	case mainLine.MatchString(source.Code):
		return fmt.Sprintf("line %d is a statement. Move it into func main.", e.Line)
	}

	fixed := slices.Insert(slices.Clone(source.Lines), e.Line-1, "%%")
	if _, err := cells.Split(strings.Join(fixed, "\n")).Parse(); err == nil {
		return fmt.Sprintf("statements run below a line that has only %%%%. "+
			"Add that line above line %d.", e.Line)
	}
	return "statements run below a line that has only %%. " +
		"Put the cell's imports and functions first, then that line, and then the statements."
}

// An attempt is a cell on its way through the builder.
type attempt struct {
	builder *builder
	syntax  *cells.Syntax
	record  *cells.Record
}

// program returns the cell's program, with what a memory has.
func (a *attempt) program(m cells.Memory) *cells.Program {
	return m.Then(a.record).Program(a.syntax, a.record.Number)
}

func (a *attempt) owns(p problem) bool { return p.from != nil && p.from.Cell == a.record.Number }

// explain returns the message for a failed build.
func (s *Session) explain(ctx context.Context, a *attempt, failure *buildError) error {
	problems := failure.problems()
	switch {
	case strings.Contains(failure.output, "listed in go.work"):
		return report([]problem{{message: failure.output}}, "every cell is built with the notebook's "+
			"own module. Correct its go.mod, or restart the kernel to go on without it.", 0)
	case problems == nil:
		return errors.New(failure.output)
	}

	hint, at := s.hint(ctx, a, failure.file, problems)
	return report(problems, hint, at)
}

// hint returns the advice for the most likely cause of some problems, or "", and the index of the
// problem that it is about.
func (s *Session) hint(ctx context.Context, a *attempt, f *file, problems []problem) (string, int) {
	for i, p := range problems {
		if a.owns(p) {
			if hint := signHint(a.syntax.Source, p.line); hint != "" {
				return hint, i
			}
		}
		if hint := cmp.Or(s.declaringCellHint(p), dotImportHint(p)); hint != "" {
			return hint, i
		}
	}

	if i := slices.IndexFunc(problems, a.isInOtherCell); i >= 0 {
		return s.conflictHint(ctx, a, problems), i
	}
	if line := s.outOfStep(a.program(s.view.memory), a.builder.IsTest); line != "" {
		return line, len(problems) - 1
	}

	for i, p := range problems {
		if !a.owns(p) {
			continue
		}
		if hint := a.builder.nameHint(ctx, f, p, s.view.isPlaced); hint != "" {
			return hint, i
		}
		if strings.HasSuffix(p.message, ") is not used") {
			return "a cell does not show the value of an expression. Print it with fmt.Println.", i
		}
	}
	return "", 0
}

var unusedDotImport = regexp.MustCompile(`^import \. "(.*)"$`)

// dotImportHint returns the advice for a dot import that a cell does not use, or "".
func dotImportHint(p problem) string {
	match := unusedDotImport.FindStringSubmatch(p.source)
	if match == nil || !strings.HasSuffix(p.message, "imported and not used") {
		return ""
	}
	return "a cell must use each dot import that it gets. Import the package without the dot, " +
		"or start this cell with:\n    %rm .~" + match[1]
}
