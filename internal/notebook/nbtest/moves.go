package nbtest

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/sandbox"
)

var (
	redirection = regexp.MustCompile(`\d*[<>]+&?\s*[^\s;&|]+`)
	moveCommand = regexp.MustCompile(`(?m)(?:^!?|[;&|(]|\bthen|\bdo)\s*mv\s+([^;&|)\n]*)`)
	// changesDirectory matches code after which a relative path may be outside the test's copy.
	changesDirectory = regexp.MustCompile(`\b(cd|pushd)\s+["']?[/~$]|\.Chdir\(`)
)

// findMoves reports whether a cell that runs may move a file into the test's copy. It also returns
// the patterns for those files that the cells spell out.
func (f *pathFinder) findMoves(steps []*step) (mayMove bool, sources []string) {
	staysInside := true
	for _, s := range steps {
		code := s.runningCode()
		mayMove = mayMove || sandbox.MovePattern.MatchString(code)
		staysInside = staysInside && !changesDirectory.MatchString(code+s.commandText())
		if !staysInside {
			continue
		}

		for _, match := range moveCommand.FindAllStringSubmatch(redirection.ReplaceAllString(code, ""), -1) {
			sources = append(sources, movedInside(match[1])...)
		}
		if s.program != nil && s.program.reaches("os", "Rename") {
			sources = append(sources, f.renamedInside(s)...)
		}
	}

	slices.Sort(sources)
	return mayMove, slices.Compact(sources)
}

func isRelative(path string) bool { return path != "" && !strings.ContainsAny(path[:1], "/~$*") }

// movedInside returns the outside files that mv moves to a relative path, given its arguments.
func movedInside(arguments string) []string {
	var paths []string
	for _, word := range shellToken.FindAllString(arguments, -1) {
		if word == "-t" || word == "--target-directory" {
			return nil // the last path is not the target
		}
		if word[0] != '-' {
			paths = append(paths, strings.NewReplacer(`"`, "", "'", "").Replace(word))
		}
	}

	if len(paths) < 2 || !isRelative(paths[len(paths)-1]) {
		return nil
	}
	return slices.DeleteFunc(paths, isRelative)
}

// renamedInside returns the outside files that a cell's own code renames to a relative path.
func (f *pathFinder) renamedInside(s *step) (sources []string) {
	x, err := cells.Split(s.text).Parse()
	if err != nil {
		return nil
	}

	known := map[string][]string{}
	for node := range ast.Preorder(x.File) {
		call, ok := node.(*ast.CallExpr)
		if !ok || types.ExprString(call.Fun) != "os.Rename" || len(call.Args) != 2 {
			continue
		}

		// A variable may stand for several paths, not all of which are moved.
		from := f.evaluate(known, call.Args[0])
		to := f.evaluate(known, call.Args[1])
		if len(from) == 1 && len(to) == 1 && isRelative(to[0]) &&
			strings.HasPrefix(from[0], "/") && !strings.Contains(from[0], "*") {
			sources = append(sources, from[0])
		}
	}
	return sources
}
