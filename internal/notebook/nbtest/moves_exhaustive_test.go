//go:build exhaustive

package nbtest

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFindMoves(t *testing.T) {
	dir := newModule(t)
	for source, want := range map[string]string{
		"!mv /inbox/a data":                         `"/inbox/a"`,
		"%%sh\ncd data && mv -f ~/in/*.csv b .":     `"~/in/*.csv"`,
		"%%\nos.Rename(`/inbox/a`, `a`)":            `"/inbox/a"`,
		"!mv /inbox/a /done 2> /dev/null":           "",
		"!mv -t /done /inbox/a b":                   "",
		"%%sh\ncd /done\nmv /inbox/a .":             "",
		"!tar xf a.tar && mv a b > /dev/null":       "none",
		"%%sh\n# test: skip\nmv /inbox/a .":         "none",
		"%%sh\n# test: in place\nmv /inbox/a .":     "none",
		"func unused() { os.Rename(`/in/a`, `a`) }": "none",
	} {
		writeNotebook(t, dir+"/n.ipynb", unrun(source))
		write(t, dir+"/n.ipynb")

		got := "none"
		if match := regexp.MustCompile(`Moved: +\[\]string\{(.*)\}`).FindStringSubmatch(
			readFile(t, dir+"/n-test/"+testFile)); match != nil {
			got = match[1]
		}
		assert.Equal(t, want, got, source)
	}
}
