package handout

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/grading"
	"logbook/internal/notebook/ipynb"
	"logbook/internal/spelling"
)

var (
	letters      = regexp.MustCompile(`\pL+`)
	solutionWord = regexp.MustCompile(`(?i)solution|answer|\b(sol|soln|solved)\b`)
	solutionFold = regexp.MustCompile(`(?i)<summary[^>]*>(\s|<\w+>|\*)*((the|a|show)\s+)*solution`)

	// blockMark matches the marks of nbgrader and otter-grader around what students must not get.
	blockMark = regexp.MustCompile(
		`(?m)^[^\w\n]*(?:(?i:(BEGIN|END) +(?:SOLUTION|HIDDEN +TESTS|MARK +SCHEME))|(BEGIN|END) +TESTS)\b`)
	// otherMark matches the rest of their marks.
	otherMark = regexp.MustCompile(
		`(?m)^[^\w\n]*((BEGIN|END) +(QUESTION|PROMPT|TEST CONFIG)|ASSIGNMENT CONFIG|(HASHED +)?AUTOTEST)\b|` +
			`(#|//)\s*(SOLUTION( NO PROMPT)?|HIDDEN( TEST)?)[\s#]*$|^\*\*SOLUTION:?\*\*`)
)

// checkMarks returns an error for each cell that would be handed out, although a tag or another
// tool's mark suggests that it should not.
func checkMarks(n *ipynb.Notebook, path string) error {
	var errs []error
	blockStart := -1 // the cell with a BEGIN that has no END yet
	for i, c := range n.Cells {
		problem, remedy := markOf(c)
		if problem == "" && blockStart >= 0 {
			problem = fmt.Sprintf("is in the block that cell %d begins for another tool", blockStart+1)
			remedy = "remove the block's marks"
		}
		if problem != "" && !isRemoved(c) {
			errs = append(errs, fmt.Errorf("%s %s; tag it %q or %q, or %s",
				describeCell(n, path, i+1), problem, grading.SolutionTag, grading.HiddenTag, remedy))
		}

		for _, mark := range blockMark.FindAllStringSubmatch(c.Text(), -1) {
			blockStart = -1
			if strings.EqualFold(mark[1]+mark[2], "BEGIN") {
				blockStart = i
			}
		}
	}
	return errors.Join(errs...)
}

// markOf says how a cell is marked, and how to unmark it. It returns "" for an ordinary cell.
func markOf(c ipynb.Cell) (problem, remedy string) {
	if at := slices.IndexFunc(c.Tags(), resemblesOwnTag); at >= 0 {
		return fmt.Sprintf("has the tag %q", c.Tags()[at]), "rename that tag"
	}

	nbgrader, _ := c.Metadata["nbgrader"].(map[string]any)
	inMetadata := nbgrader["solution"] == true || c.Metadata["solution"] == true
	switch text := c.Text(); {
	case inMetadata || blockMark.MatchString(text) || otherMark.MatchString(text):
		return "is marked for another tool", "remove the mark and what it hides"
	case c.Type == "markdown" && solutionFold.MatchString(text):
		return "has a folded solution", "rename the fold if students may read it"
	}
	return "", ""
}

func resemblesOwnTag(tag string) bool {
	isTypo := func(word string) bool {
		return spelling.Distance(word, grading.SolutionTag) <= 2 || spelling.Distance(word, grading.HiddenTag) <= 1
	}
	words := letters.FindAllString(strings.ToLower(tag), -1)
	return solutionWord.MatchString(tag) || slices.ContainsFunc(words, isTypo)
}

func describeCell(n *ipynb.Notebook, path string, number int) string {
	line, _, _ := strings.Cut(strings.TrimSpace(n.Cells[number-1].Text()), "\n")
	return fmt.Sprintf("%s: cell %d (%.40q)", path, number, line)
}
