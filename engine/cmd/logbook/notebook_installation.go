package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
)

const installationHelp = `The command uses the Jupyter of a folder of Logbook's lessons. It finds that folder from inside it,
from JupyterLab's terminal, and from anywhere once you have run "make install-kernel" there.`

// installation is a checkout of Logbook, or a copy of its lessons, whose .build has Jupyter and the
// kernel. Its scripts install what is missing.
type installation struct {
	root string
	cmd  *cobra.Command
}

func findInstallation(cmd *cobra.Command) (installation, error) {
	if err := cmd.Context().Err(); err != nil {
		return installation{}, err
	}

	executable, _ := os.Executable() // without it, the other places remain
	places := []string{filepath.Dir(executable), "."}
	for _, dir := range jupyterDataDirs() {
		// The file that notebooks/kernel/install.py writes starts with the path of its checkout.
		if paths, err := os.ReadFile(filepath.Join(dir, "kernels", "logbook", "paths")); err == nil {
			root, _, _ := strings.Cut(string(paths), "\n")
			places = append(places, root)
		}
	}

	for _, place := range places {
		root, err := findCheckout(place)
		if err != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(root, "notebooks", "kernel", "export.py")); err != nil {
			return installation{}, fmt.Errorf("the lessons in %s are older than this command; "+
				"update them with git pull or logbook-lessons", root)
		}
		return installation{root, cmd}, nil
	}
	return installation{}, errors.New("cannot find the Jupyter of Logbook's lessons; " +
		`run "make install-kernel" once in their folder, or use JupyterLab's terminal`)
}

// jupyterDataDirs returns the directories in which Jupyter looks for a user's kernels.
func jupyterDataDirs() []string {
	own := filepath.Join(os.Getenv("HOME"), ".local", "share", "jupyter")
	switch {
	case os.Getenv("JUPYTER_DATA_DIR") != "":
		own = os.Getenv("JUPYTER_DATA_DIR")
	case runtime.GOOS == "darwin":
		own = filepath.Join(os.Getenv("HOME"), "Library", "Jupyter")
	case os.Getenv("XDG_DATA_HOME") != "":
		own = filepath.Join(os.Getenv("XDG_DATA_HOME"), "jupyter")
	}
	return append(filepath.SplitList(os.Getenv("JUPYTER_PATH")), own)
}

// rerun does what make rerun does, for an absolute path.
func (in installation) rerun(path string) error {
	return in.run("NOTEBOOK_PATH="+path, "rerun.py")
}

func (in installation) export(notebook, file string, noCode bool) error {
	args := []string{"--", notebook, file}
	if noCode {
		args = append([]string{"--no-code"}, args...)
	}
	return in.run("", "export.py", args...)
}

// run runs a script of notebooks/kernel, which prints its own results and errors.
func (in installation) run(variable, script string, args ...string) error {
	ctx := in.cmd.Context()
	p := exec.CommandContext(ctx, filepath.Join(in.root, "tools", "python"),
		append([]string{filepath.Join(in.root, "notebooks", "kernel", script)}, args...)...)
	if variable != "" {
		p.Env = append(os.Environ(), variable)
	}
	p.Stdout, p.Stderr = in.cmd.OutOrStdout(), in.cmd.ErrOrStderr()
	p.Cancel = func() error { return p.Process.Signal(os.Interrupt) } // lets it shut its kernel down

	switch err := p.Run(); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case p.ProcessState.ExitCode() > 0:
		return fmt.Errorf("notebook %s failed; see the error above", in.cmd.Name())
	default:
		return fmt.Errorf("running %s of the lessons in %s: %w", script, in.root, err)
	}
}
