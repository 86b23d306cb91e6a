package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/tutorials/internal/course"
)

var foldLine = regexp.MustCompile("(?m)^(" + course.OutputBegin + "|" + course.OutputEnd + ")\n\n?")

// foldOutputs returns a lesson's source with a fold around each output that answers a prediction,
// and around no other. The book hides the same outputs.
func foldOutputs(name, source string) (string, error) {
	source = foldLine.ReplaceAllString(source, "")
	l := &lesson{name: name, file: sourceFile(name)}
	if err := l.parse(source); err != nil {
		return "", err
	}

	lines := strings.Split(source, "\n")
	added, isAsked := 0, false
	for i, b := range l.blocks {
		if b.kind == prose {
			isAsked = course.AwaitsAnswer(b.text, isAsked)
		}
		if !isAsked || (b.kind != output && b.kind != sample) {
			continue
		}

		if l.blocks[i-1].kind == code {
			lines = slices.Insert(lines, added+b.line-2, course.OutputBegin, "")
			added += 2
		}
		if i+1 == len(l.blocks) || l.blocks[i+1].kind != sample {
			rest := lines[added+b.line-1:]
			end := slices.Index(rest, map[kind]string{output: fence, sample: sampleEnd}[b.kind])
			lines = slices.Insert(lines, added+b.line+end, "", course.OutputEnd)
			added += 2
		}
	}
	return strings.TrimRight(strings.Join(lines, "\n"), "\n") + "\n", nil
}

// updateFolds writes or checks the folds around a lesson's outputs, and returns the updated lesson.
func (o *options) updateFolds(l *lesson) (*lesson, error) {
	data, err := os.ReadFile(filepath.Join(o.root, l.file))
	if err != nil {
		return nil, err
	}
	folded, err := foldOutputs(l.name, string(data))
	if err != nil || strings.TrimSpace(folded) == strings.TrimSpace(string(data)) {
		return l, err
	}

	if o.check || o.test {
		return nil, fmt.Errorf("%s:1: the outputs below predictions are not folded; run go run ./tutorials/weave %s", l.file, l.name)
	}
	if err := o.write(l.file, []byte(folded)); err != nil {
		return nil, err
	}
	return readLesson(o.root, l.name)
}
