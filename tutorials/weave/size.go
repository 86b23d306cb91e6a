package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"logbook/tutorials/internal/course"
)

// The assumed pace of a reader.
const (
	wordsPerMinute     = 170
	linesPerMinute     = 12
	minutesPerExercise = 10
	minutesPerChange   = 3
)

// A size is what a lesson gives its reader to read and do, folded sections included.
type size struct {
	words     int
	lines     int // of cells, their outputs and other fenced blocks
	exercises int
	changes   int
}

func (s size) minutes() float64 {
	reading := float64(s.words)/wordsPerMinute + float64(s.lines)/linesPerMinute
	return reading + float64(s.exercises*minutesPerExercise+s.changes*minutesPerChange)
}

var (
	word        = regexp.MustCompile(`[\pL\d][\pL\d'’-]*`)
	inlineCode  = regexp.MustCompile("`[^`]*`")
	markup      = regexp.MustCompile(`\]\([^)]*\)|<!--.*?-->|</?[a-z][^>]*>`)
	fencedBlock = regexp.MustCompile("(?ms)^" + fence + "[^\n]*\n(.*?)^" + fence)
	imports     = regexp.MustCompile(`(?m)^import (?:\([^)]*\)|.*)$`)
)

func measure(l *lesson) size {
	s := size{changes: len(l.directives("change"))}
	for _, b := range l.blocks {
		switch b.kind {
		case code, output:
			s.lines += countLines(b.text)
			s.exercises += len(gradedChecks(b.text))
		case prose:
			for _, fenced := range fencedBlock.FindAllStringSubmatch(b.text, -1) {
				s.lines += countLines(fenced[1])
			}
			s.words += countWords(fencedBlock.ReplaceAllString(b.text, ""))
		}
	}
	return s
}

// countWords counts the words of Markdown text. Inline code is one word.
func countWords(text string) int {
	text = inlineCode.ReplaceAllString(text, "code")
	return len(word.FindAllString(markup.ReplaceAllString(text, " "), -1))
}

// countLines counts the lines that are neither blank nor imports.
func countLines(text string) (n int) {
	for line := range strings.Lines(imports.ReplaceAllString(text, "")) {
		if strings.TrimSpace(line) != "" {
			n++
		}
	}
	return n
}

var statedTime = regexp.MustCompile(`About \d+ minutes`)

// updateTime writes or checks the time that a lesson states above its first section, and returns the updated lesson.
func (o *options) updateTime(l *lesson) (*lesson, error) {
	data, err := os.ReadFile(filepath.Join(o.root, l.file))
	if err != nil {
		return nil, err
	}
	opening, _, _ := strings.Cut(string(data), "\n## ")
	got := statedTime.FindString(opening)
	want := fmt.Sprintf("About %.0f minutes", 5*max(1, math.Round(measure(l).minutes()/5)))
	if got == "" || got == want {
		return l, nil
	}
	if o.check || o.test {
		return nil, fmt.Errorf("%s:1: %q should be %q; run go run ./tutorials/weave %s", l.file, got, want, l.name)
	}
	if err := o.write(l.file, []byte(strings.Replace(string(data), got, want, 1))); err != nil {
		return nil, err
	}
	return readLesson(o.root, l.name)
}

var statedHours = regexp.MustCompile(`about \w+ hours`)

// coreHours returns the time of all phases to the nearest hour, spelled out if it is below ten.
func (o *options) coreHours() (string, error) {
	minutes := 0.0
	for _, p := range course.Phases {
		for _, listed := range p.Lessons {
			l, err := readLesson(o.root, listed.Name)
			if err != nil {
				return "", err
			}
			minutes += measure(l).minutes()
		}
	}

	hours := int(math.Round(minutes / 60))
	numbers := strings.Fields("zero one two three four five six seven eight nine")
	if hours < len(numbers) {
		return numbers[hours], nil
	}
	return strconv.Itoa(hours), nil
}

func (o *options) printSize(name string) error {
	l, err := readLesson(o.root, name)
	if err != nil {
		return err
	}
	s := measure(l)
	fmt.Printf("%s: %.1f minutes (words: %d, lines: %d, exercises: %d, changes: %d)\n", name, s.minutes(), s.words, s.lines, s.exercises, s.changes)
	return nil
}
