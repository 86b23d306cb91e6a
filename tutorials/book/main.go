// Command book builds a website and an EPUB from the notebooks and the manual. It prepares the sources and runs Sphinx
// with MyST-NB. Source files that the lessons link to become pages, so the book is self-contained.
//
//	go run ./tutorials/book -sphinx .build/book/venv/bin/sphinx-build -o .build/book
package main

import (
	"bytes"
	"cmp"
	"embed"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

//go:embed conf.py style.css index.md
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
	if err := os.RemoveAll(filepath.Join(out, "src")); err != nil {
		return err
	}
	for _, builder := range []string{"html", "epub"} {
		src := filepath.Join(out, "src", builder)
		b := &book{src: src, epub: builder == "epub", pages: map[string]bool{}}
		if err := b.prepare(); err != nil {
			return err
		}
		// -W makes warnings, such as broken links, errors.
		cmd := exec.Command(sphinx, "-q", "-W", "--keep-going", "-b", builder, src, filepath.Join(out, builder))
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
	src   string
	epub  bool            // the EPUB hides nothing, and has no playground
	pages map[string]bool // the source files and directories that have a page, by path
}

func (b *book) write(name string, data []byte) error {
	file := filepath.Join(b.src, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o644)
}

func (b *book) prepare() error {
	conf, err := assets.ReadFile("conf.py")
	if err == nil {
		err = b.write("conf.py", conf)
	}
	if err != nil {
		return err
	}
	if err := b.writeFrontPage(); err != nil {
		return err
	}
	style, err := assets.ReadFile("style.css")
	if err == nil {
		err = b.write("_static/style.css", style)
	}
	if err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(b.src, "images"), os.DirFS("notebooks/images")); err != nil {
		return err
	}
	lessons, err := filepath.Glob("notebooks/[0-9]*.ipynb")
	if err != nil {
		return err
	}
	for _, file := range append([]string{"notebooks/experiment.ipynb"}, lessons...) {
		if err := b.copyLesson(file); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	if err := b.copyManual(); err != nil {
		return err
	}
	if err := b.copyGlossary(); err != nil {
		return err
	}
	if err := b.writeIndex(lessons); err != nil {
		return err
	}
	return b.writeCodeIndex()
}

var toLesson = regexp.MustCompile(`\]\(([0-9a-z-]+)/README\.md\)`)

// copyGlossary copies the glossary and points its links at the notebooks.
func (b *book) copyGlossary() error {
	data, err := os.ReadFile("tutorials/glossary.md")
	if err != nil {
		return err
	}
	return b.write("glossary.md", toLesson.ReplaceAll(data, []byte("](${1}.ipynb)")))
}

// copyLesson copies a notebook and points its links at the book's pages.
func (b *book) copyLesson(file string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var nb map[string]any
	if err := json.Unmarshal(data, &nb); err != nil {
		return err
	}
	nb["metadata"].(map[string]any)["language_info"].(map[string]any)["pygments_lexer"] = "go"
	var cells []map[string]any
	for _, c := range nb["cells"].([]any) {
		cell := c.(map[string]any)
		cells = append(cells, cell)
		if cell["cell_type"] == "markdown" {
			text, err := b.relink(joinLines(cell["source"]))
			if err != nil {
				return err
			}
			if b.epub {
				text = openFolds(text)
			}
			cell["source"] = text
			continue
		}
		addAltText(cell)
		if b.epub {
			removeFrames(cell)
		}
	}
	if !b.epub {
		nb["cells"] = foldAnswers(cells)
	}
	if data, err = json.Marshal(nb); err != nil {
		return err
	}
	return b.write(filepath.Base(file), data)
}

// joinLines returns a notebook's multiline string, which is either a string or a list of lines.
func joinLines(v any) string {
	if lines, ok := v.([]any); ok {
		var b strings.Builder
		for _, l := range lines {
			b.WriteString(l.(string))
		}
		return b.String()
	}
	s, _ := v.(string)
	return s
}

// addAltText uses the plain-text output of a cell as the alt text of its SVG output.
func addAltText(cell map[string]any) {
	outputs, _ := cell["outputs"].([]any)
	for _, o := range outputs {
		data, _ := o.(map[string]any)["data"].(map[string]any)
		if data["image/svg+xml"] == nil {
			continue
		}
		alt := strings.Join(strings.Fields(joinLines(data["text/plain"])), " ")
		if len(alt) > 500 {
			alt = strings.ToValidUTF8(alt[:500], "") + " …"
		}
		renderOptions(cell)["image"] = map[string]any{"alt": alt}
	}
}

var frame = regexp.MustCompile(`(?s)<iframe .*?</iframe>`)

// removeFrames leaves only the static part of a cell's interactive outputs. Their frames are not well-formed XHTML.
func removeFrames(cell map[string]any) {
	outputs, _ := cell["outputs"].([]any)
	for _, o := range outputs {
		if data, _ := o.(map[string]any)["data"].(map[string]any); data["text/html"] != nil {
			data["text/html"] = openFolds(frame.ReplaceAllString(joinLines(data["text/html"]), ""))
		}
	}
}

var link = regexp.MustCompile(`\]\(\.\./([^)#]+)(#[^)]*)?\)`)

// relink points links to source files at pages that list them, and creates those pages.
func (b *book) relink(s string) (string, error) {
	var failed error
	s = link.ReplaceAllStringFunc(s, func(m string) string {
		found := link.FindStringSubmatch(m)
		target := path.Clean(found[1])
		if target == "tutorials/glossary.md" { // see copyGlossary
			return "](glossary.md" + strings.ToLower(found[2]) + ")"
		}
		if dir, page := path.Split(target); dir == "docs/" {
			return "](manual/" + page + strings.ToLower(found[2]) + ")"
		}
		if err := b.addCodePage(target); err != nil && failed == nil {
			failed = err
		}
		return "](code/" + target + ".md)"
	})
	return strings.ReplaceAll(s, "](#Build-it)", "](#build-it)"), failed
}

// noSearch is the front matter that keeps a page out of the search index.
const noSearch = "---\nno-search: true\n---\n\n"

// addCodePage creates the page for a source file, or for a directory and its files.
func (b *book) addCodePage(target string) error {
	if b.pages[target] {
		return nil
	}
	b.pages[target] = true
	info, err := os.Stat(filepath.FromSlash(target))
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return b.writeFilePage(target)
	}
	entries, err := os.ReadDir(filepath.FromSlash(target))
	if err != nil {
		return err
	}
	var page bytes.Buffer
	fmt.Fprintf(&page, noSearch+"# %s\n\n", target)
	for _, e := range entries {
		name := path.Join(target, e.Name())
		if e.IsDir() || strings.HasSuffix(name, "_test.go") || !readable(name) {
			continue
		}
		if err := b.addCodePage(name); err != nil {
			return err
		}
		fmt.Fprintf(&page, "- [%s](%s.md)\n", e.Name(), path.Join(path.Base(target), e.Name()))
	}
	return b.write("code/"+target+".md", page.Bytes())
}

