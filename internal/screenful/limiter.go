package screenful

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"slices"
	"unicode/utf8"
)

const (
	headRows = 20
	tailRows = 20
	// rowBytes bounds a row, since a loop can print without ever ending its line.
	rowBytes = 400
	// crashRows is the room for a stack trace.
	crashRows = 1000
)

// The streams.
const (
	standardOutput = iota
	standardError
)

// A limiter shows the first rows of two streams at once, and the last ones when it is flushed. If
// there are no others, both streams come out unchanged.
type limiter struct {
	streams [2]io.Writer
	head    int // how many more rows are shown at once
	isMuted bool

	open     [2]*row // the unfinished row of each stream
	tail     []*row
	held     [2]int // the rows of tail that can be omitted, by stream
	omitted  struct{ lines, bytes int }
	midLine  bool // standard output ends without a newline
	hasCrash bool
}

// A row is a line, or a part of a long one.
type row struct {
	stream  int
	text    []byte
	isShown bool // it is in the head
	isKept  bool // it cannot be omitted
}

func newLimiter(streams [2]io.Writer) *limiter { return &limiter{streams: streams, head: headRows} }

// write takes the next bytes of a stream. The rows do not depend on how those are divided.
func (l *limiter) write(stream int, data []byte) {
	for len(data) > 0 {
		r := l.open[stream]
		if r == nil {
			r = &row{stream: stream, isShown: l.head > 0}
			l.open[stream] = r
			l.head = max(0, l.head-1)
		}

		n := 0
		for n < len(data) && !isFull(r.text, data[n]) {
			r.text = append(r.text, data[n])
			n++
		}
		if r.isShown {
			l.show(stream, data[:n])
		}

		data = data[n:]
		if len(data) > 0 || bytes.HasSuffix(r.text, []byte("\n")) {
			l.closeRow(stream)
		}
	}
}

// isFull reports whether a row ends before the next byte.
func isFull(text []byte, next byte) bool {
	n := len(text)
	return (n > 0 && text[n-1] == '\n') || (n >= rowBytes && utf8.RuneStart(next)) ||
		n >= rowBytes+utf8.UTFMax
}

var crashLine = regexp.MustCompile(`^(panic|fatal error|SIG[A-Z]+): `)

func (l *limiter) closeRow(stream int) {
	r := l.open[stream]
	l.open[stream] = nil
	startsCrash := stream == standardError && !l.hasCrash && crashLine.Match(r.text)

	if !r.isShown {
		r.isKept = startsCrash
		l.hold(r)
	}
	if startsCrash {
		l.hasCrash = true
		l.flush()
		l.head = crashRows
		if bytes.HasPrefix(r.text, []byte("fatal error: stack overflow")) {
			l.show(stream, []byte("Look for endless recursion. These are the innermost calls:\n"))
			l.head, l.isMuted = headRows, true
		}
	}
}

// keep takes text for standard output that cannot be omitted.
func (l *limiter) keep(text []byte) {
	if r := l.open[standardOutput]; r != nil {
		l.closeRow(standardOutput)
	}
	l.hold(&row{text: text, isKept: true})
}

// hold adds a row to the tail, and makes room.
func (l *limiter) hold(r *row) {
	l.tail = append(l.tail, r)
	if !r.isKept {
		l.held[r.stream]++
	}

	for len(l.tail) > 0 {
		switch first := l.tail[0]; {
		case first.isKept:
			l.tail = l.tail[1:]
			l.showKept(first)
		case l.held[standardOutput]+l.held[standardError] > tailRows || l.isMuted:
			l.omitRow()
		default:
			return
		}
	}
}

// omitRow drops the oldest row of the stream that has more. The streams are read in no certain
// order, so a flood in one must not push out the last words of the other, such as a log.Fatal's.
func (l *limiter) omitRow() {
	stream := standardOutput
	if l.held[standardError] > l.held[standardOutput] {
		stream = standardError
	}
	i := slices.IndexFunc(l.tail, func(r *row) bool { return r.stream == stream && !r.isKept })

	l.held[stream]--
	l.omitted.lines += bytes.Count(l.tail[i].text, []byte("\n"))
	l.omitted.bytes += len(l.tail[i].text)
	l.tail = slices.Delete(l.tail, i, i+1)
}

// flush shows the tail, and reports whether anything was omitted.
func (l *limiter) flush() (isCut bool) {
	for stream, r := range l.open {
		if r != nil {
			l.closeRow(stream)
		}
	}

	isCut = l.omitted.bytes > 0
	if isCut && !l.isMuted {
		l.endLine()
		note := fmt.Sprintf("[%d more lines of output (%d bytes) are omitted here]\n",
			l.omitted.lines, l.omitted.bytes)
		if l.omitted.lines == 0 {
			note = fmt.Sprintf("[%d more bytes of this line are omitted here]\n", l.omitted.bytes)
		}
		l.show(standardOutput, []byte(note))
	}
	for _, r := range l.tail {
		switch {
		case r.isKept:
			l.showKept(r)
		case isCut: // a notebook keeps the order of lines only within one stream
			l.show(standardOutput, r.text)
		default:
			l.show(r.stream, r.text)
		}
	}
	if isCut {
		l.endLine()
	}

	l.tail, l.held = nil, [2]int{}
	l.omitted.lines, l.omitted.bytes = 0, 0
	return isCut
}

// mute omits all that follows, except kept text and a crash.
func (l *limiter) mute() {
	const note = "[your code is still running, so only verdicts are shown from here on]\n"
	l.show(standardOutput, []byte(note))
	l.isMuted = true
	l.head = 0
}

func (l *limiter) showKept(r *row) {
	if l.omitted.bytes > 0 {
		l.endLine()
	}
	l.show(r.stream, r.text)
}

func (l *limiter) endLine() {
	if l.midLine {
		l.show(standardOutput, []byte("\n"))
	}
}

func (l *limiter) show(stream int, text []byte) {
	if len(text) == 0 {
		return
	}
	if stream == standardOutput {
		l.midLine = text[len(text)-1] != '\n'
	}
	_, _ = l.streams[stream].Write(text) // there is nobody to tell
}
