package lab

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/cluster"
	"logbook/engine/node"
	"logbook/engine/replica"
	"logbook/engine/spacetime"
)

// Recorder collects a cluster's events and draws them as a sequence diagram. Pass its Observe method in
// cluster.Options, and set Options.Sequential to make the order of events deterministic.
type Recorder struct {
	mu      sync.Mutex
	brokers int
	diagram spacetime.Diagram
	sent    map[string]int // for each message, the index in the diagram of the event that sent it
}

// Record returns a recorder for brokers 1 to n.
func Record(n int) *Recorder {
	r := &Recorder{brokers: n}
	r.Clear()
	return r
}

// Clear discards the recorded events.
func (r *Recorder) Clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.diagram = spacetime.Diagram{Narrow: true}
	for id := 1; id <= r.brokers; id++ {
		r.diagram.Processes = append(r.diagram.Processes, fmt.Sprint("broker ", id))
	}
	r.sent = map[string]int{}
}

// Show shows the diagram so far.
func (r *Recorder) Show() {
	r.mu.Lock()
	defer r.mu.Unlock()
	show(protocol.MIMEImageSVG, r.diagram.SVG(), r.diagram.Text())
}

// Observe records an event. It draws the messages that carry or acknowledge records, and omits idle polling.
func (r *Recorder) Observe(e node.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, at := &r.diagram, int(e.Broker)-1
	switch e.Kind {
	case node.Up:
		d.Add(at, spacetime.Start, "starts")
	case node.Down:
		d.Add(at, spacetime.Stop, "stops")
	case node.Leads:
		d.Add(at, spacetime.Plain, "leads, epoch %d, from offset %d", e.LeaderEpoch, e.LogEndOffset)
	case node.Stored:
		d.Add(at, spacetime.Plain, "log end offset %d", e.LogEndOffset)
	case node.StoreFailed:
		d.Add(at, spacetime.Bad, "append fails at offset %d", e.LogEndOffset)
	case node.Cut:
		d.Add(at, spacetime.Bad, "truncates to %d", e.LogEndOffset)
	case node.Command:
		d.Add(at, spacetime.Plain, "is told to catch up")
	case node.Outcome:
		if e.Err == nil {
			d.Add(at, spacetime.Good, "acknowledges offset %d", e.Offset)
		} else {
			d.Add(at, spacetime.Bad, "cannot acknowledge offset %d", e.Offset)
		}
	case node.Sent, node.Received:
		r.recordMessage(e)
	}
}

func (r *Recorder) recordMessage(e node.Event) {
	m := e.Message
	var text string
	switch {
	case m.Kind == replica.Frames && len(m.Frames) > 0 && m.NextOffset == m.Offset+1:
		text = fmt.Sprint("offset ", m.Offset)
	case m.Kind == replica.Frames && len(m.Frames) > 0:
		text = fmt.Sprintf("offsets %d to %d", m.Offset, m.NextOffset-1)
	case m.Kind == replica.Fetch && m.Failed != "":
		text = "append failed"
	case m.Kind == replica.Fetch && m.NextOffset > m.Offset:
		text = fmt.Sprintf("fetch %d, last epoch %d; prefetch %d", m.Offset, m.LastEpoch, m.NextOffset)
	case m.Kind == replica.Fetch && m.LastEpoch >= 0:
		text = fmt.Sprintf("fetch %d, last epoch %d", m.Offset, m.LastEpoch)
	case m.Kind == replica.Diverging:
		text = fmt.Sprintf("epoch %d ends at %d", m.LastEpoch, m.EpochEnd)
	case m.Kind == replica.AskDigests:
		text = fmt.Sprintf("compare from %d", m.Offset)
	case m.Kind == replica.Digests:
		text = fmt.Sprintf("digests of %d frames", len(m.Digests))
	case m.Kind == replica.Refused && m.Reason != replica.NotLeading:
		text = "refused: " + string(m.Reason)
	default:
		return
	}
	key := fmt.Sprint(m.Kind, m.From, m.To, m.Seq)
	if e.Kind == node.Sent {
		r.sent[key] = r.diagram.Add(int(m.From)-1, spacetime.Plain, "")
		return
	}
	if from, ok := r.sent[key]; ok {
		to := r.diagram.Add(int(m.To)-1, spacetime.Plain, "")
		r.diagram.Messages = append(r.diagram.Messages, spacetime.Message{From: from, To: to, Text: text})
	}
}

// ShowReplicas shows each replica of a partition: a row per broker, a box per record, and a line at the high
// watermark.
func ShowReplicas(c *cluster.Cluster, p cluster.Partition) {
	rows, hw := replicaRows(c, p)
	ShowReplicaRows(p, rows, hw)
}

