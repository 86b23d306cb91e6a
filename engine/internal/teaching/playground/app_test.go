package playground

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/internal/testkit/testmode"
)

// summarizeApp returns each partition's log, with a bar at the committed offset and then its owner, and each
// consumer's processed orders and batch: "a|bc@1 / a(bc) ()".
func summarizeApp(f animation.Frame) string {
	var b strings.Builder
	for _, p := range f.App.Partitions {
		log := ""
		for _, e := range p.Log {
			log += e.Value
		}
		fmt.Fprintf(&b, "%s|%s@%d ", log[:p.Committed], log[len(log)-p.Lag:], p.Owner)
	}
	b.WriteString("/")
	for _, c := range f.App.Consumers {
		b.WriteString(" ")
		for _, w := range c.Processed {
			b.WriteString(w.Value)
		}
		fmt.Fprintf(&b, "(%s)", strings.Join(c.Batch, ""))
	}
	return b.String()
}

// Check the state after each step, so that the narration stays true.
func TestAppIncidents(t *testing.T) {
	for _, c := range []struct {
		name    string
		safe    bool
		states  []string
		verdict string
	}{
		{"billed-twice", false, []string{"a|@1 / a() ()", "a|b@1 / a(b) ()", "ab|b@1 / ab(b) ()", "abb|@1 / abb() ()"}, "Order b is stored more than once"},
		{"billed-twice", true, []string{"a|@1 / a() ()", "a|b@1 / a(b) ()", "ab|@1 / ab() ()", "ab|@1 / ab() ()"}, "exactly once"},
		{"vanished-orders", false, []string{"|abc@0 / () ()", "abc|@1 / (abc) ()", "abc|@0 / a() ()", "abc|@2 / a() ()"}, "Orders b and c are never billed"},
		{"vanished-orders", true, []string{"|abc@0 / () ()", "|abc@1 / (abc) ()", "|abc@0 / a() ()", "abc|@2 / a() abc()"}, "Order a is repeated"},
		{"endless-rebalance", false, []string{
			"|abcde@0 |f@0 / () ()", "|abcde@1 |f@2 / (abcde) (f)", "|abcde@0 f|@2 / abc(de) f()", "|abcde@2 f|@2 / abcde() fa(bcde)",
			"|abcde@1 f|@1 / abcdea(bcde) fabcde()",
		}, "Orders a, b, c, d and e are billed more than once"},
		{"endless-rebalance", true, []string{
			"|abcde@0 |f@0 / () ()", "|abcde@1 |f@2 / (ab) (f)", "ab|cde@1 f|@2 / abc(d) f()", "abcde|@1 f|@2 / abcde() f()", "abcde|@1 f|@2 / abcde() f()",
		}, "exactly once"},
	} {
		t.Run(fmt.Sprintf("%s/safe=%v", c.name, c.safe), func(t *testing.T) {
			s := start(t, c.name, c.safe)
			for _, e := range s.Recording.Events {
				t.Logf("%.0f %s", e.At, e.Text)
			}
			assert.Equal(t, c.states, afterEachStep(s, summarizeApp))
			assert.Equal(t, c.safe, len(s.Violations()) == 0)
			assert.Contains(t, eventTexts(s, "violation")+eventTexts(s, "solved"), c.verdict)
			assert.DirExists(t, "../../../../tutorials/"+s.Scenario.Lesson)
		})
	}
}

func TestAppVerdictsFollowTheRun(t *testing.T) {
	for _, c := range []struct{ name, moves, violation string }{
		{"billed-twice", "launch:1 order order wait:2000", ""},
		{"billed-twice", "order wait:15 kill:1 wait:3000", "Order a is stored more than once"},
		{"vanished-orders", "order launch:1 await-work:1 wait:400 crash:1 wait:100", ""},
		{"vanished-orders", "order launch:1 await-work:1 wait:100 crash:1", "Order a is never billed"},
		{"endless-rebalance", "order order order wait:300 launch:1 wait:3000", ""},
		{"endless-rebalance", "order order order order wait:300 launch:1 wait:3000", "billed more than once"},
	} {
		t.Run(c.name+" "+c.moves, func(t *testing.T) {
			scenario, err := findScenario(c.name)
			require.NoError(t, err)
			s := newSession(scenario, false)
			require.NoError(t, s.Play(c.moves))
			assert.Equal(t, c.violation == "", len(s.Violations()) == 0)
			assert.Contains(t, eventTexts(s, "violation"), c.violation)

			safe, notice, err := s.underOtherRule()
			require.NoError(t, err)
			assert.Equal(t, s.moves, safe.moves)
			assert.Contains(t, notice, "broken no guarantee")
		})
	}
}

