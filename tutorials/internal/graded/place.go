package graded

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"

	"logbook/engine/lab"
)

var (
	// readersFrame matches the function, file and line of a frame in a cell or in mine/exercises.
	readersFrame = regexp.MustCompile(`(?m)^(?:main|\S*/exercises/\d\d)\.(\S+)\(.*\n\t(.+):(\d+)(?: \+0x| fp=|$)`)
	// cellBody matches the function of a cell's statements, which only call the grader.
	cellBody = regexp.MustCompile(`^(main|cell\d\d)(\.|$)`)
)

// Place quotes the innermost line of the reader's code in a stack trace, as a further line of a
// verdict. It returns "" if the trace has none.
func Place(stack string) string {
	for _, frame := range readersFrame.FindAllStringSubmatch(stack, -1) {
		function, file := frame[1], frame[2]
		if cellBody.MatchString(function) || strings.HasSuffix(file, "_test.go") {
			continue
		}

		// The kernel joins cells into one file, whose line numbers mean nothing to the reader.
		place := "in " + strings.Split(function, ".func")[0]
		if path.Base(file) != "main.go" {
			place += fmt.Sprintf(", at %s:%s", file[strings.LastIndex(file, "/mine/")+1:], frame[3])
		}

		source, _ := os.ReadFile(file) // a program that was built with -trimpath cannot find it
		lines := strings.Split(string(source), "\n")
		if n, _ := strconv.Atoi(frame[3]); 0 < n && n < len(lines) {
			place += ":\n  " + strings.TrimSpace(lines[n-1])
		}
		return "\n  " + place
	}
	return ""
}

// Panic describes a panic's value and its [Place]. The function that recovered it must call Panic.
func Panic(value any) string { return fmt.Sprint(value, Place(string(debug.Stack()))) }

// Locate, when deferred, adds its [Place] to a panic that a caller will recover. It passes on the
// panic of an unwritten answer as it is.
func Locate() {
	switch v := recover().(type) {
	case nil:
	case lab.YourTurn:
		panic(v)
	default:
		panic(Panic(v))
	}
}
