package lab

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/cluster"
	"logbook/engine/internal/label"
)

// ShowReplicas shows each replica of a partition: a row per broker, a box per record, and a line at the high
// watermark.
func ShowReplicas(c *cluster.Cluster, p cluster.Partition) {
	rows, hw := replicaRows(c, p)
	ShowReplicaRows(p, rows, hw)
}

// ShowReplicaRows draws the given replicas of a partition: a row per replica, a box per record, and a line at the high
// watermark. Of a long log, the picture has only the records around the places where something changes.
func ShowReplicaRows(p cluster.Partition, rows []ReplicaRow, highWatermark int64) {
	show(protocol.MIMEImageSVG, replicasSVG(p, rows, highWatermark), replicasText(p, rows, highWatermark))
}

// ReplicaRow is a replica's status and log contents: the value and leader epoch at each offset.
type ReplicaRow struct {
	cluster.ReplicaStatus
	Values []string
	Epochs []int32
	Label  string // if set, replaces the row's default caption, such as "leader" or "follower"
}

func replicaRows(c *cluster.Cluster, p cluster.Partition) (rows []ReplicaRow, hw int64) {
	s, err := c.Status(p)
	must(err)
	for _, r := range s.Replicas {
		row := ReplicaRow{ReplicaStatus: r}
		if n, err := c.Node(r.Broker); err == nil && r.Known {
			for rec, err := range n.LocalRecords(p) {
				must(err)
				row.Values = append(row.Values, string(rec.Value))
			}
			digests, err := n.FrameDigests(p, 0, math.MaxInt32)
			must(err)
			for _, d := range digests {
				for range d.NextOffset - d.BaseOffset {
					row.Epochs = append(row.Epochs, d.LeaderEpoch)
				}
			}
		}
		rows = append(rows, row)
	}
	return rows, s.HighWatermark
}

func (r ReplicaRow) role() string {
	if r.Label != "" {
		return label.Visible(r.Label)
	}
	role := "follower"
	if r.Leader {
		role = "leader"
	}
	switch {
	case !r.Known:
		role = "unreachable"
	case !r.InSync:
		role += ", not in sync"
	}
	switch {
	case r.HasLag && r.Lag > 0:
		role += fmt.Sprintf(", lag %d", r.Lag)
	case r.HasLag && r.Lag < 0:
		role += fmt.Sprintf(", ahead by %d", -r.Lag)
	}
	return role
}

// epoch returns the leader epoch of the record at an offset, or 0 if the row gives none.
func (r ReplicaRow) epoch(offset int) int32 {
	if offset >= len(r.Epochs) {
		return 0
	}
	return r.Epochs[offset]
}