func TestInvalidAppMoves(t *testing.T) {
	for link, want := range map[string]string{
		"sandbox/unsafe/order":                                "only in an application incident",
		"sandbox/unsafe/await-work:1":                         "only in an application incident",
		"billed-twice/safe/wipe:1":                            "not a move in an application incident",
		"billed-twice/safe/produce:0:1":                       "not a move in an application incident",
		"billed-twice/safe/order:1":                           "no partition 1",
		"billed-twice/safe/launch:3":                          "not a valid action",
		"billed-twice/safe/crash:1":                           "not running",
		"billed-twice/safe/launch:1,launch:1":                 "already running",
		"billed-twice/safe/await-work:1":                      "within 5 s",
		"billed-twice/safe/" + strings.Repeat("order:0,", 53): "limited to 52 orders",
	} {
		_, _, err := openLink("v1/" + link + "/00000000")
		assert.ErrorContains(t, err, want, "%.60s", link)
	}
}

// playAppRandomly applies random moves to an application incident.
func playAppRandomly(t *testing.T, seed uint64, safe bool) *Session {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	s := newSession(appIncidents[int(seed)%len(appIncidents)], safe)
	for range 30 {
		move := pick("order", "order order order", "order:0")
		switch n, consumer := rng.IntN(10), 1+rng.IntN(consumerCount); {
		case n < 3 && s.app.group.Status(consumer).Running():
			move = fmt.Sprint("crash:", consumer)
		case n < 5 && !s.app.group.Status(consumer).Running():
			move = fmt.Sprint("launch:", consumer)
		case n == 5 && !s.app.producer.DropsNextAck():
			move = "lose-ack"
		case n > 6 || len(s.app.orders) > 20:
			move = pick("kill", "poweroff", "isolate", "slow", "fast", "start", "start", "start", "reconnect", "reconnect") + ":" + pick("1", "2", "3")
		}
		require.NoError(t, s.Play(move+" wait:"+pick("0", "5", "15", "40", "200", "900")), "seed %d", seed)
	}
	return s
}

func checkRandomAppRun(t *testing.T, seed uint64) {
	s := playAppRandomly(t, seed, false)
	replayed, warning, err := openLink(s.Link())
	require.NoError(t, err, s.Link())
	require.Empty(t, warning, s.Link())
	require.Equal(t, s.Recording, replayed.Recording)

	// Under the safe rule, every order is stored once and billed once the faults end.
	s = playAppRandomly(t, seed, true)
	require.NoError(t, s.Play("start:1 start:2 start:3 reconnect:1 reconnect:2 reconnect:3 fast:1 fast:2 fast:3"))
	if !s.app.group.Status(1).Running() {
		require.NoError(t, s.Play("launch:1"))
	}
	for _, order := range s.app.orders {
		for s.app.timesBilled(order.Value) == 0 {
			require.NoError(t, s.Play("wait:500"), "order %s is never billed: %s", order.Value, s.actions)
		}
	}
	stored := 0
	for _, log := range s.app.logs {
		stored += len(log)
	}
	require.Len(t, s.app.orders, stored, s.Link())
	require.Empty(t, s.Violations(), s.Link())
}

func TestRandomAppRun(t *testing.T) { checkRandomAppRun(t, 0) }

func TestManyRandomAppRuns(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "many simulations")
	for seed := range uint64(18) {
		t.Run(fmt.Sprint(seed+1), func(t *testing.T) { checkRandomAppRun(t, seed+1) })
	}
}
