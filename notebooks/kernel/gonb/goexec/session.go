package goexec

import (
	"os"
	"path/filepath"

	"github.com/janpfeifer/gonb/internal/kernel"
	"golang.org/x/mod/modfile"

	"logbook/internal/notebook/cells/session"
)

// Session remembers and builds the cells, in place of State.Definitions, which stays empty.
var Session *session.Session

// New returns the kernel's only State, and sets Session.
func New(k *kernel.Kernel, id string, keepsFiles, hasTextErrors bool) (*State, error) {
	root := os.Getenv("NOTEBOOK_ROOT")
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return nil, err
	}
	s, err := stockNew(k, id, keepsFiles, hasTextErrors)
	if err != nil {
		return nil, err
	}

	Session = session.New(session.Config{
		Dir:       s.TempDir,
		Go:        os.Getenv("LOGBOOK_GO"),
		Goimports: filepath.Join(root, ".build", "bin", "goimports"),
		Engine:    modfile.ModulePath(goMod) + "/engine",
		Cache:     filepath.Join(root, ".build/cells"),
		Lessons:   filepath.Join(root, "notebooks"),
	})
	Session.Open(os.Getenv("JPY_SESSION_NAME"))
	return s, nil
}

// Reset is %reset.
func (*State) Reset() { Session.Reset() }

// Stop ends any build ahead, and then removes the kernel's files.
func (s *State) Stop() error {
	Session.Pause()
	return s.stockStop()
}
