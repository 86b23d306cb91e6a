package nbtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/expect"
	"logbook/internal/notebook/nbtest/sandbox"
)

// A pathFinder finds the files that cells may use, which the test copies before others. Any string
// may be a path. In a path, * stands for a part that is not known.
type pathFinder struct {
	dir     string   // of the notebook
	dirs    []string // the working directories, relative to the notebook's
	words   []string // of commands and scripts
	copies  []string // from the rule "test: copy"
	inPlace bool
	written map[string]string // the files of %%writefile

	calls     []*ast.CallExpr
	values    map[string][]ast.Expr // of the variables, fields and function results with each name
	functions map[string][]string   // the parameters of the notebook's functions
}

func newPathFinder(dir string) *pathFinder {
	return &pathFinder{
		dir: dir, dirs: []string{"."}, written: map[string]string{},
		values: map[string][]ast.Expr{}, functions: map[string][]string{},
	}
}

var (
	formatVerb    = regexp.MustCompile(`%[^a-zA-Z]*[a-zA-Z]`)
	shellToken    = regexp.MustCompile(`[;&|()\n<>]|("[^"]*"|'[^']*'|[^\s;&|()<>="'])+`)
	shellVariable = regexp.MustCompile(`\$\{?\w+\}?`)
)

func (f *pathFinder) addCell(c *cell) {
	f.copies = append(f.copies, c.stored.Copies...)
	f.inPlace = f.inPlace || c.stored.InPlace
	if words, input := cells.CellMagic(c.text); words != nil {
		f.words = append(f.words, words[1:]...)
		if words[0] != "%%writefile" {
			f.addScript(input)
		} else {
			f.written[path.Join(f.dirs[len(f.dirs)-1], words[len(words)-1])] += input
		}
		return
	}

	source := cells.Split(c.text)
	for _, command := range source.Commands {
		if name, args := command.Magic(); name == "cd" && len(args) == 1 {
			f.dirs = append(f.dirs, path.Join(f.dirs[len(f.dirs)-1], args[0]))
		} else if !strings.HasPrefix(command.Text, "!*") {
			f.addScript(strings.TrimPrefix(command.Text[1:], name))
		}
	}
	if x, err := source.Parse(); err == nil {
		ast.Inspect(x.File, f.addNode)
	}
}

func (f *pathFinder) addScript(script string) {
	if !expect.StartsTest(script) {
		f.addWords(script)
	}
}

func (f *pathFinder) addWords(script string) {
	var program string
	for _, word := range shellToken.FindAllString(expect.Code(script), -1) {
		name := strings.NewReplacer(`"`, "", "'", "").Replace(word)
		switch {
		case strings.Contains(";&|()\n", word):
			program = ""
		case word == "<" || word == ">":
		case program == "":
			program = name
			f.words = append(f.words, name)
		case program == "cd":
			f.dirs = slices.Insert(f.dirs, 0, path.Join(f.dirs[len(f.dirs)-1], name))
		default:
			f.words = append(f.words, name)
		}
	}
}

func (f *pathFinder) addNode(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.CallExpr:
		f.calls = append(f.calls, n)
	case *ast.AssignStmt:
		for i, value := range n.Rhs[:min(len(n.Lhs), len(n.Rhs))] {
			f.assign(n.Lhs[i], value)
		}
	case *ast.ValueSpec:
		for i, value := range n.Values[:min(len(n.Names), len(n.Values))] {
			f.assign(n.Names[i], value)
		}
	case *ast.KeyValueExpr:
		f.assign(n.Key, n.Value)
	case *ast.RangeStmt:
		f.assign(n.Value, n.X)
	case *ast.FuncDecl:
		var parameters []string
		for _, field := range n.Type.Params.List {
			for _, name := range field.Names {
				parameters = append(parameters, name.Name)
			}
		}
		f.functions[n.Name.Name] = parameters
		for inner := range ast.Preorder(n) {
			if r, ok := inner.(*ast.ReturnStmt); ok && len(r.Results) > 0 {
				f.assign(n.Name, r.Results[0])
			}
		}
	}
	return true
}

func (f *pathFinder) assign(target, value ast.Expr) {
	switch t := target.(type) {
	case *ast.Ident:
		f.values[t.Name] = append(f.values[t.Name], value)
	case *ast.SelectorExpr:
		f.assign(t.Sel, value)
		f.assign(t.X, value)
	}
}

