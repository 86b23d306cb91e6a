package specialcmd

import (
	"strings"

	"github.com/janpfeifer/gonb/common"
	"github.com/janpfeifer/gonb/internal/goexec"
	"github.com/janpfeifer/gonb/internal/kernel"

	"logbook/internal/notebook/cells"
)

// Parse adds the lines of a cell's commands to taken. If runs is set, it executes the commands until
// one fails or is interrupted.
func Parse(
	request kernel.Message, s *goexec.State, runs bool, lines []string, taken common.Set[int],
) error {
	commands := cells.Split(strings.Join(lines, "\n")).Commands
	for _, c := range commands {
		for line := c.Line; line <= c.LastLine; line++ {
			taken.Insert(line - 1)
		}
	}
	if !runs {
		return nil
	}

	var prompts cellStatus
	for _, c := range commands {
		if err := executeCommand(request, s, c, &prompts); err != nil {
			s.PostExecuteCell() // or this cell's %test would apply to the next
			return err
		}
	}
	return nil
}

func executeCommand(request kernel.Message, s *goexec.State, c cells.Command, prompts *cellStatus) error {
	text := strings.TrimLeft(c.Text[1:], " \t")
	if c.Text[0] == '%' {
		return execSpecialConfig(request, s, text, prompts)
	}

	if err := execShell(request, s, text, prompts); err != nil {
		return err
	}
	_ = s.AutoTrack() // the next build reports a broken go.mod
	return nil
}

func splitCmd(command string) []string { return cells.Words(command) }
