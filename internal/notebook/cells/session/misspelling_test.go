//go:build unix && exhaustive

package session

import "testing"

func TestHintsForUnknownNames(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	k.run("type base struct{ Name string }\ntype Order struct{ base; Total int }\nfunc main() {}")

	assertHints(t, k, map[string]string{
		"func f(epochs int) int { return epocs }": "did you mean epochs? If not, run the cell",
		"var o Odrer":                                    "did you mean Order?",
		"var o = Order{Totl: 1}":                         "did you mean Total?",
		"func f(o *Order) { print(o.Naem) }":             "did you mean Name?",
		"func f(b strings.Builder) { b.Rset() }":         "did you mean Reset?",
		"%%\nfmt.Println()\nfmt.Prinln()":                "no package fmt has Prinln; did you mean fmt.Println?",
		"%%\nstrngs.Fields(``)":                          "did you mean strings?",
		"%%\nbe.PutUint32()":                             "if a cell above declares be, run that cell first",
		"%%\nfor _, item := range items { print(item) }": "if a cell above declares items,",
	})
}
