package figure

import (
	"fmt"
	"html"
	"os"
	"time"

	"github.com/janpfeifer/gonb/gonbui"
)

// Progress is a status line in a notebook or on a terminal. It appears once the work has taken a
// second. It is not safe for concurrent use.
type Progress struct {
	due time.Time
	id  string // notebook output ID; empty until something is shown
}

// NewProgress starts the clock of a status line.
func NewProgress() *Progress { return &Progress{due: time.Now().Add(time.Second)} }

// Update replaces the text, at most five times a second.
func (p *Progress) Update(text string) {
	if time.Now().Before(p.due) {
		return
	}
	if p.id == "" {
		p.id = "progress_" + gonbui.UniqueId() // a notebook's test ignores outputs with this prefix
	}
	p.due = time.Now().Add(200 * time.Millisecond)
	p.write(text)
}

// Clear removes the line.
func (p *Progress) Clear() {
	if p.id != "" {
		p.write("")
	}
}

func (p *Progress) write(text string) {
	if gonbui.IsNotebook {
		gonbui.UpdateHTML(p.id, html.EscapeString(text))
		gonbui.Sync()
	} else if info, err := os.Stderr.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		fmt.Fprint(os.Stderr, "\r\x1b[K", text)
	}
}
