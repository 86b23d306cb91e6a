package grading

import (
	"cmp"
	"context"
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest"
)

// A program joins an excerpt of the teacher's notebook to a student's answers.
type program struct {
	*excerpt
	student *submission
	taken   map[string]*Declaration // the student's side, by key
	place   int                     // of a plain program: the student's cell in which the check runs

	rejected        map[*Declaration]bool // like the kernel, it forgets what does not compile
	errors          []string              // why they were rejected
	rejectedImports []cells.Import        // of the student's that are named _ or .
}

func newProgram(e *excerpt, s *submission) *program {
	return &program{excerpt: e, student: s, rejected: map[*Declaration]bool{}}
}

func programsOf(checks []*check, s *submission) map[*check]*program {
	programs := map[*check]*program{}
	for _, k := range checks {
		programs[k] = newProgram(k.excerpt, s)
	}
	return programs
}

// sharesWithTeacher reports whether a key means the teacher's declaration in the student's code too.
// A hidden one does not, since students cannot avoid its name. Nor does a variable that they change,
// unless the stubs or solutions use it: an answer must not rewrite a check's cases.
func (p *program) sharesWithTeacher(key string) bool {
	s, d := p.student, p.needs[key]
	switch {
	case d == nil:
		return false
	case s.handout.last[key] == nil:
		return s.handout.last[d.Receiver] != nil // a method cannot be renamed
	}
	return d.Kind != token.VAR || !s.changed[key] || s.shared[key] || p.isPlain()
}

func (p *program) reject(d *Declaration, message string) {
	p.rejected[d] = true
	p.errors = append(p.errors, message)
}

// versions returns the best version of each declaration that may be on the student's side.
func (p *program) versions() map[string]*Declaration {
	s := p.student
	versions := map[string]*Declaration{}
	for _, key := range slices.Concat(s.own.keys, s.handout.keys) {
		list := s.candidates(key, p.excerpt, p.place)
		i := slices.IndexFunc(list, func(d *Declaration) bool { return !p.rejected[d] })
		if i >= 0 && list[i].Kind != token.IMPORT && !p.sharesWithTeacher(key) && s.remover(key, p.place) == nil {
			versions[key] = list[i]
		}
	}
	return versions
}

// takeAll sets the student's side: the answers, the methods that the student has given the
// teacher's types, and all that these need. Of the code that runs at the start, it takes the
// teacher's, and what may fill one of the answers' variables. Any other might panic.
func (p *program) takeAll() {
	s, versions := p.student, p.versions()
	visible := maps.Clone(p.needs)
	maps.Copy(visible, versions)
	startup := startupUses(separate(visible))

	leadsTo := func(uses map[string]bool, d *cells.Declaration) bool {
		key := d.Keys[0]
		switch {
		case p.answers[key] || p.sharesWithTeacher(d.Receiver) || cells.MayNeed(uses, d):
			return true
		case uses[aliased(d)] || p.sharesWithTeacher(aliased(d)): // an alias may have the type's methods
			return true
		case p.isPlain() && s.own.has(key, versions[key]):
			return p.isInPlainRun(versions[key])
		case startup[key] == nil:
			return false
		case versions[key].Names == nil && p.scope.has(key, versions[key]) && !s.hasAnswer(startup[key]):
			return true
		}
		return sharesVariable(startup[key], uses, versions) || sharesVariable(startup[key], s.shared, p.needs)
	}
	all := separate(versions)
	uses := cells.Reach(nil, all, leadsTo)

	p.taken = map[string]*Declaration{}
	before := len(p.rejected)
	for _, d := range all {
		switch version := versions[d.Keys[0]]; {
		case !leadsTo(uses, d):
		case version.syntaxError != "":
			p.reject(version, version.syntaxError)
		default:
			p.taken[d.Keys[0]] = version
		}
	}
	if len(p.rejected) > before {
		p.takeAll()
	}
}

// code returns the program's file without its package clause. Its main function ends by printing
// a line to standard error, by which a caller knows that no answer has ended the process.
func (p *program) code(ctx context.Context, w *nbtest.Workspace, lastLine string) (string, error) {
	p.takeAll()
	above, below := p.teachersCode()
	below += p.main(lastLine)
	imports, err := w.FixImports(ctx, p.scope.imports, above+below+placeholders(p.answers))
	if err != nil {
		return "", err
	}

	renamed := map[string]string{}
	for key := range p.taken {
		if p.collides(key, imports) {
			renamed[key] = key + "_student"
			if embeds(p.taken, key) {
				renamed["."+key] = renamed[key]
			}
		}
	}
	ownImports, err := p.studentImports(ctx, w)
	if err != nil {
		return "", err
	}

	all := slices.Clone(imports)
	for _, i := range ownImports {
		name := i.Identifier()
		isSame := func(other cells.Import) bool { return other.Identifier() == name && other.Path == i.Path }
		if slices.ContainsFunc(imports, isSame) {
			continue
		}
		if name != "_" && name != "." && p.collides(name, imports) {
			i.Name = name + "_student"
			renamed[name] = i.Name
		}
		all = append(all, i)
	}
	return nbtest.ImportBlock(all) + p.cCode() + above + render("answer", p.taken, renamed) + below, nil
}

// cCode returns the student's imports of "C", if the student's side uses them.
func (p *program) cCode() (code string) {
	usesC := slices.ContainsFunc(separate(p.taken), func(d *cells.Declaration) bool { return d.Uses["C"] })
	for _, key := range p.student.own.keys {
		if d := p.student.own.last[key]; usesC && d.Kind == token.IMPORT {
			code += d.Text + "\n\n"
		}
	}
	return code
}

