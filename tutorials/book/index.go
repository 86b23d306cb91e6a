package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// Patterns for index entries: links to the glossary, KIPs and Kafka settings.
var (
	termLink = regexp.MustCompile(`\]\([^)]*glossary\.md#([A-Za-z-]+)\)`)
	kip      = regexp.MustCompile(`\bKIP-\d+\b`)
	setting  = regexp.MustCompile("`([a-z]+(?:\\.[a-z]+)+)(?:=[^`]*)?`")
)

// writeIndex writes a page that lists the lessons that mention each term, KIP and setting.
func (b *book) writeIndex(lessons []string) error {
	used := map[string]map[string][]string{"Terms": {}, "KIPs": {}, "Kafka's settings": {}}
	note := func(kind, name, lesson string) {
		if !slices.Contains(used[kind][name], lesson) {
			used[kind][name] = append(used[kind][name], lesson)
		}
	}
	for _, file := range lessons {
		nb, err := ipynb.Read(file)
		if err != nil {
			return err
		}
		lesson := strings.TrimSuffix(filepath.Base(file), ".ipynb")
		for _, c := range nb.Cells {
			if c.Type != "markdown" {
				continue
			}
			said := string(c.Source)
			for _, m := range termLink.FindAllStringSubmatch(said, -1) {
				note("Terms", strings.ToLower(m[1]), lesson)
			}
			for _, m := range kip.FindAllString(said, -1) {
				note("KIPs", m, lesson)
			}
			for _, m := range setting.FindAllStringSubmatch(said, -1) {
				if !strings.HasSuffix(m[1], ".go") {
					note("Kafka's settings", m[1], lesson)
				}
			}
		}
	}
	var page strings.Builder
	page.WriteString("# Index\n\nThe lessons that mention each term, KIP and Kafka setting.\n")
	for _, kind := range []string{"Terms", "KIPs", "Kafka's settings"} {
		fmt.Fprintf(&page, "\n## %s\n\n", kind)
		names := slices.SortedFunc(maps.Keys(used[kind]), func(x, y string) int {
			if len(x) != len(y) && kind == "KIPs" {
				return len(x) - len(y) // by number
			}
			return strings.Compare(x, y)
		})
		for _, name := range names {
			shown := "`" + name + "`"
			switch kind {
			case "Terms":
				shown = fmt.Sprintf("[%s](glossary.md#%s)", strings.ReplaceAll(name, "-", " "), name)
			case "KIPs":
				shown = name
			}
			fmt.Fprintf(&page, "- %s:", shown)
			for i, lesson := range used[kind][name] {
				if i > 0 {
					page.WriteString(",")
				}
				fmt.Fprintf(&page, " [%s](%s.ipynb)", lesson[:2], lesson)
			}
			page.WriteString("\n")
		}
	}
	return b.write("index-of-terms.md", []byte(page.String()))
}
