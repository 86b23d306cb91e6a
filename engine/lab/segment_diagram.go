package lab

import (
	"fmt"
	"html"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/commitlog"
	"logbook/engine/internal/label"
)

// ShowLog displays the segments of the log in dir: their offsets and sizes, how much is fsynced, and any partly
// written data at the end. It only reads files, so the log may be open or corrupt. If dir is a whole data directory,
// ShowLog displays every partition except those of the internal offsets topic.
func ShowLog(dir string) {
	logs, _ := fs.Glob(os.DirFS(dir), "topics/*/*/log.meta")
	for _, meta := range logs {
		if name := filepath.Dir(meta); !strings.HasPrefix(meta, "topics/__groups/") {
			ShowHTML("<code>"+html.EscapeString(name)+"</code>", name)
			ShowLog(filepath.Join(dir, name))
		}
	}
	if len(logs) > 0 {
		return
	}
	in, err := commitlog.Inspect(nil, dir)
	must(err)
	show(protocol.MIMEImageSVG, logSVG(in), logText(in))
}

// logText formats one line per segment, and another if logSVG draws several batches in it:
//
//	00000000000000000000.log  offsets 0 to 46   2040 bytes  closed
//	  batches: 0 (90 bytes), 1 to 46 (1950 bytes)
func logText(in *commitlog.Inspection) string {
	var b strings.Builder
	fmt.Fprintf(&b, "format %d, log start offset %d, log end offset %d\n", in.Format.Version(), in.Start, in.End)
	width := 0
	for _, s := range in.Segments {
		width = max(width, len(formatOffsetRange(s)))
	}
	for _, s := range in.Segments {
		fmt.Fprintf(&b, "%s  %-*s  %7d bytes  %s\n", filepath.Base(s.File), width, formatOffsetRange(s), s.Used, strings.Join(describeSegment(in, s), ", "))

		var batches []string
		for _, box := range batchBoxes(in, s) {
			batches = append(batches, fmt.Sprintf("%s (%d bytes)", box.offsets, box.end-box.start))
		}
		if len(batches) > 0 {
			fmt.Fprintf(&b, "  batches: %s\n", strings.Join(batches, ", "))
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

// batchBox is a record batch in a segment's bar.
type batchBox struct {
	start, end int64 // positions in the file
	offsets    string
}

// batchBoxes returns the batches of a segment, or nil if there are too many to draw, or if a single
// batch holds all its offsets.
func batchBoxes(in *commitlog.Inspection, s commitlog.SegmentInfo) (boxes []batchBox) {
	if s.Frames > maxFrameBoxes || s.Frames == 1 && int64(s.Records) == s.Next-s.Base {
		return nil
	}

	// An error means that the segment ends in a partly written batch, which is drawn separately.
	_ = commitlog.InspectFrames(nil, s, in.Format, func(f commitlog.FrameAt) bool {
		offsets := fmt.Sprint(f.Frame.BaseOffset)
		if last := f.Frame.NextOffset() - 1; last > f.Frame.BaseOffset {
			offsets += fmt.Sprintf(" to %d", last)
		}
		boxes = append(boxes, batchBox{f.Position, f.Position + int64(len(f.Frame.Bytes)), offsets})
		return true
	})
	return boxes
}

func formatOffsetRange(s commitlog.SegmentInfo) string {
	if s.Frames == 0 {
		return fmt.Sprintf("no offsets yet, next %d", s.Next)
	}
	return fmt.Sprintf("offsets %d to %d", s.Base, s.Next-1)
}

func describeSegment(in *commitlog.Inspection, s commitlog.SegmentInfo) []string {
	out := []string{"active"}
	if s.Closed {
		out[0] = "closed"
	}
	if in.MarkOf == s.Base && !s.Closed {
		out = append(out, fmt.Sprintf("durable to byte %d", in.MarkAt))
	}
	if s.UnusedZeros > 0 {
		out = append(out, fmt.Sprintf("%d zeros preallocated", s.UnusedZeros))
	}
	if s.Damage != nil {
		out = append(out, fmt.Sprintf("%d bytes after the last whole frame", tornBytes(s)))
	}
	return out
}

// tornBytes returns the number of bytes after a segment's last complete frame, excluding preallocated zeros.
func tornBytes(s commitlog.SegmentInfo) int64 { return s.Bytes - s.Used - s.UnusedZeros }

// Dimensions of the segment diagram, chosen to fit a phone screen.
const (
	rowHeight     = 62
	barLeft       = 14
	barWidth      = 452
	picWidth      = barLeft + barWidth + 14
	maxFrameBoxes = 40 // a segment with more record batches than this is drawn as a single box
)

// logSVG draws each segment as a bar proportional to its size, with a box per frame (record batch), a line at the sync
// mark, and any torn tail in red.
func logSVG(in *commitlog.Inspection) string {
	longest := int64(1)
	for _, s := range in.Segments {
		longest = max(longest, s.Bytes-s.UnusedZeros)
	}
	height := 38 + rowHeight*len(in.Segments)
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`,
		picWidth, height, picWidth, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, picWidth, height)
	text := func(x, y int, anchor, fill, s string) {
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="%s" fill="%s">%s</text>`, x, y, anchor, fill, html.EscapeString(s))
	}
	text(barLeft, 20, "start", "#111", fmt.Sprintf("log start offset %d, log end offset %d", in.Start, in.End))
	for i, s := range in.Segments {
		y := 30 + i*rowHeight
		at := func(position int64) int { return barLeft + int(int64(barWidth)*position/longest) }
		fill, state := "#9ec5fe", "closed"
		if !s.Closed {
			fill, state = "#a3e3b1", "active"
		}
		text(barLeft, y+16, "start", "#111", filepath.Base(s.File))
		text(barLeft+barWidth, y+16, "end", "#666", formatOffsetRange(s)+", "+state)
		box := func(from, to int64, fill string) {
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="22" fill="%s" stroke="#456" stroke-width="0.5"/>`, at(from), y+24, max(at(to)-at(from), 1), fill)
		}
		box(0, s.Used, fill)
		if s.Frames > maxFrameBoxes && at(s.Used) > barLeft+110 {
			text(barLeft+8, y+40, "start", "#111", fmt.Sprintf("%d bytes", s.Used))
		} else {
			text(barLeft, y+59, "start", "#666", fmt.Sprintf("%d bytes", s.Used))
		}
		for _, batch := range batchBoxes(in, s) {
			box(batch.start, batch.end, fill)
			if left, right := at(batch.start), at(batch.end); right-left > label.Width(batch.offsets, 13) {
				text((left+right)/2, y+40, "middle", "#111", batch.offsets)
			}
		}
		if s.Damage != nil {
			box(s.Used, s.Used+tornBytes(s), "#f88")
			text(at(s.Used+tornBytes(s)), y+59, "end", "#c0392b", fmt.Sprintf("torn: %d bytes", tornBytes(s)))
		}
		if !s.Closed && in.MarkOf == s.Base {
			x := at(in.MarkAt)
			fmt.Fprintf(&b, `<path d="M%d %dv30" stroke="#0a7a3a" stroke-width="2"/>`, x, y+20)
			if s.Damage != nil {
				x = min(x, at(s.Used+tornBytes(s))-120)
			}
			text(max(x, barLeft+240), y+59, "end", "#0a7a3a", "fsynced up to the line")
		}
	}
	b.WriteString(`</svg>`)
	return b.String()
}
