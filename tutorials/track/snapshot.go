package track

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Several steps extend the same file. When a step passes, a snapshot of its part is saved in mine/kept/NN, so that the
// next step can be reset to it.

func snapshotDir(root string, s Step) string { return filepath.Join(root, mine, "kept", s.Lesson) }

// stepsOf returns the steps that extend a part, in order.
func stepsOf(part string) (out []Step) {
	for _, s := range Steps {
		if s.Part == part {
			out = append(out, s)
		}
	}
	return out
}

// saveSnapshot records that a step was attempted, and copies its part if it passed. Once a later step has been
// attempted, the part includes that work too, so the snapshot is no longer updated.
func saveSnapshot(root string, r Result) error {
	for _, s := range stepsOf(r.Step.Part) {
		if s.Lesson > r.Step.Lesson {
			if _, err := os.Stat(snapshotDir(root, s)); err == nil {
				return nil
			}
		}
	}
	dir := snapshotDir(root, r.Step)
	if r.State == NotBegun {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil || r.State != Passed {
		return err
	}
	part := filepath.Join(root, mine, r.Step.Part)
	sources, err := fs.Glob(os.DirFS(part), "[^.]*.go")
	if err != nil {
		return err
	}
	for _, source := range sources {
		data, err := os.ReadFile(filepath.Join(part, source))
		if err != nil {
			return err
		}
		if err := replaceFile(filepath.Join(dir, source+".txt"), data); err != nil {
			return err
		}
	}
	return nil
}

// beforeStep returns the file to restore f from when step is reset: the starter for a part's first step, otherwise the
// snapshot of the latest earlier step that passed, or "" if none has. before lists the part's earlier steps.
func beforeStep(root string, step Step, f starterFile) (from string, before []string) {
	from = f.from
	for _, s := range stepsOf(step.Part) {
		if s.Lesson == step.Lesson {
			break
		}
		if len(before) == 0 {
			from = ""
		}
		before = append(before, s.Lesson)
		kept := filepath.Join(snapshotDir(root, s), filepath.Base(f.to)+".txt")
		if _, err := os.Stat(kept); !errors.Is(err, fs.ErrNotExist) {
			from = kept
		}
	}
	if from == "" && f.same(filepath.Join(root, mine, f.to)) {
		from = f.from // the reader has not edited the starter
	}
	return from, before
}