// lexers maps file extensions to Pygments lexers.
var lexers = map[string]string{
	".go": "go", ".py": "python", ".md": "markdown", ".json": "json", ".yaml": "yaml", ".toml": "toml",
	".txt": "text", ".tsv": "text", ".hex": "text", ".hash": "text",
}

func readable(name string) bool { return lexers[path.Ext(name)] != "" }

func (b *book) writeFilePage(target string) error {
	data, err := os.ReadFile(filepath.FromSlash(target))
	if err != nil {
		return err
	}
	const most = 200_000
	if len(data) > most {
		data = append(data[:most:most], "\n… (truncated)\n"...)
	}
	fence := "````````"
	page := fmt.Sprintf(noSearch+"# %s\n\n%s{code-block} %s\n:linenos:\n\n%s\n%s\n",
		target, fence, cmp.Or(lexers[path.Ext(target)], "text"), strings.TrimRight(string(data), "\n"), fence)
	return b.write("code/"+target+".md", []byte(page))
}

// writeCodeIndex writes the table of contents for the source pages.
func (b *book) writeCodeIndex() error {
	var pages []string
	for p := range b.pages {
		pages = append(pages, p)
	}
	slices.Sort(pages)
	var s strings.Builder
	s.WriteString(noSearch + "# The code\n\nThe files that lessons point to.\n\n```{toctree}\n:maxdepth: 1\n\n")
	for _, p := range pages {
		fmt.Fprintf(&s, "code/%s.md\n", p)
	}
	s.WriteString("```\n")
	return b.write("code.md", []byte(s.String()))
}
