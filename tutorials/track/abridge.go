package track

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// How much abridge keeps at each end of the output, and of a line.
const (
	keptLines = 25
	keptBytes = 1000
)

// abridge omits the middle of long output, such as that of a print in an endless loop.
func abridge(output string) string {
	lines := strings.Split(output, "\n")
	if omitted := len(lines) - 2*keptLines; omitted > 1 {
		lines = slices.Replace(lines, keptLines, keptLines+omitted, fmt.Sprintf("[%d lines omitted]", omitted))
	}
	for i, line := range lines {
		if omitted := len(line) - 2*keptBytes; omitted > keptBytes {
			lines[i] = strings.ToValidUTF8(fmt.Sprintf("%s [%d bytes omitted] %s", line[:keptBytes], omitted, line[keptBytes+omitted:]), "")
		}
	}
	return strings.Join(lines, "\n")
}

// These match the judge's messages about a check that it abandoned, and about the checks that follow.
var (
	hangMessage = regexp.MustCompile(`(timed out after|used more than) .*: look for an infinite loop.*`)
	skipMessage = regexp.MustCompile(`not tried: .*`)
)

// slowOutput is the number of printed bytes from which a broker may miss a client's deadline.
const slowOutput = 1 << 20

// checkMessage returns what to show of a check's output. An abandoned loop goes on printing, so its lines can surround
// the judge's message, and turn up in checks that never ran.
func checkMessage(state State, output string) string {
	if skipped := skipMessage.FindString(output); state == NotBegun && skipped != "" {
		return skipped
	}
	if at := hangMessage.FindStringIndex(output); at != nil {
		output = output[:at[1]]
	} else if state == Failing && len(output) > slowOutput {
		output = fmt.Sprintf("%s\nyour code printed %d MiB, which can cause a timeout: "+
			"remove debugging prints", strings.TrimSpace(output), len(output)>>20)
	}
	return abridge(strings.TrimSpace(output))
}
