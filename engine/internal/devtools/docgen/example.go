package docgen

import (
	"fmt"
	"strings"
)

// Example is a fenced code block in a Markdown page, or a "<!-- test: DIRECTIVE -->" comment that sets up or checks the
// blocks around it.
type Example struct {
	Line int    // 1-based line on which the example starts
	Kind string // the code block's language, or "test" for a "<!-- test: ... -->" comment
	Text string
}

// ParseExamples returns the code blocks and directives of a Markdown page, in order. It rejects indented blocks and
// blocks without a language, because a test could not tell whether to run them.
func ParseExamples(page string) ([]Example, error) {
	var examples []Example
	inBlock := false
	for i, line := range strings.Split(page, "\n") {
		language, isFence := strings.CutPrefix(line, "```")
		directive, isDirective := strings.CutPrefix(line, "<!-- test: ")
		switch {
		case inBlock && isFence:
			inBlock = false
		case inBlock:
			examples[len(examples)-1].Text += line + "\n"
		case isFence && language == "", strings.HasPrefix(line, "    "):
			return nil, fmt.Errorf("line %d: use a fenced code block with a language, so that tests can tell whether to run it", i+1)
		case isFence:
			inBlock = true
			examples = append(examples, Example{Line: i + 1, Kind: language})
		case isDirective:
			examples = append(examples, Example{Line: i + 1, Kind: "test", Text: strings.TrimSuffix(directive, " -->")})
		}
	}
	if inBlock {
		return nil, fmt.Errorf("line %d: the code block is not closed", examples[len(examples)-1].Line)
	}
	return examples, nil
}
