package grading

import (
	"cmp"
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/cells"
	"logbook/internal/nbtest"
)

// A program joins an excerpt of the teacher's notebook to a student's answers.
type program struct {
	*excerpt
	student *submission
	taken   map[string]*Declaration // the student's side, by key

	rejected       map[*Declaration]bool // like the kernel, it forgets what does not compile
	errors         []string              // why they were rejected
	rejectsImports bool                  // the student's imports named _ or . are left out
}

func newProgram(e *excerpt, s *submission) *program {
	return &program{excerpt: e, student: s, rejected: map[*Declaration]bool{}}
}

// sharesWithTeacher reports whether a key means the teacher's declaration in the student's code too.
// A hidden one does not, since students cannot avoid its name. Nor does a variable that they change,
// unless the stubs or solutions use it: an answer must not rewrite a check's cases.
func (p *program) sharesWithTeacher(key string) bool {
	s, d := p.student, p.needs[key]
	if d == nil || s.handout.last(key) == nil {
		return false
	}
	return d.Kind != token.VAR || !s.changed[key] || s.shared[key]
}

// take adds a declaration to the student's side, with all that it needs.
func (p *program) take(key string) {
	if p.taken[key] != nil || p.sharesWithTeacher(key) {
		return
	}

	for _, d := range p.student.candidates(key, p.excerpt) {
		if d.syntaxError != "" && !p.rejected[d] {
			p.reject(d, d.syntaxError)
		}
		if p.rejected[d] {
			continue
		}

		p.taken[key] = d
		methods := slices.Concat(p.student.own.methods[key], p.student.handout.methods[key])
		for _, name := range append(slices.Sorted(maps.Keys(d.Uses)), methods...) {
			p.take(name)
		}
		return
	}
}

func (p *program) reject(d *Declaration, message string) {
	p.rejected[d] = true
	p.errors = append(p.errors, message)
}

// takeAll sets the student's side.
func (p *program) takeAll() {
	p.taken = map[string]*Declaration{}
	for _, key := range slices.Sorted(maps.Keys(p.answers)) {
		p.take(key)
	}

	own := p.student.own
	for size := -1; size != len(p.taken); {
		size = len(p.taken)
		for _, key := range slices.Concat(own.keys, p.student.handout.keys) {
			d := cmp.Or(own.last(key), p.student.handout.last(key))
			isOwnInit := d.runsUnnamed() && usesVariable(d, p.taken)
			if isOwnInit || (d.Receiver != "" && p.sharesWithTeacher(d.Receiver) && p.callsMethod(key)) {
				p.take(key)
			}
		}
	}
}

// callsMethod reports whether the student's side selects a method's name.
func (p *program) callsMethod(key string) bool {
	_, method, _ := strings.Cut(key, "~")
	for _, d := range p.taken {
		if d.Uses["."+method] {
			return true
		}
	}
	return false
}

// code returns the program's file without its package clause. Its main function ends by printing
// a line to standard error, by which a caller knows that no answer has ended the process.
func (p *program) code(lastLine string) (string, error) {
	p.takeAll()
	teachers := render("check", p.needs, nil) + p.main(lastLine)
	imports, err := nbtest.FixImports(p.scope.imports, teachers+placeholders(p.answers))
	if err != nil {
		return "", err
	}

	renamed := map[string]string{}
	for key := range p.taken {
		if p.collides(key, imports) {
			renamed[key] = key + "_student"
		}
	}
	ownImports, err := p.studentImports()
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
	return nbtest.ImportBlock(all) + render("answer", p.taken, renamed) + teachers, nil
}

// collides reports whether a name on the student's side would change the teacher's code.
func (p *program) collides(name string, imports []cells.Import) bool {
	isBuiltin := types.Universe.Lookup(name) != nil && (p.uses[name] || name == "println")
	isImport := slices.ContainsFunc(imports, func(i cells.Import) bool { return i.Identifier() == name })
	return !p.answers[name] && (p.needs[name] != nil || isBuiltin || isImport)
}

// studentImports returns what the student's side needs, among its own imports or as the kernel
// would add them.
func (p *program) studentImports() ([]cells.Import, error) {
	given := withImports(p.student.handout.imports, p.student.own.imports)
	if p.rejectsImports {
		given = slices.DeleteFunc(given, isUnnamed)
	}

	shared := map[string]bool{}
	for key := range p.needs {
		if p.sharesWithTeacher(key) {
			shared[key] = true
		}
	}
	return nbtest.FixImports(given, render("answer", p.taken, nil)+placeholders(shared))
}

func isUnnamed(i cells.Import) bool { return i.Name == "_" || i.Name == "." }

// placeholders declares the names of the other side, which goimports would take for packages.
func placeholders(keys map[string]bool) (code string) {
	for key := range keys {
		if !strings.Contains(key, "~") {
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
	for i, d := range slices.Compact(list) {
		// A block of constants also brings those that are not needed, or are another block's.
		names := maps.Collect(maps.All(renamed))
		for _, name := range d.Names {
			if byKey[name] != d {
				names[name] = fmt.Sprint(name, "_", side, i)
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
				p.reject(d, fmt.Sprintf("code cell %d, line %d: %s", cell, line, match[4]))
			}
		}
	}
	if len(p.rejected) > before {
		return true
	}

	if matches != nil {
		m := matches[0]
		p.errors = append(p.errors, fmt.Sprintf("the teacher's code cell %s, line %s: %s", m[2], m[3], m[4]))
		return false
	}
	if !p.rejectsImports && slices.ContainsFunc(p.student.own.imports, isUnnamed) {
		p.rejectsImports = true
		return true
	}
	p.errors = append(p.errors, strings.TrimSpace(goNoise.ReplaceAllString(output, "")))
	return false
}

// goNoise matches what the go command prints besides the cause of a failure.
var goNoise = regexp.MustCompile(`(?m)^(# .*\n|go: (finding|downloading) .*\n|\S*main\.go:\d+:\d+: )`)
