package nbtest

import (
	"fmt"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

func (s *step) addCellMagic(words []string, input string) {
	name, args := words[0], words[1:]
	switch file, mode, ok := fileArguments(args); {
	case name == "%%gx":
		s.skip = "it is in the language GX"
	case name == "%%writefile" && ok:
		if !s.stored.Skipped {
			s.call("writeFile", file, mode, input)
		}
	case name == "%%script" && len(args) > 0:
		s.callShell(strings.Join(words, " "), input, "script", append([]string{input}, args...)...)
	case (name == "%%bash" || name == "%%sh") && len(args) == 0:
		s.callShell(name, input, "script", input, name[2:])
	default:
		s.fails = fmt.Sprintf("line 1: %s does not take the arguments %q", name, args)
	}
}

// fileArguments parses "[-a] FILE".
func fileArguments(args []string) (file, mode string, ok bool) {
	switch {
	case len(args) == 1:
		return args[0], "truncate", true
	case len(args) == 2 && args[0] == "-a":
		return args[1], "append", true
	}
	return "", "", false
}

// executeMagic executes a command that starts with %, and reports whether the kernel accepts it.
func (k *kernel) executeMagic(s *step, name string, args []string) bool {
	switch name {
	case "%", "main", "args", "test":
		k.args = args
	case "exec":
		if len(args) == 0 {
			return false
		}
		k.args = args[1:]
	case "wasm":
		k.wasm = true
	case "env":
		if len(args) != 2 {
			return false
		}
		s.call("setenv", args...)
	case "cd":
		if len(args) == 1 {
			s.call("cd", args[0])
		}
		return len(args) <= 1
	case "goflags":
		if len(args) > 0 {
			k.goflags = slices.DeleteFunc(args, func(flag string) bool { return flag == "" })
		}
	case "reset":
		if len(args) == 0 {
			k.memory = cells.Memory{}
		}
		return len(args) == 0 || slices.Equal(args, []string{"go.mod"})
	case "rm", "remove":
		for _, key := range args {
			k.memory, _ = k.memory.Without(key)
		}
	case "capture":
		k.capture = args
		_, _, ok := fileArguments(args)
		return ok
	case "goworkfix":
		s.omit("%goworkfix", "it is about the kernel's module, and the test uses your go.mod")
	case "widgets", "widgets_hb":
		s.omit("%"+name, "it needs a browser")
	}
	// The other commands, known or not, only print something.
	misplaced, _ := cells.CellMagic("%" + name)
	return misplaced == nil
}
