package specialcmd

import (
	"fmt"
	"go/token"
	"html"
	"slices"

	"github.com/janpfeifer/gonb/internal/goexec"
	"github.com/janpfeifer/gonb/internal/kernel"
)

// listDefinitions is %ls.
func listDefinitions(request kernel.Message, s *goexec.State) {
	keys := map[token.Token][]string{}
	for _, entry := range goexec.Session.List() {
		keys[entry.Kind] = append(keys[entry.Kind], html.EscapeString(entry.Key))
	}

	// GoNB prints only the heading, since its own definitions are empty.
	stockListDefinitions(request, s)
	titles := []string{"Imports", "Constants", "Types", "Variables", "Functions"}
	for i, kind := range []token.Token{token.IMPORT, token.CONST, token.TYPE, token.VAR, token.FUNC} {
		slices.Sort(keys[kind])
		displayEnumeration(request, titles[i], slices.Compact(keys[kind]))
	}
}

// removeDefinitions is %rm. Notebook tests know its messages, which are GoNB's.
func removeDefinitions(request kernel.Message, s *goexec.State, keys []string) {
	for _, key := range keys {
		removed := goexec.Session.Forget(key)
		if removed == nil {
			stockRemoveDefinitions(request, s, []string{key}) // it reports that there is no such key
		}
		for _, entry := range removed {
			message := fmt.Sprintln(". removed", entry.Kind, entry.Key)
			_ = kernel.PublishWriteStream(request, kernel.StreamStdout, message)
		}
	}
}