// ShowReplicaRows draws the given replicas of a partition: a row per replica, a box per record, and a line at the high
// watermark.
func ShowReplicaRows(p cluster.Partition, rows []ReplicaRow, highWatermark int64) {
	show(protocol.MIMEImageSVG, replicasSVG(p, rows, highWatermark), replicasText(rows, highWatermark))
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
			for rec, err := range n.Own(p) {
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
		return r.Label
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

func replicasText(rows []ReplicaRow, hw int64) string {
	var b strings.Builder
	width := 0
	for _, r := range rows {
		width = max(width, len(r.role()))
	}
	for _, r := range rows {
		line := fmt.Sprintf("broker %d  %-*s", r.Broker, width, r.role())
		for i, v := range r.Values {
			line += fmt.Sprintf("  %d:%s", i, v)
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	if hw < 0 {
		return b.String() + "high watermark unknown"
	}
	return b.String() + fmt.Sprint("high watermark ", hw)
}

// Dimensions of the replica diagram in pixels, chosen so that four records fit on a phone screen.
const (
	boxLeft  = 142
	boxWidth = 80
	boxRow   = 48
)

func replicasSVG(p cluster.Partition, rows []ReplicaRow, hw int64) string {
	longest := 1
	for _, r := range rows {
		longest = max(longest, len(r.Values))
	}
	width, height := max(boxLeft+boxWidth*longest+26, 320), 44+boxRow*len(rows)+40
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`,
		width, height, width, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" rx="6" fill="#fff"/><text x="12" y="22" fill="#111" font-weight="bold">%s</text>`,
		width, height, html.EscapeString(p.String()))
	for i := range longest {
		fmt.Fprintf(&b, `<text x="%d" y="34" text-anchor="middle" fill="#666" font-size="12">%d</text>`, boxLeft+i*boxWidth+boxWidth/2, i)
	}
	for row, r := range rows {
		y := 44 + row*boxRow
		fill := "#111"
		if !r.Known {
			fill = "#c22"
		}
		fmt.Fprintf(&b, `<text x="12" y="%d" fill="%s">broker %d</text><text x="12" y="%d" fill="#666" font-size="12">%s</text>`,
			y+13, fill, r.Broker, y+28, html.EscapeString(r.role()))
		divergesAt, diverged := findDivergence(r, rows)
		if diverged {
			fmt.Fprintf(&b, `<text x="%d" y="%d" fill="#c22" font-size="11">diverged</text>`, boxLeft+divergesAt*boxWidth+4, y+41)
		}
		// Draw the leader's high watermark only on replicas whose log matches the leader's up to that offset.
		if hw >= 0 && (!diverged || int64(divergesAt) >= hw) {
			x := boxLeft + int(hw)*boxWidth
			fmt.Fprintf(&b, `<line x1="%d" y1="%d" x2="%d" y2="%d" stroke="#0a7a3d" stroke-width="2"/>`, x, y-4, x, y-4+boxRow)
		}
		for i, v := range r.Values {
			border := `stroke="#456"`
			if diverged && i >= divergesAt {
				border = `stroke="#c22" stroke-dasharray="4 3"`
			}
			color := fieldColors[int(r.Epochs[i])%len(fieldColors)]
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="30" rx="3" fill="%s" %s/>`+
				`<text x="%d" y="%d" text-anchor="middle" fill="#111" font-size="12">%s</text>`,
				boxLeft+i*boxWidth+2, y, boxWidth-4, color, border, boxLeft+i*boxWidth+boxWidth/2, y+19, html.EscapeString(abbreviate(v)))
		}
	}
	writeEpochLegend(&b, rows, height-16)
	if hw >= 0 {
		x := boxLeft + int(hw)*boxWidth
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="middle" fill="#0a7a3d" font-size="12">high watermark %d</text>`,
			min(x, width-54), height-25, hw)
	}
	b.WriteString(`</svg>`)
	return b.String()
}

// findDivergence returns the first offset at which a replica and the leader hold different records, if there is one.
func findDivergence(r ReplicaRow, rows []ReplicaRow) (offset int, found bool) {
	at := slices.IndexFunc(rows, func(row ReplicaRow) bool { return row.Leader })
	if at < 0 {
		return 0, false
	}
	leader := rows[at]
	for i := range min(len(r.Values), len(leader.Values)) {
		if r.Values[i] != leader.Values[i] || r.Epochs[i] != leader.Epochs[i] {
			return i, true
		}
	}
	return 0, false
}

// writeEpochLegend draws the key that maps colors to leader epochs.
func writeEpochLegend(b *strings.Builder, rows []ReplicaRow, y int) {
	var epochs []int32
	for _, r := range rows {
		epochs = append(epochs, r.Epochs...)
	}
	slices.Sort(epochs)
	x := 12
	for _, e := range slices.Compact(epochs) {
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="10" height="10" fill="%s" stroke="#456"/><text x="%d" y="%d" fill="#666" font-size="12">epoch %d</text>`,
			x, y, fieldColors[int(e)%len(fieldColors)], x+14, y+9, e)
		x += 72
	}
}

func abbreviate(v string) string {
	if r := []rune(v); len(r) > 11 {
		return string(r[:10]) + "…"
	}
	return v
}

// ShowDiagram displays a sequence diagram in a notebook, and prints it as text elsewhere.
func ShowDiagram(d *spacetime.Diagram) {
	show(protocol.MIMEImageSVG, d.SVG(), d.Text())
}
