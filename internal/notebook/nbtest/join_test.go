package nbtest

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestJoin(t *testing.T) {
	files := fstest.MapFS{
		"a/a.go": {Data: []byte("// Package a is first.\r\npackage a\r\n\r\n// Text stays.\r\ntype Text struct{ Text, size int }\r\nconst size = 1\r\n")},
		"b/b.go": {Data: []byte(`package b

import (
	"os"
	"x/a"
)

type file struct{ *a.Text }

func open(f file) {
	os.Open("a.Text open")
	print(file{Text: &a.Text{Text: 1}}, f.Text.Text, map[any]int{limit: 1})
	open := func(a file) { print(a.Text) }
	open(f)
}

const limit = 1
`)},
	}

	code, err := join(sourcePackage{files, "a", "inA"}, sourcePackage{files, "b", "inB"})
	require.NoError(t, err)
	assert.Equal(t, `import (
"os"
)



// Text stays.
type inAText struct{ Text, size int }
const inASize = 1


type inBFile struct{ *inAText }

func inBOpen(f inBFile) {
	os.Open("a.Text open")
	print(inBFile{inAText: &inAText{Text: 1}}, f.inAText.Text, map[any]int{inBLimit: 1})
	open := func(a inBFile) { print(a.inAText) }
	open(f)
}

const inBLimit = 1
`, code)
}
