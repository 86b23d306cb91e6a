package expect

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Tolerance lists how far a printed number may be from the saved one, such as 10%, 2 or 500ms.
// The number must be within one of them. The plain ones are not for durations.
type Tolerance []string

var (
	// word also matches names such as p99 and KIP-848, dates and versions, which are not numbers.
	word      = regexp.MustCompile(`[\pL\d_]+(?:(?:[.,:/-]|\+\b)[\pL\d_]+)*`)
	thousands = regexp.MustCompile(`^\d{1,3}(,\d{3})+$`)
	exponents = strings.NewReplacer("k", "e3", "M", "e6")
	// stepsLine and stepPoint match the text version of a line of measure.ShowDistribution.
	stepsLine = regexp.MustCompile(`^(.*\(steps\):)(?:.* such as)?(.*)`)
	stepPoint = regexp.MustCompile(`(\S+) at ([^\s,]+)`)
)

// An amount is a number in a cell's output.
type amount struct {
	value      float64
	isDuration bool
}

func parseAmount(text string) (amount, bool) {
	if text == "" || text[0] < '0' || text[0] > '9' {
		return amount{}, false
	}
	if thousands.MatchString(text) {
		text = strings.ReplaceAll(text, ",", "")
	}

	if v, err := strconv.ParseFloat(exponents.Replace(text), 64); err == nil {
		return amount{value: v}, true
	}
	d, err := time.ParseDuration(text)
	return amount{float64(d), true}, err == nil
}

func parseTolerance(text string) (Tolerance, error) {
	t := Tolerance(strings.Fields(strings.NewReplacer(", ", " ", " %", "%").Replace(text)))
	isInvalid := func(limit string) bool {
		number, isShare := strings.CutSuffix(limit, "%")
		a, ok := parseAmount(number)
		return !ok || (isShare && a.isDuration)
	}
	if len(t) == 0 || slices.ContainsFunc(t, isInvalid) {
		return nil, fmt.Errorf("test: tolerance%s: write one or more limits, such as 10%%, 2 or 500ms", text)
	}
	return t, nil
}

// matcher returns a function that reports whether a number is within the tolerance. It never lets a
// count become or cease to be 0, since "none" and "some" are conclusions.
func (t Tolerance) matcher() func(saved, got amount) bool {
	var percent float64
	largest := map[bool]float64{} // by isDuration
	for _, text := range t {
		number, isShare := strings.CutSuffix(text, "%")
		if limit, _ := parseAmount(number); isShare {
			percent = max(percent, limit.value)
		} else {
			largest[limit.isDuration] = max(largest[limit.isDuration], limit.value)
		}
	}

	return func(saved, got amount) bool {
		if !saved.isDuration && (saved.value == 0) != (got.value == 0) {
			return false
		}
		const roundingError = 1e-12
		limit := max(saved.value*percent/100, largest[saved.isDuration])
		return math.Abs(got.value-saved.value) <= limit*(1+roundingError)
	}
}

// splitAmounts returns a line's numbers, and its form without them and without its alignment.
func splitAmounts(line string) (form string, amounts []amount) {
	form = word.ReplaceAllStringFunc(reduceDistribution(line), func(text string) string {
		a, ok := parseAmount(text)
		if !ok {
			return text
		}
		amounts = append(amounts, a)
		return fmt.Sprint("\x00", a.isDuration)
	})
	return strings.Join(strings.Fields(form), " "), amounts
}

// reduceDistribution keeps only the median and the maximum of a distribution's line, since the
// number of its steps varies too.
func reduceDistribution(line string) string {
	m := stepsLine.FindStringSubmatch(line)
	if m == nil {
		return strings.ReplaceAll(line, " (log scale)", "")
	}

	var median, largest string
	for _, point := range stepPoint.FindAllStringSubmatch(m[2], -1) {
		if share, _ := parseAmount(point[1]); share.value >= 50 && median == "" {
			median = point[2]
		}
		largest = point[2]
	}
	return fmt.Sprint(m[1], " ", median, " to ", largest)
}