// patterns returns the paths that the cells may use.
func (f *pathFinder) patterns() sandbox.Paths {
	for _, call := range f.calls {
		parameters := f.functions[types.ExprString(call.Fun)]
		for i := range min(len(parameters), len(call.Args)) {
			f.assign(ast.NewIdent(parameters[i]), call.Args[i])
		}
	}

	var names []string
	known := map[string][]string{}
	for _, call := range f.calls {
		names = append(names, f.evaluate(known, call.Args...)...)
	}
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		names = append(names, f.evaluate(known, f.values[name]...)...)
	}

	// A script may add working directories, which do not last.
	all := *f
	all.words, all.dirs = slices.Clone(f.words), slices.Clone(f.dirs)
	all.addScripts(slices.Concat(names, f.words))
	named := all.resolve(slices.Concat(names, all.words, all.dirs))

	paths := sandbox.Paths{Named: named, Copies: f.resolve(f.copies)}
	paths.InPlace = f.inPlace
	if slices.Contains(f.copies, ".") { // resolve takes it for punctuation
		paths.Copies = append(paths.Copies, ".")
	}
	return paths
}

// evaluate returns the strings that some expressions may be or contain. It caches names in known.
func (f *pathFinder) evaluate(known map[string][]string, list ...ast.Expr) (values []string) {
	for _, expr := range list {
		var inner []ast.Expr
		switch e := ast.Unparen(expr).(type) {
		case *ast.BasicLit:
			if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
				values = append(values, text)
			}
		case *ast.Ident:
			if _, ok := known[e.Name]; !ok {
				known[e.Name] = nil // ends a cycle
				known[e.Name] = f.evaluate(known, f.values[e.Name]...)
			}
			values = append(values, known[e.Name]...)
		case *ast.BinaryExpr:
			if e.Op == token.ADD {
				values = append(values, f.format(known, "%s%s", e.X, e.Y)...)
			}
		case *ast.CallExpr:
			values = append(values, f.evaluateCall(known, e)...)
		case *ast.CompositeLit:
			inner = e.Elts
		case *ast.KeyValueExpr:
			inner = []ast.Expr{e.Value}
		case *ast.SelectorExpr:
			inner = []ast.Expr{e.Sel}
		case *ast.IndexExpr:
			inner = []ast.Expr{e.X}
		case *ast.StarExpr:
			inner = []ast.Expr{e.X}
		case *ast.UnaryExpr:
			inner = []ast.Expr{e.X}
		}
		if inner != nil {
			values = append(values, f.evaluate(known, inner...)...)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func (f *pathFinder) evaluateCall(known map[string][]string, call *ast.CallExpr) (values []string) {
	switch types.ExprString(call.Fun) {
	case "filepath.Join", "path.Join":
		return f.format(known, strings.Repeat("%s/", len(call.Args)), call.Args...)
	case "filepath.Abs", "filepath.Clean", "filepath.FromSlash", "filepath.Glob", "flag.String", "lab.Must":
		return f.evaluate(known, call.Args...)
	case "fmt.Sprintf":
		for _, layout := range f.evaluate(known, call.Args[:min(1, len(call.Args))]...) {
			values = append(values, f.format(known, layout, call.Args[1:]...)...)
		}
		return values
	}
	return f.evaluate(known, call.Fun)
}

// format returns what fmt.Sprintf may return.
func (f *pathFinder) format(known map[string][]string, layout string, args ...ast.Expr) []string {
	const maxValues = 32
	texts := formatVerb.Split(layout, -1)
	values := []string{texts[0]}
	for i, text := range texts[1:] {
		var parts, longer []string
		if i < len(args) {
			parts = f.evaluate(known, args[i])
		}
		if parts == nil || len(values)*len(parts) > maxValues {
			parts = []string{"*"}
		}
		for _, value := range values {
			for _, part := range parts {
				longer = append(longer, value+part+text)
			}
		}
		values = longer
	}
	return values
}

// resolve makes paths relative to the notebook, and drops what cannot be a relative path.
func (f *pathFinder) resolve(names []string) (patterns []string) {
	const maxLength = 255
	for _, name := range names {
		name = shellVariable.ReplaceAllString(name, "*")
		name = strings.TrimPrefix(name, "*/") // it may be the working directory
		if strings.Trim(name, "*/.-_ ") == "" || path.IsAbs(name) || len(name) > maxLength || name != printable(name) {
			continue
		}
		for _, dir := range f.dirs {
			patterns = append(patterns, path.Join(dir, name))
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}