// teachersCode returns the teacher's declarations down to the last stub's cell, and the rest. The
// student's go between them, so that init functions run in the order of a notebook.
func (p *program) teachersCode() (above, below string) {
	stub := 0
	for key := range p.answers {
		stub = max(stub, p.scope.last[key].Cell)
	}

	upper, lower := maps.Clone(p.needs), maps.Clone(p.needs)
	maps.DeleteFunc(upper, func(_ string, d *Declaration) bool { return d.Cell > stub })
	maps.DeleteFunc(lower, func(_ string, d *Declaration) bool { return d.Cell <= stub })
	return render("check", upper, nil), render("check", lower, nil)
}

// collides reports whether a name on the student's side would change the teacher's code.
func (p *program) collides(name string, imports []cells.Import) bool {
	isBuiltin := types.Universe.Lookup(name) != nil && (p.uses[name] || name == "println")
	isImport := slices.ContainsFunc(imports, func(i cells.Import) bool { return i.Identifier() == name })
	return !p.answers[name] && (p.needs[name] != nil || isBuiltin || isImport)
}

// studentImports returns what the student's side needs, among its own imports or as the kernel
// would add them.
func (p *program) studentImports(ctx context.Context, w *nbtest.Workspace) ([]cells.Import, error) {
	given := withImports(p.student.handout.imports, p.student.own.imports)

	// An import further down must not give a name in this code another meaning.
	last := 0
	for key, d := range p.taken {
		if slices.Contains(p.student.own.versions[key], d) {
			last = max(last, d.Cell)
		}
	}
	for _, c := range p.student.own.cells {
		if c.number <= last {
			given = withImports(given, c.imports)
		}
	}

	given = slices.DeleteFunc(given, func(i cells.Import) bool { return slices.Contains(p.rejectedImports, i) })

	shared := map[string]bool{"C": p.cCode() != ""}
	for key := range p.needs {
		shared[key] = p.sharesWithTeacher(key)
	}
	return w.FixImports(ctx, given, render("answer", p.taken, nil)+placeholders(shared))
}

// placeholders declares the names of the other side, which goimports would take for packages.
func placeholders(keys map[string]bool) (code string) {
	for key := range keys {
		if keys[key] && !strings.Contains(key, "~") {
			code += "var " + key + " int\n"
		}
	}
	return code
}

func (p *program) main(lastLine string) string {
	var b strings.Builder
	b.WriteString("func main() {\nfunc() {\n")
	x := p.cell.main
	for _, statement := range p.statements {
		fmt.Fprintf(&b, "%s%s\n", position("check", p.cell.number, x.Line(statement.Pos())), x.Text(statement))
		for _, name := range nbtest.DeclaredBy(statement) {
			fmt.Fprintf(&b, "_ = %s\n", name) // the statements that use it may be left out
		}
	}
	fmt.Fprintf(&b, "}()\nprintln(%q)\n}\n", lastLine)
	return b.String()
}

// render returns the code of one side's declarations, in the order of their cells.
func render(side string, byKey map[string]*Declaration, renamed map[string]string) string {
	list := slices.SortedFunc(maps.Values(byKey), func(a, b *Declaration) int {
		return cmp.Or(a.Cell-b.Cell, a.Line-b.Line, strings.Compare(a.Text, b.Text))
	})

	var b strings.Builder
	for _, d := range slices.Compact(list) {
		// A block of constants also brings those that are not needed, or are another block's.
		names := maps.Collect(maps.All(renamed))
		for _, name := range d.Names {
			if byKey[name] != d {
				names[name] = fmt.Sprint(name, "_", side, d.Cell, "_", d.Line)
			}
		}
		b.WriteString(position(side, d.Cell, d.Line) + rename(d.Text, names) + "\n\n")
	}
	return b.String()
}

// position returns the directive that makes errors name a line of a cell.
func position(side string, cell, line int) string {
	return fmt.Sprintf("//line /%s#cell%d:%d\n", side, cell, line)
}

var errorPosition = regexp.MustCompile(`(?m)^\S*/(answer|check)#cell(\d+):(\d+)(?::\d+)?: (.*)`)

// rejectErrors leaves out the student's code that the compiler complains about, and reports whether
// another build may succeed.
func (p *program) rejectErrors(output string) bool {
	before := len(p.rejected)
	matches := errorPosition.FindAllStringSubmatch(output, -1)
	for _, match := range matches {
		cell, _ := strconv.Atoi(match[2])
		line, _ := strconv.Atoi(match[3])
		for _, d := range p.taken {
			contains := d.Cell == cell && d.Line <= line && line <= d.Line+strings.Count(d.Text, "\n")
			if match[1] == "answer" && contains && !p.rejected[d] {
				p.reject(d, fmt.Sprintf("cell %d, line %d: %s", cell, line, match[4]))
			}
		}
	}
	if len(p.rejected) > before {
		return true
	}

	if matches != nil {
		m := matches[0]
		p.errors = append(p.errors, fmt.Sprintf("the teacher's cell %s, line %s: %s", m[2], m[3], m[4]))
		return false
	}
	for _, i := range withImports(p.student.handout.imports, p.student.own.imports) {
		isUnnamed := i.Name == "_" || i.Name == "."
		if isUnnamed && strings.Contains(output, i.Path) && !slices.Contains(p.rejectedImports, i) {
			p.rejectedImports = append(p.rejectedImports, i)
			return true
		}
	}
	p.errors = append(p.errors, strings.TrimSpace(goNoise.ReplaceAllString(output, "")))
	return false
}

// goNoise matches what the go command prints besides the cause of a failure.
var goNoise = regexp.MustCompile(`(?m)^(# .*\n|go: (finding|downloading) .*\n|\S*main\.go:\d+:\d+: )`)
