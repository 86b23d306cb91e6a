package workbench

import (
	"fmt"
	"strings"
	"time"

	"github.com/janpfeifer/gonb/gonbui"
	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/internal/figure"
	"logbook/internal/screenful"
)

// view is one output in two forms: HTML or SVG for notebooks, and plain text.
type view struct {
	mime       protocol.MIMEType
	rich, text string
	notes      []string // what the output leaves out; displayed below it
}

func (v view) withNotes(notes []string) view {
	v.notes = notes
	return v
}

func renderTables(tables ...figure.Table) view {
	var rich, text []string
	for _, t := range tables {
		rich, text = append(rich, t.HTML()), append(text, t.Text())
	}
	return view{mime: protocol.MIMETextHTML, rich: strings.Join(rich, "\n"), text: strings.Join(text, "\n\n")}
}

// renderBars draws a chart, whose text version is its titles and the given text.
func renderBars(c figure.Bars, text string) view {
	return view{mime: protocol.MIMEImageSVG, rich: c.Vertical(), text: c.Title + "\n" + c.Subtitle + "\n" + text}
}

func display(v view, err error) error {
	if err != nil {
		return fmt.Errorf("workbench: %w", err)
	}
	views := []view{v}
	for _, note := range v.notes {
		views = append(views, renderTables(figure.Table{Caption: "note: " + note}))
	}
	for _, v := range views {
		if gonbui.IsNotebook {
			gonbui.SendData(&protocol.DisplayData{Data: map[protocol.MIMEType]any{v.mime: v.rich, protocol.MIMETextPlain: v.text}})
		} else if err := screenful.Print(v.text + "\n"); err != nil {
			return err
		}
	}
	if !gonbui.IsNotebook {
		return nil
	}
	gonbui.Sync() // flush now, because the notebook cell's process may be about to exit
	return gonbui.Error()
}

// progressRecords is the number of records between progress updates.
const progressRecords = 10_000

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.999") }
