package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"logbook/tutorials/internal/course"
	"logbook/tutorials/track"
	"logbook/tutorials/track/internal/merged"
)

// start creates or updates mine. Notices go to stderr, which is all that make notebook shows of this command.
func start(root string, print printer) error {
	made, err := updateCopies(os.Stderr, root)
	if err != nil {
		return err
	}
	for old, current := range course.Renamed {
		if _, err := os.Stat(filepath.Join(root, "mine", old+".ipynb")); err == nil {
			fmt.Fprintf(os.Stderr, "mine/%s.ipynb and mine/%s.ipynb are the same lesson; you edited both, so both were kept\n", old, current)
		}
	}
	outdated := track.Outdated(root)
	describeOutdated(os.Stderr, root, outdated)
	return print(map[string]any{"made": made, "outdated": outdated}, func(w io.Writer) {
		files := "files"
		if len(made) == 1 {
			files = "file"
		}
		fmt.Fprintf(w, "created or updated %d %s in mine; files that you edited were not changed\n",
			len(made), files)
		fmt.Fprintln(w, "to do the exercises, run: make learn")
		fmt.Fprintln(w, "for the first build step, edit mine/frames/frames.go, and run: make step N=01")
	})
}

// updateCopies calls track.Start, and names the notebooks that it replaced, even if it then failed.
func updateCopies(w io.Writer, root string) (made []string, err error) {
	existed := map[string]bool{}
	entries, _ := os.ReadDir(filepath.Join(root, "mine")) // it is missing the first time
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".ipynb"); ok {
			existed["mine/"+cmp.Or(course.Renamed[name], name)+".ipynb"] = true
		}
	}

	made, err = track.Start(root)
	replaced := slices.DeleteFunc(slices.Clone(made), func(name string) bool { return !existed[name] })
	if len(replaced) == 0 {
		return made, err
	}

	fmt.Fprintln(w, "These copies had no edits, and were replaced by their current versions:")
	for _, name := range replaced {
		fmt.Fprintf(w, "  %s\n", name)
	}
	fmt.Fprintln(w, "Their saved outputs are gone. If one has a test, run and save it, then regenerate that.")
	return made, err
}

func describeOutdated(w io.Writer, root string, names []string) {
	var usable []string
	for _, name := range names {
		if strings.HasPrefix(name, "exercises/") {
			fmt.Fprintf(w, "mine/%s has a newer version, and was kept. To get that and move your edits to mine/old: make reset N=%[1]s\n", name)
		} else if notice := damageNotice(root, "mine/"+name+".ipynb"); notice != "" {
			fmt.Fprint(w, notice)
		} else {
			usable = append(usable, name)
		}
	}
	if len(usable) == 0 {
		return
	}

	fmt.Fprintln(w, "These copies are outdated. They were kept, and you can go on using them:")
	for _, name := range usable {
		reason := "has a newer version"
		if into := merged.Into(name); into != "" {
			reason = "is now part of " + into
		}
		fmt.Fprintf(w, "  mine/%s.ipynb %s: make reset N=%[1]s\n", name, reason)
	}
	fmt.Fprintf(w, "To switch to a current lesson, run its command in %s. Your notebook moves to mine/old, and your Go files stay.\n", root)
}

// damageNotice returns a line that says how to restore a notebook that is not valid JSON, or else "".
// The file may hold answers, so only the reader replaces it.
func damageNotice(root, notebook string) string {
	data, err := os.ReadFile(filepath.Join(root, notebook))
	if err != nil || json.Valid(data) {
		return ""
	}

	advice := "restore it from git"
	if name, ok := strings.CutPrefix(notebook, "mine/"); ok {
		name = strings.TrimSuffix(name, ".ipynb")
		name = cmp.Or(course.Renamed[name], name)
		advice = "to move it to mine/old and get a new copy: make reset N=" + name
	}
	return fmt.Sprintf("%s is damaged, perhaps by a full disk; %s\n", notebook, advice)
}

func reset(root, lesson string, print printer) error {
	back, err := track.Reset(root, lesson, time.Now())
	if err != nil {
		return err
	}
	return print(map[string]any{"reset": back}, func(w io.Writer) {
		if into := merged.Into(lesson); into != "" {
			fmt.Fprintf(w, "lesson %s is now part of %s, which was not reset; if you had a copy of %[1]s, it is in mine/old\n", lesson, into)
		} else if len(back) == 0 {
			fmt.Fprintln(w, "nothing to reset: the lesson's files are unchanged")
		}
		for _, f := range back {
			fmt.Fprintln(w, "restored", f)
		}
		if len(back) > 0 {
			fmt.Fprintln(w, "Any files that these replace are in mine/old.")
		}
	})
}
