package main

import (
	"fmt"
	"regexp"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// weaveNotebook generates a lesson's notebook. Cells whose source is unchanged keep their outputs from old.
func (l *lesson) weaveNotebook(old *ipynb.Notebook) *ipynb.Notebook {
	n := &ipynb.Notebook{
		Metadata: map[string]any{
			"kernelspec":    map[string]any{"display_name": "Logbook (Go)", "language": "go", "name": "logbook"},
			"language_info": map[string]any{"file_extension": ".go", "mimetype": "text/x-go", "name": "go"},
		},
		Major: 4, Minor: 5,
	}
	outputs := map[string][]ipynb.Output{}
	if old != nil {
		for _, c := range old.Cells {
			if c.Type == "code" {
				outputs[string(c.Source)] = c.Outputs
			}
		}
	}
	cells := 0
	for _, b := range l.blocks {
		switch b.kind {
		case prose:
			for _, part := range splitAtHeadings(b.text) {
				n.Cells = append(n.Cells, ipynb.Cell{Type: "markdown", Source: ipynb.Text(toNotebook(part)), ID: fmt.Sprintf("text-%02d", len(n.Cells))})
			}
		case code:
			cells++
			count := cells
			n.Cells = append(n.Cells, ipynb.Cell{
				Type: "code", Source: ipynb.Text(b.text), ID: fmt.Sprintf("cell-%02d", cells),
				ExecutionCount: &count, Outputs: outputs[b.text],
			})
		}
	}
	n.UpdateDigest()
	return n
}

// toNotebook rewrites the relative links in a lesson's prose for the notebooks directory, and points
// links to whole lessons at their notebooks. A link to a section stays with the lesson's source, since
// JupyterLab opens a notebook at its top. It also moves the second word of a code fence's tag to a
// comment, since JupyterLab highlights a block only if the whole tag names a language.
func toNotebook(text string) string {
	text = sourceFence.ReplaceAllString(text, "<!-- go $1 -->\n"+fence+"go")
	text = sourceLink.ReplaceAllString(text, "]($1.ipynb)")
	return strings.NewReplacer("](../../notebooks/", "](", "](../../", "](../").Replace(text)
}

// toSource is the inverse of toNotebook.
func toSource(text string) string {
	text = notebookFence.ReplaceAllString(text, fence+"go $1")
	text = strings.NewReplacer("](../", "](../../", "](images/", "](../../notebooks/images/").Replace(text)
	return notebookLink.ReplaceAllString(text, "](../../tutorials/$1/README.md")
}

var (
	sourceLink   = regexp.MustCompile(`\]\(\.\./\.\./tutorials/([0-9][^/)]*)/README\.md\)`)
	notebookLink = regexp.MustCompile(`\]\(([0-9][^/)]*)\.ipynb`)

	sourceFence   = regexp.MustCompile("(?m)^" + fence + "go (answer|quote)$")
	notebookFence = regexp.MustCompile("(?m)^<!-- go (answer|quote) -->\n" + fence + "go$")
)

// splitAtHeadings splits prose before each level 1 or 2 heading outside code fences, so that Jupyter can fold and list
// the sections.
func splitAtHeadings(text string) []string {
	var parts []string
	var part []string
	inside := false
	flush := func() {
		if p := strings.Trim(strings.Join(part, "\n"), "\n"); p != "" {
			parts = append(parts, p)
		}
		part = nil
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if strings.HasPrefix(line, fence) {
			inside = !inside
		}
		if !inside && (strings.HasPrefix(line, "# ") || strings.HasPrefix(line, "## ")) {
			flush()
		}
		part = append(part, line)
	}
	flush()
	return parts
}

// unweave converts a notebook back to a lesson source. An unchanged cell keeps its expected output from old if that
// still matches; other cells get the output stored in the notebook.
func unweave(n *ipynb.Notebook, old *lesson) string {
	wants, samples := map[string]string{}, map[string]*string{}
	for _, c := range old.cells() {
		wants[c.text] = c.want
		if c.sampleLine > 0 {
			samples[c.text] = &c.sample
		}
	}
	var parts []string
	for _, c := range n.Cells {
		text := strings.Trim(string(c.Source), "\n")
		if c.Type != "code" {
			if text != "" {
				parts = append(parts, toSource(unlinkSections(old.name, text)))
			}
			continue
		}
		parts = append(parts, fence+"go\n"+text+"\n"+fence)
		got := textOf(c.Outputs)
		want, known := wants[text]
		isTest := (codeCell{text: text}).isTest() // test cells have no expected output
		if !isTest && (!known || !matches(want, got) && got != "") {
			want = got
		}
		if want != "" {
			parts = append(parts, fence+"output\n"+want+"\n"+fence)
		}
		if s := samples[text]; s != nil {
			sampleText := *s
			if sampleText != "" {
				sampleText += "\n"
			}
			parts = append(parts, sampleBegin+"\n"+sampleText+sampleEnd)
		}
	}
	return strings.Join(parts, "\n\n") + "\n"
}

// textOf returns a cell's outputs as plain text: streams first, then displays.
func textOf(outputs []ipynb.Output) string {
	var printed, shown strings.Builder
	for _, o := range outputs {
		switch o.Type {
		case "stream":
			printed.WriteString(string(o.Text))
		case "display_data", "execute_result":
			if text := string(o.Data["text/plain"]); text != "" {
				shown.WriteString(strings.TrimSuffix(text, "\n") + "\n")
			}
		}
	}
	return strings.TrimRight(printed.String()+shown.String(), "\n")
}

var duration = regexp.MustCompile(`\d+(\.\d+)?(ns|µs|us|ms|s)\b`)

// normalize removes run-to-run noise from outputs: metadata, stream fragmentation and test durations.
func normalize(outputs []ipynb.Output) []ipynb.Output {
	var out []ipynb.Output
	for _, o := range outputs {
		if o.Metadata["logbook_verdict"] != nil {
			continue // an exercise's verdict is invisible, and only a reader's own copy needs it
		}
		o.Metadata = nil
		if o.Type == "stream" && len(out) > 0 && out[len(out)-1].Type == "stream" && out[len(out)-1].Name == o.Name {
			out[len(out)-1].Text += o.Text // the kernel sends a stream in arbitrary chunks
			continue
		}
		out = append(out, o)
	}
	for i := range out {
		out[i].Text = ipynb.Text(testTime.ReplaceAllString(string(out[i].Text), "$1"))
	}
	return out
}

// testTime matches a go test result line and its duration.
var testTime = regexp.MustCompile(`(?m)^(--- [A-Z]+: \S+) \([\d.]+s\)$`)

// testLine matches a line of the program that the kernel has put together.
var testLine = regexp.MustCompile(`main_test\.go:\d+`)

// normalizeTest masks the durations and line numbers in the output of go test.
func normalizeTest(text string) string {
	text = testLine.ReplaceAllString(text, "main_test.go")
	return duration.ReplaceAllString(testTime.ReplaceAllString(text, "$1"), "…")
}
