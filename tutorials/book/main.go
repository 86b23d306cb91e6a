// Command book builds a website and an EPUB from the notebooks and the manual. It prepares the sources and runs Sphinx
// with MyST-NB. Source files that the lessons link to become pages, so the book is self-contained.
//
//	go run ./tutorials/book -sphinx .build/book/venv/bin/sphinx-build -o .build/book
//
// If BOOK_REPOSITORY holds the address of a GitHub repository, the pages link to it and to Binder.
package main

import (
	"bytes"
	"embed"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
)

//go:embed conf.py style.css code.js index.md
var assets embed.FS

func main() {
	sphinx := flag.String("sphinx", "sphinx-build", "the sphinx-build executable")
	out := flag.String("o", ".build/book", "the output directory")
	playground := flag.String("playground", "", "the playground's HTML file, to include in the website")
	flag.Parse()
	if err := run(*sphinx, *playground, *out); err != nil {
		fmt.Fprintln(os.Stderr, "book:", err)
		os.Exit(1)
	}
}

func run(sphinx, playground, out string) error {
	repo, err := parseRepository(os.Getenv(repositoryVariable))
	if err != nil {
		return err
	}
	// Sphinx would keep the pages of lessons that no longer exist.
	for _, dir := range []string{"src", "doctrees", "html", "epub"} {
		if err := os.RemoveAll(filepath.Join(out, dir)); err != nil {
			return err
		}
	}
	for _, builder := range []string{"html", "epub"} {
		src := filepath.Join(out, "src", builder)
		b := &book{src: src, repository: repo, epub: builder == "epub", pages: map[string]bool{}}
		if err := b.prepare(); err != nil {
			return err
		}
		// -W makes warnings, such as broken links, errors.
		cmd := exec.Command(sphinx, "-q", "-W", "--keep-going", "-b", builder, "-d", filepath.Join(out, "doctrees", builder), src, filepath.Join(out, builder))
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", builder, err)
		}
	}
	if playground != "" {
		page, err := os.ReadFile(playground)
		if err != nil {
			return err
		}
		page = bytes.Replace(page, []byte(`data-lessons="tutorials/NAME/README.md"`), []byte(`data-lessons="NAME.html"`), 1)
		// The lesson pages load the playground into an iframe, by a relative URL.
		if err := os.WriteFile(filepath.Join(out, "html", "playground.html"), page, 0o644); err != nil {
			return err
		}
	}
	fmt.Printf("the book is in %s\n", filepath.Join(out, "html", "index.html"))
	return nil
}

// book writes the source directory for Sphinx.
type book struct {
	src        string
	repository repository
	epub       bool            // the EPUB hides nothing, and has no playground
	pages      map[string]bool // the source files and directories that have a page, by path
}

func (b *book) write(name string, data []byte) error {
	file := filepath.Join(b.src, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o644)
}

func (b *book) prepare() error {
	for _, name := range []string{"conf.py", "_static/style.css", "_static/code.js"} {
		data, err := assets.ReadFile(path.Base(name))
		if err != nil {
			return err
		}
		if err := b.write(name, data); err != nil {
			return err
		}
	}
	if err := b.writeFrontPage(); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(b.src, "images"), os.DirFS("notebooks/images")); err != nil {
		return err
	}
	lessons := lessonNotebooks()
	for _, file := range append(starterNotebooks(), lessons...) {
		if err := b.copyLesson(file); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	if err := b.copyManual(); err != nil {
		return err
	}
	if err := b.copyCoursePages(); err != nil {
		return err
	}
	if err := b.writeIndex(lessons); err != nil {
		return err
	}
	return b.writeCodeIndex()
}

// copyLesson copies a notebook and points its links at the book's pages.
func (b *book) copyLesson(file string) error {
	nb, err := ipynb.Read(file)
	if err != nil {
		return err
	}
	nb.Metadata["language_info"].(map[string]any)["pygments_lexer"] = "go"

	for i := range nb.Cells {
		cell := &nb.Cells[i]
		if cell.Type == "markdown" {
			text, err := b.relink(string(cell.Source), "")
			if err != nil {
				return err
			}
			if b.epub {
				text = openFolds(text)
			}
			cell.Source = ipynb.Text(text)
			continue
		}
		addAltText(cell)
		if b.epub {
			removeFrames(cell)
		}
	}

	title, rest, _ := strings.Cut(string(nb.Cells[0].Source), "\n")
	links := b.repository.lessonLinks(filepath.Base(file))
	nb.Cells[0].Source = ipynb.Text(title + "\n\n" + links + "\n" + rest)
	if !b.epub {
		foldAnswers(nb.Cells)
	}

	data, err := nb.Encode()
	if err != nil {
		return err
	}
	return b.write(filepath.Base(file), data)
}

// addAltText uses the plain-text output of a cell as the alt text of its SVG output.
func addAltText(cell *ipynb.Cell) {
	for _, o := range cell.Outputs {
		if o.Data["image/svg+xml"] == "" {
			continue
		}
		alt := strings.Join(strings.Fields(string(o.Data["text/plain"])), " ")
		if len(alt) > 500 {
			alt = strings.ToValidUTF8(alt[:500], "") + " …"
		}
		renderOptions(cell)["image"] = map[string]any{"alt": alt}
	}
}

var frame = regexp.MustCompile(`(?s)<iframe .*?</iframe>`)

// removeFrames leaves only the static part of a cell's interactive outputs. Their frames are not well-formed XHTML.
func removeFrames(cell *ipynb.Cell) {
	for _, o := range cell.Outputs {
		if html, ok := o.Data["text/html"]; ok {
			o.Data["text/html"] = ipynb.Text(openFolds(frame.ReplaceAllString(string(html), "")))
		}
	}
}

// lessonNotebooks lists the course's notebooks by number. A reader may have saved others next to them.
func lessonNotebooks() (files []string) {
	for _, part := range course.Parts() {
		for _, l := range part.Lessons {
			files = append(files, "notebooks/"+l.Name+".ipynb")
		}
	}
	slices.Sort(files)
	return files
}

func starterNotebooks() (files []string) {
	for _, name := range course.Starters {
		files = append(files, "notebooks/"+name+".ipynb")
	}
	return files
}
