package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Each lesson links its first use of a glossary term. -terms adds missing links, and a test enforces them.

// term is a glossary entry.
type term struct {
	name    string
	anchor  string   // URL fragment of the entry
	lessons []string // numbers of the lessons that teach the term
	word    *regexp.Regexp
}

// forms holds patterns for the terms that have inflections other than a plural in -s.
var forms = map[string]string{
	"Acknowledgement":  `acknowledge(ments?|s|d)?|acknowledging`,
	"Batch":            `batch(es)?`,
	"Correlation id":   `correlation (id|number)s?`,
	"Log end offset":   `log end( offsets?)?`,
	"Log start offset": `log start( offsets?)?`,
	"Session timeout":  `sessions?( timeouts?)?`,
	"Unclean election": `unclean (leader )?elections?`,
	"Compaction":       `compact(ion|ed|s)?`,
	"Idempotence":      `idempoten(ce|t)`,
	"In-sync replica":  `in-sync (replicas?|set)|ISRs?`,
	"Rebalance":        `rebalanc(es?|ed|ing)`,
	"Truncation":       `truncat(ions?|es?|ed|ing)`,
}

// ambiguous lists terms that are also everyday words. They are linked only in the lessons that teach them.
var ambiguous = []string{
	"Broker", "Checkpoint", "Cluster", "Committed record", "Consumer", "Generation", "Group", "Lag", "Lease", "Log", "Mark", "Member",
	"Position", "Producer", "Record", "Term",
}

var glossaryEntry = regexp.MustCompile(`(?m)^## (.+)\n\n(.+)$`)

func readGlossary(root string) ([]term, error) {
	data, err := os.ReadFile(filepath.Join(root, "tutorials", "glossary.md"))
	if err != nil {
		return nil, err
	}
	var out []term
	for _, m := range glossaryEntry.FindAllStringSubmatch(string(data), -1) {
		t := term{name: m[1], anchor: strings.ReplaceAll(strings.ToLower(m[1]), " ", "-")}
		for _, l := range regexp.MustCompile(`\[(\d\d)\]\(`).FindAllStringSubmatch(m[2], -1) {
			t.lessons = append(t.lessons, l[1])
		}
		form := forms[t.name]
		if form == "" {
			form = regexp.QuoteMeta(strings.ToLower(t.name)) + "s?"
		}
		if t.word, err = regexp.Compile(`(?i)\b(` + form + `)\b`); err != nil {
			return nil, err
		}
		out = append(out, t)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("tutorials/glossary.md has no entry of the form: ## Term, an empty line, a definition")
	}
	// Match longer terms first, so that "group commit" wins over "group".
	slices.SortStableFunc(out, func(a, b term) int { return cmp.Compare(len(b.name), len(a.name)) })
	return out, nil
}

// use is the position of a term's first use in a lesson.
type use struct {
	term       term
	line       int // 1-based
	start, end int // byte offsets within the line
	linked     bool
}

var (
	glossaryLink = regexp.MustCompile(`\[([^\]]+)\]\(\.\./\.\./tutorials/glossary\.md#([a-z-]+)\)`)
	notProse     = regexp.MustCompile("`[^`]*`|!?\\[[^\\]]*\\]\\([^)]*\\)|<[^>]*>")
)

// firstUses finds the first use of each term in a lesson, ignoring code, headings, other links and samples. It also
// ignores <summary> lines, in which a Markdown link would not be rendered.
func firstUses(lesson, source string, terms []term) []use {
	found := map[string]use{}
	inside, sampling := false, false
	for i, line := range strings.Split(source, "\n") {
		switch {
		case strings.HasPrefix(line, fence):
			inside = !inside
			continue
		case line == sampleBegin:
			sampling = true
		case line == sampleEnd:
			sampling = false
		}
		if inside || sampling || strings.HasPrefix(line, "#") || strings.HasPrefix(line, "<!--") || strings.HasPrefix(line, "<summary>") {
			continue
		}
		taken := make([]bool, len(line)+1)
		for _, m := range glossaryLink.FindAllStringSubmatchIndex(line, -1) {
			for _, t := range terms {
				if _, known := found[t.name]; !known && t.anchor == line[m[4]:m[5]] {
					found[t.name] = use{t, i + 1, m[0], m[1], true}
				}
			}
		}
		for _, m := range notProse.FindAllStringIndex(line, -1) {
			for k := m[0]; k < m[1]; k++ {
				taken[k] = true
			}
		}
		for _, t := range terms {
			if slices.Contains(ambiguous, t.name) && !slices.Contains(t.lessons, lesson) {
				continue
			}
			for _, m := range t.word.FindAllStringIndex(line, -1) {
				if slices.Contains(taken[m[0]:m[1]], true) {
					continue
				}
				for k := m[0]; k < m[1]; k++ {
					taken[k] = true
				}
				if u, known := found[t.name]; !known || u.line == i+1 && u.start > m[0] {
					found[t.name] = use{t, i + 1, m[0], m[1], false}
				}
			}
		}
	}
	var out []use
	for _, u := range found {
		out = append(out, u)
	}
	slices.SortFunc(out, func(a, b use) int { return cmp.Or(cmp.Compare(a.line, b.line), cmp.Compare(a.start, b.start)) })
	return out
}

// linkTerms adds the missing glossary links to a lesson's source.
func (o *options) linkTerms(name string, terms []term) error {
	file := filepath.Join("tutorials", name, "README.md")
	data, err := os.ReadFile(filepath.Join(o.root, file))
	if err != nil {
		return err
	}
	lines := strings.Split(string(data), "\n")
	uses := firstUses(name[:2], string(data), terms)
	for _, u := range slices.Backward(uses) { // in reverse, so that earlier offsets stay valid
		if u.linked {
			continue
		}
		line := lines[u.line-1]
		lines[u.line-1] = line[:u.start] + "[" + line[u.start:u.end] + "](../../tutorials/glossary.md#" + u.term.anchor + ")" + line[u.end:]
	}
	return o.write(file, []byte(strings.Join(lines, "\n")))
}
