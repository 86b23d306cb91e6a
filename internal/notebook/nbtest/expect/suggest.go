package expect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// variables are patterns for what commonly varies. Plain numbers are not among them, since
// another count or offset is more likely a bug.
var variables = []string{
	`(/private)?(/tmp|/var/folders/[^/]+/[^/]+/T)/[\w.-]+`,
	`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`,
	`(\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d| [+-]\d{4} \S+( m=\S+)?)?`,
	`(localhost|\d+(\.\d+){3}|\[[0-9a-f:]+\]):\d+`,
	`0x[0-9a-f]{6,}`,
	`\s*\b(\d+h)?(\d+m)?\d+(\.\d+)? ?(ns|µs|us|ms|s|seconds)\b\s*`,
}

// Suggest returns the rules that would make got match the stored output o, or nil. They spare the
// values that are equal in both, which may be the cell's results, except for those in unchecked.
func (o Output) Suggest(got Output, anyOrder bool) (rules, unchecked []string) {
	matches := func(patterns []string, anyOrder bool) bool {
		return o.mask(patterns).difference(got.mask(patterns), anyOrder) == ""
	}
	if !matches(variables, anyOrder) {
		if !matches(variables, true) {
			return nil, nil
		}
		anyOrder = true
		rules = append(rules, "ignore order")
	}

	var needed []string
	for i, general := range variables {
		later := variables[i+1:]
		if matches(slices.Concat(needed, later), anyOrder) {
			continue
		}

		values := compareValues(o.mask(needed), got.mask(needed), general)
		patterns := narrow(values, general)
		if patterns == nil || !matches(slices.Concat(needed, patterns, later), anyOrder) {
			patterns = []string{general}
		}

		for _, pattern := range patterns {
			needed = append(needed, pattern)
			rules = append(rules, "ignore pattern "+pattern)
			for _, v := range coveredBy(values, pattern) {
				if v.isEqual && !slices.Contains(unchecked, v.text()) {
					unchecked = append(unchecked, v.text())
				}
			}
		}
	}
	return rules, unchecked
}

// UncheckedNote warns of the values that suggested rules stop checking, or returns "".
func UncheckedNote(values []string) string {
	const limit = 10
	if values == nil {
		return ""
	}

	list := strings.Join(values[:min(len(values), limit)], ", ")
	if len(values) > limit {
		list += fmt.Sprintf(" and %d more", len(values)-limit)
	}
	return "That also stops checking these values, which did not change: " + list +
		". If one is a result, print what varies under a label of its own instead.\n"
}

// A value is a match of one of variables in either of two runs.
type value struct {
	line       string
	start, end int
	isEqual    bool // the other run has it too
	varies     bool // it differs, or the value at its place in a line of the same form does
}

func (v *value) text() string { return strings.TrimSpace(v.line[v.start:v.end]) }

var (
	numberOrSpace = regexp.MustCompile(`[\d\s]+`)
	zero          = regexp.MustCompile(`^0(\.0+)? ?\pL+$`)
	contextToken  = regexp.MustCompile(`\s+|[\pL\d_]+|.`)
)

// compareValues returns the matches of a pattern in two runs.
func compareValues(want, got Output, pattern string) (values []*value) {
	type place struct {
		form  string // the line without its values
		index int
	}
	type identity struct {
		place
		text string
	}
	column := func(p place) place {
		return place{numberOrSpace.ReplaceAllString(p.form, ""), p.index}
	}

	re := regexp.MustCompile(pattern)
	var identities []identity
	surplus := map[identity]int{} // of want over got
	for run, o := range []Output{want, got} {
		forms := strings.Split(o.mask(variables).all(), "\n")
		for i, line := range strings.Split(o.all(), "\n") {
			for index, span := range re.FindAllStringIndex(line, -1) {
				v := &value{line: line, start: span[0], end: span[1]}
				id := identity{place{forms[i], index}, v.text()}
				values = append(values, v)
				identities = append(identities, id)
				surplus[id] += 1 - 2*run
			}
		}
	}

	varies := map[place]bool{}
	for id, n := range surplus {
		varies[column(id.place)] = varies[column(id.place)] || n != 0
	}
	for i, id := range identities {
		values[i].isEqual = surplus[id] == 0
		values[i].varies = varies[column(id.place)]
	}
	return values
}

// narrow returns patterns that tie a general one to the text beside the values that vary.
// It returns nil if no value needs to be spared, or if a few patterns cannot do that.
func narrow(values []*value, general string) (patterns []string) {
	const limit = 10
	var varying, steady []*value
	for _, v := range values {
		switch {
		case v.varies:
			varying = append(varying, v)
		case !zero.MatchString(v.text()): // a coarse clock gives that by chance
			steady = append(steady, v)
		}
	}
	if len(varying) == len(values) {
		return nil
	}

	for len(varying) > 0 {
		var best string
		var covered []*value
		for _, pattern := range varying[0].patterns(general) {
			these := coveredBy(varying, pattern)
			if len(these) > len(covered) && coveredBy(steady, pattern) == nil {
				best, covered = pattern, these
			}
		}
		if covered == nil || len(patterns) == limit {
			return nil
		}

		patterns = append(patterns, best)
		isCovered := map[*value]bool{}
		for _, v := range covered {
			isCovered[v] = true
		}
		varying = slices.DeleteFunc(varying, func(v *value) bool { return isCovered[v] })
	}
	return patterns
}

// patterns returns the general pattern with some of the text beside the value, most readable first.
func (v *value) patterns(general string) []string {
	const limit = 12
	before := contextPatterns(v.line[:v.start])
	before = append([]string{"^"}, before...)
	after := append(contextPatterns(v.line[v.end:]), "$")

	var withWord, others []string
	add := func(pattern, context string) {
		if strings.ContainsFunc(strings.ReplaceAll(context, `\s`, ""), unicode.IsLetter) {
			withWord = append(withWord, pattern)
		} else {
			others = append(others, pattern)
		}
	}
	for n := 1; n <= min(len(before), limit); n++ {
		context := strings.Join(before[len(before)-n:], "")
		add(context+general, context)
	}
	for n := 1; n <= min(len(after), limit); n++ {
		context := strings.Join(after[:n], "")
		add(general+context, context)
	}
	return append(withWord, others...)
}

// contextPatterns returns a pattern for each word, sign and run of spaces in text.
func contextPatterns(text string) (patterns []string) {
	for _, token := range contextToken.FindAllString(text, -1) {
		if strings.TrimSpace(token) == "" {
			patterns = append(patterns, `\s+`)
		} else {
			patterns = append(patterns, regexp.QuoteMeta(strings.ToValidUTF8(token, "\uFFFD")))
		}
	}
	return patterns
}

// coveredBy returns the values of which a pattern would mask any part.
func coveredBy(values []*value, pattern string) (covered []*value) {
	re := regexp.MustCompile(pattern)
	for _, v := range values {
		start := v.start + strings.Index(v.line[v.start:], v.text())
		overlaps := func(span []int) bool { return span[0] < start+len(v.text()) && start < span[1] }
		if slices.ContainsFunc(re.FindAllStringIndex(v.line, -1), overlaps) {
			covered = append(covered, v)
		}
	}
	return covered
}
