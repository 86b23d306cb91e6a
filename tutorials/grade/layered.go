package grade

import (
	"fmt"
	"slices"
)

// Lookup returns the value of a setting, and whether it is set.
type Lookup = func(name string) (value string, ok bool)

// Layered checks that a combined lookup returns the value of the first layer that has the setting. It tries every
// combination of unset, empty and set in three layers.
func Layered(layered func(layers ...Lookup) Lookup) (err error) {
	var last lastCall
	defer last.catch(&err)

	for combination := range 3 * 3 * 3 {
		var contents []map[string]string
		var layers []Lookup
		for _, source := range []string{"flag", "env", "file"} {
			settings := []map[string]string{{}, {"HOST": source}, {"HOST": ""}}[combination%3]
			combination /= 3
			contents = append(contents, settings)
			layers = append(layers, func(name string) (string, bool) { value, ok := settings[name]; return value, ok })
		}
		last.trace("combining the layers %q", contents)
		lookup := layered(slices.Clone(layers)...)
		for _, name := range []string{"HOST", "PORT", "HOST"} {
			last.trace("with the layers %q, lookup(%q)", contents, name)
			value, ok := lookup(name)
			first := slices.IndexFunc(layers, func(l Lookup) bool { _, ok := l(name); return ok })
			call := fmt.Sprintf("with the layers %q, lookup(%q) = %q, %v", contents, name, value, ok)
			if first < 0 && ok {
				return fmt.Errorf("%s, but no layer has that setting", call)
			}
			if first >= 0 && (!ok || value != contents[first][name]) {
				return fmt.Errorf("%s, which ignores layer %d", call, first+1)
			}
		}
	}
	return nil
}
