// Package flood keeps the prints in a learner's answer, which is called thousands of times or may loop forever, from
// burying a cell's verdict.
package flood

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

const (
	keptLines    = 50 // at each end of the output
	maxLineBytes = 2000
	endMarker    = "\x00end of output"
	fillTime     = 200 * time.Millisecond // for a printing loop to fill a pipe
)

var (
	redirecting sync.Mutex
	stalled     []*os.File // pipes on which abandoned loops block; the garbage collector would close them
)

// Limit calls run, and passes on only the first and last lines that are written to os.Stdout meanwhile. run reports
// whether it may have abandoned a goroutine. Standard error is left alone, since a crash must be able to report itself.
// So is the output of tests, which may share os.Stdout with parallel ones.
func Limit(run func() (abandoned bool)) {
	if flag.Lookup("test.run") != nil || !redirecting.TryLock() {
		run()
		return
	}
	defer redirecting.Unlock()
	redirect(&os.Stdout, run)
}

func redirect(file **os.File, run func() (abandoned bool)) {
	r, w, err := os.Pipe()
	if err != nil {
		run()
		return
	}
	original, abandoned := *file, false
	var copying sync.WaitGroup
	copying.Go(func() { copyEnds(original, r) })
	*file = w
	defer func() {
		fmt.Fprint(w, "\n"+endMarker+"\n")
		copying.Wait()
		if abandoned {
			stalled = append(stalled, r, w)
			time.Sleep(fillTime)
		} else {
			w.Close()
			r.Close()
		}
		*file = original
	}()
	abandoned = run()
}

// copyEnds copies the first lines as they arrive, and the last ones when it reads endMarker. It ends an unfinished line.
func copyEnds(to io.Writer, from io.Reader) {
	in := bufio.NewReaderSize(from, maxLineBytes)
	var tail []string
	count := 0
	add := func(line string) {
		count++
		if count <= keptLines {
			fmt.Fprintln(to, line)
		} else {
			tail = append(tail[max(0, len(tail)+1-keptLines):], line)
		}
	}
	blank := false // an empty line is held back, because it may be the one in front of endMarker
	for line := readLine(in); line != endMarker; line = readLine(in) {
		if blank {
			add("")
		}
		blank = line == ""
		if !blank {
			add(line)
		}
	}
	if omitted := count - 2*keptLines; omitted > 0 {
		fmt.Fprintf(to, "[%d lines omitted]\n", omitted)
	}
	for _, line := range tail {
		fmt.Fprintln(to, line)
	}
}

// readLine returns the start of the next line, or endMarker if there is none.
func readLine(in *bufio.Reader) string {
	start, more, err := in.ReadLine()
	line := string(start)
	if more {
		line += " [rest of line omitted]"
	}
	for more && err == nil {
		_, more, err = in.ReadLine()
	}
	if err != nil {
		return endMarker
	}
	return line
}
