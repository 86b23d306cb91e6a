package measure

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"maps"
	"runtime/pprof"
	"slices"
	"strings"

	"github.com/google/pprof/profile"

	"logbook/engine/internal/label"
	"logbook/engine/lab"
)

// Flame is a CPU profile, aggregated by call stack.
type Flame struct {
	root frame
}

type frame struct {
	name  string
	time  int64 // cumulative CPU time in nanoseconds
	calls map[string]*frame
}

// Profile records a CPU profile of fn, sampled at 100 Hz. fn should run for at least a second.
func Profile(fn func()) (Flame, error) {
	var raw bytes.Buffer
	if err := pprof.StartCPUProfile(&raw); err != nil {
		return Flame{}, err
	}
	fn()
	pprof.StopCPUProfile()
	p, err := profile.Parse(&raw)
	if err != nil {
		return Flame{}, err
	}
	f := Flame{root: frame{name: "all"}}
	for _, s := range p.Sample {
		f.add(s)
	}
	return f, nil
}

func (f *Flame) add(s *profile.Sample) {
	spent := s.Value[len(s.Value)-1]
	at := &f.root
	at.time += spent
	// Walk the stack from the outermost caller inward. pprof stores it in the opposite order.
	for _, loc := range slices.Backward(s.Location) {
		for _, line := range slices.Backward(loc.Line) {
			at = at.callee(line.Function.Name)
			at.time += spent
		}
	}
}

func (f *frame) callee(name string) *frame {
	if f.calls == nil {
		f.calls = map[string]*frame{}
	}
	c := f.calls[name]
	if c == nil {
		c = &frame{name: name}
		f.calls[name] = c
	}
	return c
}

const (
	flameWidth = 900
	flameRow   = 18
	flameDepth = 26
)

// Show draws the flame graph in a notebook: each function is below its caller, with a width proportional to its CPU
// time. Outside a notebook it prints [Flame.Text].
func (f Flame) Show() { lab.ShowSVG(f.SVG(), f.Text()) }

// Text lists the twelve functions with the most cumulative CPU time, and then the calls that the
// flame graph draws, each below its caller.
func (f Flame) Text() string {
	var text strings.Builder
	text.WriteString(f.topFunctions() + "\n\ncalls:")
	for _, box := range f.layOut() {
		fmt.Fprintf(&text, "\n%6.2f %%  %*s%s", 100*box.width/flameWidth, box.row, "", box.name)
	}
	return text.String()
}

// topFunctions lists the twelve functions with the most cumulative CPU time.
func (f Flame) topFunctions() string {
	times := map[string]int64{}
	f.root.sum(times, map[string]bool{})
	var b strings.Builder
	names := slices.SortedFunc(maps.Keys(times), func(x, y string) int { return cmp.Or(cmp.Compare(times[y], times[x]), cmp.Compare(x, y)) })
	for _, name := range names[:min(12, len(names))] {
		fmt.Fprintf(&b, "%3.0f %%  %s\n", 100*float64(times[name])/float64(max(1, f.root.time)), shortName(name))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func (f *frame) sum(times map[string]int64, above map[string]bool) {
	// Count only the outermost call of a recursive function, whose time includes the inner calls. Skip the root frame,
	// "all".
	if !above[f.name] && f.name != "all" {
		times[f.name] += f.time
		above[f.name] = true
		defer delete(above, f.name)
	}
	for _, c := range f.calls {
		c.sum(times, above)
	}
}

// flameBox is a call in the flame graph.
type flameBox struct {
	name     string
	row      int
	x, width float64 // in pixels
}

// layOut returns the calls that are wide enough to draw, each before its callees.
func (f Flame) layOut() (boxes []flameBox) {
	scale := float64(flameWidth) / float64(max(1, f.root.time))

	var add func(call *frame, x float64, row int)
	add = func(call *frame, x float64, row int) {
		width := float64(call.time) * scale
		if width < 2 || row == flameDepth {
			return
		}
		boxes = append(boxes, flameBox{call.name, row, x, width})
		for _, name := range slices.Sorted(maps.Keys(call.calls)) {
			add(call.calls[name], x, row+1)
			x += float64(call.calls[name].time) * scale
		}
	}
	add(&f.root, 10, 0)
	return boxes
}

// SVG renders the flame graph. A box that is too narrow for its function's name gets a number,
// which a list below the graph explains.
func (f Flame) SVG() string {
	const text = `<text x="%.1f" y="%d" fill="#111">%s</text>`

	var b strings.Builder
	var numbered []string
	bottom := 10
	for _, box := range f.layOut() {
		y := 10 + box.row*flameRow
		bottom = max(bottom, y+flameRow)
		fmt.Fprintf(&b, `<g><title>%s: %.1f %%</title>`, html.EscapeString(box.name), 100*box.width/flameWidth)
		fmt.Fprintf(&b, `<rect x="%.1f" y="%d" width="%.1f" height="%d" rx="2" fill="%s" stroke="#fff"/>`,
			box.x, y, box.width, flameRow, frameColor(box.name))

		name := shortName(box.name)
		switch {
		case float64(label.Width(name, 11)+8) <= box.width:
			fmt.Fprintf(&b, text, box.x+4, y+13, html.EscapeString(name))
		case box.width >= 28:
			if !slices.Contains(numbered, name) {
				numbered = append(numbered, name)
			}
			fmt.Fprintf(&b, text, box.x+4, y+13, fmt.Sprint(slices.Index(numbered, name)+1))
		}
		b.WriteString(`</g>`)
	}

	rows := (len(numbered) + 1) / 2
	for i, name := range numbered {
		entry := fmt.Sprintf("%d: %s", i+1, label.Shorten(name, 60))
		x, y := 10+i/rows*flameWidth/2, bottom+(i%rows+1)*flameRow
		fmt.Fprintf(&b, text, float64(x), y, html.EscapeString(entry))
	}

	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" `+
		`viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="11" role="img" aria-label="%[3]s">`+
		`<rect width="%[1]d" height="%[2]d" rx="6" fill="#fff"/>%[4]s</svg>`,
		flameWidth+20, bottom+rows*flameRow+24, html.EscapeString("Flame graph. "+f.topFunctions()), b.String())
}

// frameColor returns different colors for Logbook's functions, system calls and the Go runtime.
func frameColor(name string) string {
	switch {
	case strings.Contains(name, "logbook/engine"),
		strings.Contains(name, "logbook/tutorials"):
		return "#9cc9ef"
	case strings.Contains(name, "syscall") || strings.HasPrefix(name, "internal/poll") || strings.HasPrefix(name, "os."):
		return "#f7c59f"
	case strings.HasPrefix(name, "runtime"):
		return "#d9d9d9"
	}
	return "#cfe8c6"
}

// shortName drops the path of a function's package.
func shortName(name string) string { return name[strings.LastIndexByte(name, '/')+1:] }
