package main

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
)

const repositoryVariable = "BOOK_REPOSITORY"

var repositoryAddress = regexp.MustCompile(`^https://github\.com/([\w-]+/[\w.-]+?)(?:\.git)?/?$`)

// repository is the OWNER/NAME of the project on GitHub, or empty if that is unknown.
type repository string

func parseRepository(address string) (repository, error) {
	if address == "" {
		return "", nil
	}
	m := repositoryAddress.FindStringSubmatch(address)
	if m == nil {
		return "", fmt.Errorf("%s is %q; set it to https://github.com/OWNER/NAME, or unset it to build without links to a repository", repositoryVariable, address)
	}
	return repository(m[1]), nil
}

func (r repository) url() string { return "https://github.com/" + string(r) }

func (r repository) binderURL(notebook string) string {
	return fmt.Sprintf("https://mybinder.org/v2/gh/%s/HEAD?labpath=%s", r, url.QueryEscape("notebooks/"+notebook))
}

// runInstructions returns the front page's Markdown on how to open the notebooks.
func (r repository) runInstructions() string {
	const (
		before = "These pages show each cell with its output. To edit and run the cells, you need make, Python 3.15 or later, and a copy of "
		after  = "make notebook\n```\n\nThis installs JupyterLab and a Go kernel inside that copy, and opens the lessons."
	)
	if r == "" {
		return before + "Logbook's repository. In it, run:\n\n```sh\n" + after
	}
	return before + fmt.Sprintf("[the repository](%s):\n\n```sh\ngit clone %[1]s\ncd %s\n", r.url(), path.Base(string(r))) + after +
		fmt.Sprintf(" To install nothing, [open them on Binder](%s), which does not keep your changes.", r.binderURL("contents.ipynb"))
}

// lessonLinks returns the Markdown that goes below a lesson's title.
func (r repository) lessonLinks(notebook string) string {
	links := "[Run this lesson](index.md#run-a-lesson) with `make notebook`"
	if r != "" {
		links += fmt.Sprintf(" · [Open on Binder](%s) · [Notebook on GitHub](%s/blob/HEAD/notebooks/%s)", r.binderURL(notebook), r.url(), notebook)
	}
	return "```{container} run-links\n" + links + "\n```\n"
}
