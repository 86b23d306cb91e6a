package handout

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/spelling"
)

const solutionTag = "solution"

func (c cell) isSolution() bool {
	return slices.ContainsFunc(c.Metadata.Tags, func(tag string) bool {
		return strings.EqualFold(strings.TrimSpace(tag), solutionTag)
	})
}

func (n notebook) solutions() (count int) {
	for _, c := range n.Cells {
		if c.isSolution() {
			count++
		}
	}
	return count
}

var (
	letters      = regexp.MustCompile(`\pL+`)
	solutionWord = regexp.MustCompile(`(?i)solution|answer|\b(sol|soln|solved)\b`)
	solutionMark = regexp.MustCompile(`(?im)^\W*BEGIN SOLUTION`)
	solutionFold = regexp.MustCompile(`(?i)<summary[^>]*>(\s|<\w+>|\*)*((the|a|show)\s+)*solution`)
	exerciseCode = regexp.MustCompile(`(?m)\.(YourTurn|Grade|Exercise)\(|^%test\b`)

	// declaration matches the start of a function, method or variable, up to its name.
	declaration = regexp.MustCompile(`(?m)^(?:func|var)\s+(?:\((?:\w+\s+)?\*?(\w+)[^)]*\)\s*)?(\w+)`)
)

func resemblesSolution(tag string) bool {
	isTypo := func(word string) bool { return spelling.Distance(word, solutionTag) <= 2 }
	words := letters.FindAllString(strings.ToLower(tag), -1)
	return solutionWord.MatchString(tag) || slices.ContainsFunc(words, isTypo)
}

// checkUntagged returns an error for each cell that lacks the tag, but seems to be a solution.
func (n notebook) checkUntagged(path string) error {
	var errs []error
	stubs := map[string]bool{}

	for i, c := range n.Cells {
		if c.isSolution() {
			continue
		}
		refuse := func(problem, alternative string) {
			errs = append(errs, fmt.Errorf("%s: cell %d (%.40q) %s; tag it %q, or %s",
				path, i+1, c.firstLine(), problem, solutionTag, alternative))
		}

		if at := slices.IndexFunc(c.Metadata.Tags, resemblesSolution); at >= 0 {
			refuse(fmt.Sprintf("has the tag %q", c.Metadata.Tags[at]), "rename that tag")
			continue
		}
		marked := c.Metadata.NBGrader.Solution || c.Metadata.Solution == true
		if marked || solutionMark.MatchString(string(c.Source)) {
			refuse("is marked as a solution for another tool", "remove the mark")
			continue
		}
		if c.Type == "markdown" && solutionFold.MatchString(string(c.Source)) {
			refuse("has a folded solution", "rename the fold if students may read it")
		}
		for _, d := range c.declarations() {
			if stubs[d.name] && !d.isStub {
				refuse("replaces the stub of "+d.name, "rename what it declares")
			}
			stubs[d.name] = d.isStub
		}
	}
	return errors.Join(errs...)
}

// hasExercise reports whether a notebook has a stub or a check, or declares a function twice.
func (n notebook) hasExercise() bool {
	seen := map[string]bool{}
	for _, c := range n.Cells {
		if c.Type == "code" && exerciseCode.MatchString(string(c.Source)) {
			return true
		}
		for _, d := range c.declarations() {
			if seen[d.name] {
				return true
			}
			seen[d.name] = true
		}
	}
	return false
}

type declared struct {
	name   string // with the type of a method
	isStub bool
}

// declarations goes by the starts of lines, since a cell is not valid Go.
func (c cell) declarations() (all []declared) {
	if c.Type != "code" {
		return nil
	}

	code, _, _ := strings.Cut("\n"+string(c.Source), "\n%%") // the rest is the body of main
	bodies := declaration.Split(code, -1)[1:]
	for i, match := range declaration.FindAllStringSubmatch(code, -1) {
		name := strings.TrimPrefix(match[1]+"."+match[2], ".")
		if !slices.Contains([]string{"_", "init", "main"}, name) {
			all = append(all, declared{name, strings.Contains(bodies[i], "YourTurn(")})
		}
	}
	return all
}

func (c cell) firstLine() string {
	line, _, _ := strings.Cut(strings.TrimSpace(string(c.Source)), "\n")
	return line
}
