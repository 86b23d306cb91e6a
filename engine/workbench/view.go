package workbench

import (
	"fmt"
	"html"
	"os"
	"strconv"
	"time"

	"github.com/janpfeifer/gonb/gonbui"
	"github.com/janpfeifer/gonb/gonbui/protocol"
	"golang.org/x/term"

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

func display(v view, err error) error {
	if err != nil {
		return fmt.Errorf("workbench: %w", err)
	}
	views := []view{v}
	for _, note := range v.notes {
		views = append(views, renderTables(table{caption: "note: " + note}))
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

// progressLine is a status line in a notebook or on a terminal. It appears once the work has taken a second.
type progressLine struct {
	due time.Time
	id  string // notebook output ID; empty until something is shown
}

func newProgressLine() *progressLine { return &progressLine{due: time.Now().Add(time.Second)} }

func (p *progressLine) update(text string) {
	if time.Now().Before(p.due) {
		return
	}
	if p.id == "" {
		p.id = "progress_" + gonbui.UniqueId()
	}
	p.due = time.Now().Add(200 * time.Millisecond)
	p.write(text)
}

func (p *progressLine) clear() {
	if p.id != "" {
		p.write("")
	}
}

func (p *progressLine) write(text string) {
	if gonbui.IsNotebook {
		gonbui.UpdateHTML(p.id, html.EscapeString(text))
		gonbui.Sync()
	} else if term.IsTerminal(int(os.Stderr.Fd())) {
		fmt.Fprint(os.Stderr, "\r\x1b[K", text)
	}
}

// formatNumber adds thousands separators to a number that is not negative.
func formatNumber(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func formatCount(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return formatNumber(n) + " " + noun
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.999") }
