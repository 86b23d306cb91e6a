package stage

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

// The operator matrix checks the rule under "Operator commands" in docs/guarantees.md. It runs each
// command in each incident, and compares the outcome with that of doing nothing.
func TestOperatorMatrix(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it simulates thousands of outages")
	previous := debug.SetGCPercent(2000) // the runs allocate much and keep little
	t.Cleanup(func() { debug.SetGCPercent(previous) })

	seen := map[string]bool{}
	for _, in := range incidents() {
		t.Run(in.String(), func(t *testing.T) {
			d := in.begin(t)
			class := in.kind + in.layout + d.class()
			if seen[class] {
				return
			}
			seen[class] = true

			control := d.finish(nil)
			t.Parallel()
			t.Run("follow-advice", in.followAdvice)
			for _, c := range in.commands() {
				t.Run(c.name, func(t *testing.T) { in.compare(t, c, control) })
			}
		})
	}
}

// These cases of the matrix each fail without one of the guards.
func TestOperatorCommands(t *testing.T) {
	for _, c := range []struct{ cause, incident, command string }{
		{"a copy is elected", "unclean,rf1,together,late@2", "drain@2"},
		{"a corrupt leader is replaced", "unclean,rf1,together,oldbit@2", "move-away"},
		{"an empty log beats a corrupt one", "unclean,rf2,inturn,newbit@2,wiped@3", "stop@2"},
		{"canceling drops a candidate", "default,moving,inturn2,wiped@2,late@4", "cancel"},
		{"canceling drops the last copy", "default,moving,inturn,wiped@2,wiped@3", "cancel"},
		{"recover creates a candidate", "default,rf2,together,wiped@2,cut@3", "recover@2"},
		{"recover overlooks a corrupt log", "default,rf2,together,wiped@2,newbit@3", "recover@2"},
		{"a move keeps a missing log", "default,rf2,alone,wiped@2,newbit@3", "shrink-to@2"},
		{"a move keeps gaps", "default,rf3,inturn,repaired@2,wiped@3,late@4", "drop@4"},
		{"a move breaks a tie", "default,rf2,inturn,repaired@2,repaired@3,late@3", "drain@2"},
		{"a candidate is forgotten", "flush,rf3,inturn,tail@2,late@3", "min-isr=1"},
		{"a short log is preferred", "flush,rf3,together,tail@2,late@3", "preferred"},
	} {
		t.Run(c.cause, func(t *testing.T) {
			t.Parallel()
			in := named(t, incidents(), c.incident)
			in.compare(t, named(t, in.commands(), c.command), in.begin(t).finish(nil))
		})
	}
}

func TestLowerMinISRWaitsForAHealthyLeader(t *testing.T) {
	d := newDrill(t, "default", "rf2")
	d.shutDown(3)
	d.flip(2, d.acked[1])
	d.consume()
	d.Advance(time.Second)
	require.Error(t, d.Service(2).Problem(drillPartition))

	require.NoError(t, d.call(set("min.insync.replicas", new("1"))))
	assert.Equal(t, []BrokerID{3}, d.assignment().Eligible)
	want := d.acked
	assert.Equal(t, want, d.finish(nil).served)
}

func named[T fmt.Stringer](t *testing.T, all []T, name string) T {
	i := slices.IndexFunc(all, func(v T) bool { return v.String() == name })
	require.NotEqual(t, -1, i, "the matrix has no %q", name)
	return all[i]
}

func (in incident) compare(t *testing.T, c command, control outcome) {
	d := in.begin(t)
	got := d.finish(c.run)
	require.Equal(t, control.before, got.before, "the run is not deterministic")

	assert.Empty(t, in.harm(c, control, got),
		"error: %v\nbefore:  %s\nafter:   %s\nend:     %s\ncontrol: %s",
		got.err, got.before, got.after, got.end, control.end)
}

// harm says how a command broke the rule, or returns "".
func (in incident) harm(c command, control, got outcome) string {
	erased := without(control.stored, got.stored...)
	hidden := without(control.served, got.served...)
	refused := got.err != nil && !errors.Is(got.err, errNoAnswer)

	// The topic's setting accepts a loss whenever its last in-sync replica stops leading.
	accepted := c.acceptsLoss ||
		in.kind == "unclean" && got.unclean && slices.Contains(c.stops, got.soleLeader)

	// A move does not verify the replicas that it keeps. If they all have undetected corruption,
	// the corrupt records are lost, and the others wait for a repair.
	unverified := len(c.keeps) > 0 && len(without(c.keeps, in.victims("oldbit")...)) == 0
	if unverified {
		erased = without(erased, got.flipped...)
	}

	// A command that reads the log may find such corruption, to which the cluster then reacts.
	detected := c.reads && len(in.victims("oldbit")) > 0

	switch {
	case len(erased) > 0 && !accepted:
		return fmt.Sprintf("erased %d records", len(erased))
	case refused && !detected && got.after != control.after:
		return "changed something despite its error"
	case unverified:
	case control.unclean && c.name == "unset-unclean": // the operator chose to wait instead
	case control.online && !control.unclean && !got.online:
		return "left the partition offline"
	case len(hidden) > 0 && !accepted:
		return fmt.Sprintf("hid %d records", len(hidden))
	case got.lostLater && !control.lostLater:
		return "lost a later write"
	}
	return ""
}

func without[T comparable](all []T, some ...T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return slices.Contains(some, v) })
}