// A numberLine is a line of output that has numbers.
type numberLine struct {
	text    *string
	amounts []amount
}

// splitByForm returns the lines of each display, of stdout and of stderr. Those with numbers are
// also listed by their form.
func splitByForm(o Output) (texts [][]string, byForm map[string][]numberLine) {
	byForm = map[string][]numberLine{}
	for _, text := range slices.Concat(o.Displays, []string{o.Stdout, o.Stderr}) {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			if form, amounts := splitAmounts(line); len(amounts) > 0 {
				byForm[form] = append(byForm[form], numberLine{&lines[i], amounts})
			}
		}
		texts = append(texts, lines)
	}
	return texts, byForm
}

// Adjust returns got with each line that is within the tolerance replaced by its saved line. Lines
// of the same form are paired in their order, or with anyOrder so that as many as possible match.
func (t Tolerance) Adjust(saved, got Output, anyOrder bool) Output {
	if t == nil {
		return got
	}

	allows := t.matcher()
	_, savedByForm := splitByForm(saved)
	texts, gotByForm := splitByForm(got)
	for form, lines := range gotByForm {
		want := savedByForm[form]
		fits := func(g, s int) bool { return slices.EqualFunc(want[s].amounts, lines[g].amounts, allows) }

		var partners []int // of the saved lines
		if anyOrder {
			partners = pair(len(lines), len(want), fits)
		} else {
			for g := range min(len(lines), len(want)) {
				partners = append(partners, g)
			}
		}
		for s, g := range partners {
			if g >= 0 && fits(g, s) {
				*lines[g].text = *want[s].text
			}
		}
	}

	got.Displays = slices.Clone(got.Displays)
	for i := range got.Displays {
		got.Displays[i] = strings.Join(texts[i], "\n")
	}
	got.Stdout, got.Stderr = strings.Join(texts[len(texts)-2], "\n"), strings.Join(texts[len(texts)-1], "\n")
	return got
}

// pair matches as many printed lines as possible with saved lines that they fit. It returns the
// printed line of each saved line, or -1.
func pair(printed, saved int, fits func(printed, saved int) bool) (partners []int) {
	partners = slices.Repeat([]int{-1}, saved)
	tried := make([]bool, saved) // since the latest change of partners

	// place finds a saved line for g. If none is free, it takes one whose partner can move.
	var place func(g int) bool
	place = func(g int) bool {
		for s, partner := range partners {
			if partner < 0 && fits(g, s) {
				partners[s] = g
				return true
			}
		}
		for s, partner := range partners {
			if partner >= 0 && !tried[s] && fits(g, s) {
				tried[s] = true
				if place(partner) {
					partners[s] = g
					return true
				}
			}
		}
		return false
	}

	for g := range printed {
		if place(g) {
			clear(tried)
		}
	}
	return partners
}

// suggestedTolerances grow from one to the next.
var suggestedTolerances = []Tolerance{{"5%"}, {"10%"}, {"25%"}, {"25%", "3"}, {"50%", "3"}}

// SuggestTolerance returns a tolerance with which got would match the saved output, or nil. It
// returns one only if a second run differs from got about as much as the saved output does. It calls
// runAgain only if a tolerance could help. got and that run are results of Compare.
func (c Comparison) SuggestTolerance(got Output, runAgain func() (Output, bool)) Tolerance {
	smallest := func(a, b Output) int {
		return slices.IndexFunc(suggestedTolerances, func(t Tolerance) bool {
			return a.difference(t.Adjust(a, b, c.AnyOrder), c.AnyOrder) == ""
		})
	}

	needed := smallest(c.Want, got)
	if needed < 0 || c.Tolerance != nil || c.Want.difference(got, c.AnyOrder) == "" {
		return nil
	}
	again, ok := runAgain()
	if !ok || got.difference(again, c.AnyOrder) == "" {
		return nil
	}

	noise := smallest(got, again)
	if noise < 0 || needed > noise+1 {
		return nil
	}
	return suggestedTolerances[max(needed, noise)]
}
