package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"
	"golang.org/x/term"

	"logbook/tutorials/internal/course"
	"logbook/tutorials/track"
)

// The keys that a terminal in raw mode sends as control characters.
const (
	ctrlC     = 3
	ctrlD     = 4
	escape    = 27
	backspace = 127
)

// learn shows an exercise, and grades it on each save. If number is "", it is the first unsolved one.
func learn(ctx context.Context, root, number string, print printer, once bool) error {
	if _, err := updateCopies(os.Stderr, root); err != nil {
		return err
	}
	l, err := newLearner(root, number)
	if err != nil {
		return err
	}

	if !once && term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd())) {
		return errors.Join(l.runInTerminal(ctx, root), ctx.Err())
	}

	l.run(ctx, nil, nil, func() {})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	e := l.current
	result := map[string]any{"lesson": e.Number, "file": e.File, "exercise": e.verdict.State, "output": e.verdict.Output}
	return print(result, func(w io.Writer) { fmt.Fprintln(w, l.screen(80)) })
}

func newLearner(root, number string) (*learner, error) {
	lessons, err := track.Lessons(root)
	if err != nil {
		return nil, err
	}

	l := &learner{grade: func(ctx context.Context, lesson track.Lesson, inEngine bool) (track.Verdict, error) {
		return track.GradeFile(ctx, root, lesson, inEngine)
	}}
	var numbers []string
	for _, lesson := range lessons {
		source, _ := os.ReadFile(filepath.Join(root, lesson.Page)) // a bonus step has no page
		if task, ok := course.ParseTask(string(source)); ok && lesson.File != "" {
			l.exercises = append(l.exercises, &exercise{Lesson: lesson, task: task, isStale: lesson.IsEdited})
			numbers = append(numbers, lesson.Number)
		}
	}

	switch e := l.find(number); {
	case e != nil:
		l.open(e)
	case number != "" || numbers == nil:
		return nil, fmt.Errorf("lesson %q has no exercise for an editor; choose one of %s. "+
			"The tour has no exercise, and those of On call need make notebook", number, strings.Join(numbers, ", "))
	case !l.next():
		l.current = l.exercises[len(l.exercises)-1]
		l.regrade()
	}
	return l, nil
}

func (l *learner) runInTerminal(ctx context.Context, root string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	saves, err := watch(ctx, root, l.exercises)
	if err != nil {
		l.note = fmt.Sprintf("Your files cannot be watched (%v), so press r after each save.", err)
	}

	state, err := term.MakeRaw(int(os.Stdin.Fd()))
	if err != nil {
		return fmt.Errorf("setting up the terminal: %w", err)
	}

	shown := ""
	l.run(ctx, readKeys(os.Stdin), saves, func() {
		width, height, err := term.GetSize(int(os.Stdout.Fd()))
		if err != nil || width < 20 {
			width, height = 80, 24
		}

		const clearScreen = "\x1b[H\x1b[2J"
		if text := l.frame(width, height); text != shown {
			shown = text
			fmt.Print(clearScreen, strings.ReplaceAll(text, "\n", "\r\n"))
		}
	})
	fmt.Print("\r\n")
	return term.Restore(int(os.Stdin.Fd()), state)
}

// readKeys returns the keys that the reader presses, except those such as arrows, which arrive as
// a sequence that starts with an escape. The channel is closed at the end of the input.
func readKeys(r io.Reader) <-chan rune {
	keys := make(chan rune)
	go func() {
		defer close(keys)
		for buffer := make([]byte, 256); ; {
			n, err := r.Read(buffer)
			if err != nil {
				return
			}

			typed := string(buffer[:n])
			if n > 1 {
				typed, _, _ = strings.Cut(typed, string(rune(escape)))
			}
			for _, key := range typed {
				keys <- key
			}
		}
	}()
	return keys
}

// watch returns the number of an exercise whenever a Go file of it is saved. It watches directories,
// because many editors save by renaming a new file.
func watch(ctx context.Context, root string, exercises []*exercise) (<-chan string, error) {
	w, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { w.Close() })
	for _, e := range exercises {
		if err := w.Add(filepath.Dir(filepath.Join(root, e.File))); err != nil {
			return nil, err
		}
	}

	saves := make(chan string)
	go debounce(ctx, w.Events, w.Errors, saves)
	return saves, nil
}

// debounce turns the several events of one save into one number.
func debounce(ctx context.Context, events <-chan fsnotify.Event, errs <-chan error, saves chan<- string) {
	var (
		number string
		quiet  <-chan time.Time
		send   chan<- string
	)
	for {
		select {
		case <-ctx.Done():
			return
		case <-errs: //nolint:errcheck // events were lost, and the next save has new ones
		case e := <-events:
			dir, name := filepath.Split(e.Name)
			if filepath.Ext(name) == ".go" && name[0] != '.' && e.Op != fsnotify.Chmod {
				number, quiet, send = filepath.Base(dir), time.After(50*time.Millisecond), nil
			}
		case <-quiet:
			send = saves
		case send <- number:
			send = nil
		}
	}
}
