package sim_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

var update = flag.Bool("update", false, "rewrite the trace hashes and diagrams, and replace counterexamples that no longer fail")

const examples = "../../testdata/sim"

func exampleFile(p sim.Promise) string {
	return filepath.Join(examples, strings.ReplaceAll(fmt.Sprintf("%s-%s-%s", p.Controller, p.Acks, p.Fault), " ", "-"))
}

// Some combinations of controller type, acks setting and fault are known to violate the delivery guarantees (see
// sim.Promises). Each must have a saved fault schedule that reproduces the violation, and a diagram. To regenerate
// them:
//
//	go test -tags exhaustive -run TestCounterexamples ./engine/sim -update
func TestCounterexamples(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	for _, p := range sim.Promises() {
		file := exampleFile(p)
		if p.Promised {
			assert.NoFileExists(t, file+".json", "a guaranteed row has a counterexample")
			continue
		}
		if *update && !redrawIfFailing(t, file) {
			findCounterexample(t, p, file)
		}
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			checkCounterexample(t, file)
		})
	}
}

// checkCounterexample replays a saved fault schedule and checks that it still violates a delivery guarantee. The
// diagram of the run must match the saved SVG file.
func checkCounterexample(t *testing.T, file string) {
	data, err := os.ReadFile(file + ".json")
	require.NoError(t, err)
	s, err := sim.DecodeSchedule(data)
	require.NoError(t, err)
	r, err := sim.Run(s)
	require.NoError(t, err)
	require.NotEmpty(t, r.Violations, "%s no longer leads to a violation", file)
	drawn, err := os.ReadFile(file + ".svg")
	require.NoError(t, err)
	require.Equal(t, string(drawn), r.Diagram, "the diagram changed; run with -update")
}

// redrawIfFailing replays a saved fault schedule and reports whether it still violates a delivery guarantee. If so, it
// regenerates the SVG diagram that is stored next to the schedule.
func redrawIfFailing(t *testing.T, file string) bool {
	data, err := os.ReadFile(file + ".json")
	if err != nil {
		return false // no counterexample has been saved for this case yet
	}
	s, err := sim.DecodeSchedule(data)
	require.NoError(t, err)
	r, err := sim.Run(s)
	require.NoError(t, err)
	if len(r.Violations) > 0 {
		require.NoError(t, os.WriteFile(file+".svg", []byte(r.Diagram), 0o644))
	}
	return len(r.Violations) > 0
}

func findCounterexample(t *testing.T, p sim.Promise, file string) {
	for first := uint64(1); first < 20_000; first += 200 {
		bad, err := sim.Seeds(p.Config, first, 200, nil)
		require.NoError(t, err)
		if len(bad) == 0 {
			continue
		}
		r, err := sim.Shrink(bad[0].Schedule)
		require.NoError(t, err)
		fmt.Printf("%s: seed %d, %d steps: %s\n", filepath.Base(file), r.Schedule.Config.Seed, len(r.Schedule.Steps), r.Violations[0])
		require.NoError(t, os.MkdirAll(examples, 0o755))
		require.NoError(t, os.WriteFile(file+".json", r.Schedule.Encode(), 0o644))
		require.NoError(t, os.WriteFile(file+".svg", []byte(r.Diagram), 0o644))
		return
	}
	t.Fatalf("no counterexample for %+v in 20,000 seeds", p)
}

// Tutorial 17 has a table of which configurations keep the delivery guarantees under which faults. The table must
// match the simulator's own list (sim.Promises), and show failed runs for exactly the unsafe configurations.
func TestTableInTheLesson(t *testing.T) {
	data, err := os.ReadFile("../../tutorials/17-chaos-lab/promises.md")
	require.NoError(t, err)
	_, rest, ok := strings.Cut(string(data), "<!-- table -->\n")
	require.True(t, ok)
	table, _, ok := strings.Cut(rest, "<!-- /table -->")
	require.True(t, ok)
	rows := strings.Split(strings.TrimSpace(table), "\n")
	require.Len(t, rows, 2+len(sim.Promises()), "paste what logbook sim table prints")
	for i, p := range sim.Promises() {
		cells := strings.Split(rows[2+i], " | ")
		require.Len(t, cells, 6, rows[2+i])
		require.Equal(t, []string{p.Controller, p.Acks, string(p.Fault)}, []string{strings.TrimPrefix(cells[0], "| "), cells[1], cells[2]})
		require.Equal(t, p.Promised, strings.HasPrefix(cells[3], "yes"), rows[2+i])
		require.Equal(t, p.Promised, strings.HasPrefix(cells[5], "0 "), rows[2+i])
	}
}