// replicasText formats a line per replica. It names each record's epoch, unless that is 0.
func replicasText(p cluster.Partition, rows []ReplicaRow, hw int64) string {
	width := 0
	for _, r := range rows {
		width = max(width, len(r.role()))
	}

	var b strings.Builder
	fmt.Fprintf(&b, "replicas of %s\n", p)
	for _, r := range rows {
		var line strings.Builder
		fmt.Fprintf(&line, "broker %d  %-*s", r.Broker, width, r.role())
		for i, v := range r.Values {
			fmt.Fprintf(&line, "  %d:%s", i, label.Visible(v))
			if r.epoch(i) != 0 {
				fmt.Fprintf(&line, " (epoch %d)", r.epoch(i))
			}
		}
		if offset, diverged := findDivergence(r, rows); diverged {
			fmt.Fprint(&line, "  diverged at ", offset)
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}

	if hw < 0 {
		return b.String() + "high watermark unknown"
	}
	return b.String() + fmt.Sprint("high watermark ", hw)
}

// Dimensions of the replica diagram in pixels. Four short records fit on a phone screen.
const (
	minBoxLeft  = 142
	minBoxWidth = 80
	boxRow      = 48
	legendWidth = 80 // of one epoch
)

// maxBoxLabel is the number of characters up to which a box grows with its label.
const maxBoxLabel = 32

// replicaLayout holds what the rows of a replica diagram have in common.
type replicaLayout struct {
	boxLeft, boxWidth int
	length            int     // of the longest log
	columns           []int   // the offset that each column shows, or folded
	epochs            []int32 // those that are drawn, in order
}

func layOutReplicas(rows []ReplicaRow, hw int64) replicaLayout {
	l := replicaLayout{boxLeft: minBoxLeft, boxWidth: minBoxWidth, length: 1}
	for _, r := range rows {
		l.boxLeft = max(l.boxLeft, label.Width(r.role(), 12)+16)
		l.length = max(l.length, len(r.Values))
		for i := range r.Values {
			l.epochs = append(l.epochs, r.epoch(i))
		}
	}
	slices.Sort(l.epochs)
	l.epochs = slices.Compact(l.epochs)
	l.columns = chooseColumns(rows, l.length, hw)

	for _, r := range rows {
		for i := range r.Values {
			l.boxWidth = max(l.boxWidth, label.Width(l.boxLabel(r, i), 12)+10)
		}
	}
	return l
}

// maxUnfolded is the length of the longest log of which every record is drawn.
const maxUnfolded = 16

// folded stands for a run of offsets that are not drawn.
const folded = -1

// foldWidth is the width of a folded column in pixels.
const foldWidth = 24

// chooseColumns keeps a long log readable. It draws the offsets on both sides of each place where a
// log ends, changes its epoch or diverges, and of the high watermark. It folds those in between.
func chooseColumns(rows []ReplicaRow, length int, hw int64) (columns []int) {
	isEdge := map[int]bool{0: true, length: true, int(hw): true}
	for _, r := range rows {
		isEdge[len(r.Values)] = true
		if offset, diverged := findDivergence(r, rows); diverged {
			isEdge[offset] = true
		}
		for i := 1; i < len(r.Values); i++ {
			if r.epoch(i) != r.epoch(i-1) {
				isEdge[i] = true
			}
		}
	}

	for offset := range length {
		if length <= maxUnfolded || isEdge[offset] || isEdge[offset+1] {
			columns = append(columns, offset)
		} else if columns[len(columns)-1] != folded {
			columns = append(columns, folded)
		}
	}
	return columns
}

// x returns the left edge of the column of an offset that is drawn. For the offset after it, that
// is the right edge.
func (l replicaLayout) x(offset int) int {
	x, next := l.boxLeft, 0
	for _, column := range l.columns {
		switch {
		case next == offset:
			return x
		case column == folded:
			x += foldWidth
		case column == offset:
			return x
		default:
			x, next = x+l.boxWidth, column+1
		}
	}
	return x + (offset-next)*l.boxWidth
}

// boxLabel returns a record's value, with its epoch if another epoch has the same color.
func (l replicaLayout) boxLabel(r ReplicaRow, offset int) string {
	text, epoch := label.Shorten(label.Visible(r.Values[offset]), maxBoxLabel), r.epoch(offset)
	for _, other := range l.epochs {
		if other != epoch && epochColor(other) == epochColor(epoch) {
			return fmt.Sprintf("%s (epoch %d)", text, epoch)
		}
	}
	return text
}

func epochColor(epoch int32) string { return fieldColors[int(max(epoch, 0))%len(fieldColors)] }

func replicasSVG(p cluster.Partition, rows []ReplicaRow, hw int64) string {
	l := layOutReplicas(rows, hw)
	width := max(l.x(l.length)+26, 320, 12+legendWidth*len(l.epochs), label.Width(p.String(), 15)+24)
	height := 44 + boxRow*len(rows) + 40

	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" `+
		`viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13">`, width, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/>`, width, height)
	fmt.Fprintf(&b, `<text x="12" y="18" fill="#111" font-weight="bold">%s</text>`,
		html.EscapeString(p.String()))
	for _, i := range l.columns {
		if i != folded {
			fmt.Fprintf(&b, centeredText, l.x(i)+l.boxWidth/2, 34, "#666", fmt.Sprint(i))
		}
	}

	for i, r := range rows {
		l.drawRow(&b, 44+i*boxRow, r, rows, hw)
	}

	l.drawLegend(&b, height-16)
	if hw >= 0 {
		x := min(l.x(int(hw)), width-64)
		fmt.Fprintf(&b, centeredText, x, height-25, "#0a7a3d", fmt.Sprint("high watermark ", hw))
	}
	b.WriteString(`</svg>`)
	return b.String()
}

const centeredText = `<text x="%d" y="%d" text-anchor="middle" fill="%s" font-size="12">%s</text>`

// drawRow draws r, which is one of rows, at height y.
func (l replicaLayout) drawRow(b *strings.Builder, y int, r ReplicaRow, rows []ReplicaRow, hw int64) {
	role, fill := r.role(), "#111"
	if role == "down" || strings.HasPrefix(role, "unreachable") {
		fill = "#c22"
	}
	fmt.Fprintf(b, `<text x="12" y="%d" fill="%s">broker %d</text>`, y+13, fill, r.Broker)
	fmt.Fprintf(b, `<text x="12" y="%d" fill="#666" font-size="12">%s</text>`,
		y+28, html.EscapeString(role))

	divergesAt, diverged := findDivergence(r, rows)
	if diverged {
		fmt.Fprintf(b, `<text x="%d" y="%d" fill="#c22" font-size="11">diverged</text>`,
			l.x(divergesAt)+4, y+41)
	}
	// The leader's high watermark applies only to a log that matches the leader's up to there.
	if hw >= 0 && (!diverged || int64(divergesAt) >= hw) {
		fmt.Fprintf(b, `<line x1="%d" y1="%d" x2="%[1]d" y2="%[3]d" stroke="#0a7a3d" stroke-width="2"/>`,
			l.x(int(hw)), y-4, y-4+boxRow)
	}

	for column, i := range l.columns {
		if i == folded {
			if next := l.columns[column-1] + 1; next < len(r.Values) {
				fmt.Fprintf(b, centeredText, l.x(next)+foldWidth/2, y+19, "#666", "…")
			}
			continue
		}
		if i >= len(r.Values) {
			break
		}

		border := `stroke="#456"`
		if diverged && i >= divergesAt {
			border = `stroke="#c22" stroke-dasharray="4 3"`
		}
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="%d" height="30" rx="3" fill="%s" %s/>`,
			l.x(i)+2, y, l.boxWidth-4, epochColor(r.epoch(i)), border)
		fmt.Fprintf(b, centeredText, l.x(i)+l.boxWidth/2, y+19, "#111",
			html.EscapeString(l.boxLabel(r, i)))
	}
}

// findDivergence returns the first offset at which a replica and the leader hold different records, if there is one.
func findDivergence(r ReplicaRow, rows []ReplicaRow) (offset int, found bool) {
	at := slices.IndexFunc(rows, func(row ReplicaRow) bool { return row.Leader })
	if at < 0 {
		return 0, false
	}
	leader := rows[at]
	for i := range min(len(r.Values), len(leader.Values)) {
		if r.Values[i] != leader.Values[i] || r.epoch(i) != leader.epoch(i) {
			return i, true
		}
	}
	return 0, false
}

// drawLegend draws the key that maps colors to leader epochs.
func (l replicaLayout) drawLegend(b *strings.Builder, y int) {
	for i, epoch := range l.epochs {
		x := 12 + i*legendWidth
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="10" height="10" fill="%s" stroke="#456"/>`,
			x, y, epochColor(epoch))
		fmt.Fprintf(b, `<text x="%d" y="%d" fill="#666" font-size="12">epoch %d</text>`, x+14, y+9, epoch)
	}
}
