package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// codePattern matches a fenced block or a code span, which hold neither links nor headings.
const codePattern = "(?ms:^ *```.*?^ *```)|`[^`\n]*`"

var (
	// sectionLink matches code, or a relative link up to the end of its anchor.
	sectionLink = regexp.MustCompile(codePattern + `|\]\(([^()\s#:]*)#((?:[^()\s]|\([^()\s]*\))+)`)
	// sectionStart matches code, a heading, or an element with an explicit id.
	sectionStart = regexp.MustCompile(codePattern + `|(?m:^#{1,6} +(.+?)(?: +#+)? *$)|<a id="([^"]+)"`)

	inlineLink   = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
	inlineMarkup = regexp.MustCompile("`([^`]*)`" + `|\\([[:punct:]])|\b_+(.+?)_+\b|\*+|</?[a-z][^>]*>`)

	notInForgeAnchor = regexp.MustCompile(`[^\p{L}\p{N}_-]`)
	// notInJupyterAnchor matches what JupyterLab percent-encodes in a link, and never decodes. It
	// also takes $ for the start of a formula.
	notInJupyterAnchor = regexp.MustCompile(`[^\w.!~*'();,/?:@&=+#-]`)
)

// jupyterAnchor returns JupyterLab's anchor for a heading: its text, with hyphens for spaces.
func jupyterAnchor(heading string) string {
	text := inlineLink.ReplaceAllString(heading, "$1")
	text = inlineMarkup.ReplaceAllString(text, "$1$2$3")
	return strings.ReplaceAll(text, " ", "-")
}

// forgeAnchor converts JupyterLab's anchor to that of a forge, which the sources and the book use.
func forgeAnchor(anchor string) string {
	return notInForgeAnchor.ReplaceAllString(strings.ToLower(anchor), "")
}

// findSection returns JupyterLab's anchor for the section of a Markdown page that has the given
// anchor on a forge.
func findSection(page, anchor string) (string, error) {
	for _, m := range sectionStart.FindAllStringSubmatch(page, -1) {
		found := jupyterAnchor(m[1]) + m[2]
		if forgeAnchor(found) != anchor {
			continue
		}
		if c := notInJupyterAnchor.FindString(found); c != "" {
			return "", fmt.Errorf("JupyterLab cannot follow a link to a heading with %q; reword the heading", c)
		}
		return found, nil
	}
	return "", errors.New("there is no such section; the anchor is the heading in lower case, " +
		"with hyphens and no punctuation, and of two equal headings only the first has one")
}

// replaceSectionLinks replaces the destination of each link to a section of a page or a notebook.
func replaceSectionLinks(text string, replace func(file, anchor string) string) string {
	return sectionLink.ReplaceAllStringFunc(text, func(match string) string {
		m := sectionLink.FindStringSubmatch(match)
		file, anchor := m[1], m[2]
		isPage := file == "" || path.Ext(file) == ".md" || path.Ext(file) == ".ipynb"
		if anchor == "" || !isPage {
			return match
		}
		return "](" + replace(file, anchor)
	})
}

// linkSections gives the links in n, the notebook of l, the anchors that JupyterLab follows.
func (o *options) linkSections(l *lesson, n *ipynb.Notebook) error {
	var problems []error
	for i, c := range n.Cells {
		if c.Type != "markdown" {
			continue
		}
		text := replaceSectionLinks(string(c.Source), func(file, anchor string) string {
			to, err := o.jupyterLink(l, file, anchor)
			if err != nil {
				at := o.positionOf(l, "#"+anchor)
				problems = append(problems, fmt.Errorf("%s: link to %s#%s: %w", at, file, anchor, err))
			}
			return to
		})
		n.Cells[i].Source = ipynb.Text(text)
	}

	n.UpdateDigest()
	return errors.Join(problems...)
}

// jupyterLink returns the destination of a link from the notebook of l to a section of file, which
// is relative to the notebook, or empty for the notebook itself.
func (o *options) jupyterLink(l *lesson, file, anchor string) (string, error) {
	if path.Ext(file) == ".ipynb" {
		return "", errors.New("JupyterLab opens another notebook at its top; " +
			"link to the whole notebook, or to a section of a Markdown page")
	}

	page := filepath.Join("notebooks", file)
	if file == "" {
		// JupyterLab looks for a bare anchor in every open tab, and many lessons share a heading.
		page = l.file
		file = l.name + ".ipynb"
	}
	text, err := os.ReadFile(filepath.Join(o.root, page))
	if err != nil {
		return "", err
	}

	found, err := findSection(string(text), anchor)
	return file + "#" + found, err
}

// unlinkSections is the inverse of linkSections, for a cell of the named notebook.
func unlinkSections(name, text string) string {
	return replaceSectionLinks(text, func(file, anchor string) string {
		if file == name+".ipynb" {
			file = ""
		}
		return file + "#" + forgeAnchor(anchor)
	})
}

// positionOf returns the source file of l and, if it can, the line of the first link that ends with
// suffix.
func (o *options) positionOf(l *lesson, suffix string) string {
	source, err := os.ReadFile(filepath.Join(o.root, l.file))
	before, _, found := strings.Cut(string(source), suffix+")")
	if err != nil || !found {
		return l.file
	}
	return fmt.Sprintf("%s:%d", l.file, strings.Count(before, "\n")+1)
}
