package nbtest

import (
	"testing"

	"logbook/internal/notebook/cells"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	callerPackage = `package caller
import ("runtime"; "strings")
func Name() string {
	pc, _, _, _ := runtime.Caller(2)
	return strings.TrimPrefix(runtime.FuncForPC(pc).Name(), "main.")
}`
	tracePackage = "package trace\nimport \"app/caller\"\nfunc Here() string { return caller.Name() }"
)

func TestSeesPackagePath(t *testing.T) {
	dir := newModule(t)
	writeFile(t, dir+"/caller/a.go", callerPackage)
	writeFile(t, dir+"/trace/a.go", tracePackage)
	writeFile(t, dir+"/plain/a.go", "package plain\nimport _ \"log\"")
	n := &notebook{name: "n.ipynb", dir: dir}
	m, err := openModule(t.Context(), n)
	require.NoError(t, err)
	defer m.close()

	for _, c := range []struct {
		imported, code, printed string
		want                    bool
	}{
		{"encoding/gob", "g.Register(Paid{})", "", true},
		{"runtime", "runtime.Callers(0, pcs)", "", true},
		{"runtime", "f := runtime.FuncForPC", "", true},
		{"runtime/debug", "debug.PrintStack()", "", true},
		{"reflect", "reflect.TypeOf(box).Name()", "", true},
		{"log/slog", "_ = slog.HandlerOptions{AddSource: true}", "", true},
		{"fmt", `key = fmt.Sprintf("%-20[1]T", box)`, "", true},
		{"fmt", `key = fmt.Sprintf("%#v", box)`, "", true},
		{"encoding/json", "", "unsupported type: iter.Seq[main.Paid]", true},
		{ModulePath() + "/engine/lab", "", "panic in decode: short", true},
		{"app/trace", "", "", true},
		{"app/plain", "", "", false},
		{ModulePath() + "/engine/lab", "", "", false},
		{"runtime", `fmt.Printf("%v", runtime.NumCPU())`, "2 remain", false},
	} {
		imports := []cells.Import{{Path: c.imported}}
		p := &program{Program: &cells.Program{Imports: imports, Main: &cells.Declaration{Text: c.code}}}
		s := &step{cell: &cell{}, program: p}
		s.stored.Stdout = c.printed
		got, err := s.seesPackagePath(m, n)
		require.NoError(t, err)
		assert.Equal(t, c.want, got, "%+v", c)
	}
}
