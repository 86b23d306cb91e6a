package playground

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/internal/testkit/testmode"
)

func TestLostRecordComesBack(t *testing.T) {
	s := newSession(start(t, "unclean-election", false).Scenario, false)
	require.NoError(t, s.Play("produce:1:all wait:200 kill:3 wait:1500 produce:1:all wait:200 "+
		"kill:1 kill:2 start:3 wait:3000"))
	assert.Contains(t, s.lastFrame().Verdict.Text, "b was acknowledged with acks=all and is lost")

	require.NoError(t, s.Play("kill:3 wait:200 start:1 start:2 wait:4265"))
	const want = "Record b was lost, and came back when broker 1, which still had it, became leader."
	assert.Equal(t, &animation.Verdict{Kind: "past", Text: want}, s.lastFrame().Verdict)
	assert.Contains(t, s.exportTest(), "// "+want)
	assert.NotContains(t, s.exportTest(), "is lost")
	checkCaptions(t, s)
}

func TestLostRecordIsStillInFlight(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("produce:0:1 wipe:1 wait:20"))
	assert.Contains(t, s.lastFrame().Verdict.Text, "already left reached brokers 2 and 3")

	require.NoError(t, s.Play("wait:2000"))
	assert.Contains(t, s.lastFrame().Verdict.Text, "came back")
	checkCaptions(t, s)
}

func TestVerdictNamesEveryLostRecord(t *testing.T) {
	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("isolate:1 produce:1:1 produce:1:1 produce:1:1 wait:3000"))
	assert.Regexp(t, `^Record c .* is lost: .*\. Also lost: a and b\.$`, s.lastFrame().Verdict.Text)
	checkCaptions(t, s)
}

func TestDivergenceEnds(t *testing.T) {
	s := start(t, "kip-279", false)
	assert.Contains(t, s.lastFrame().Verdict.Text, "have diverged")

	require.NoError(t, s.Play("kill:2 wait:2000"))
	assert.Contains(t, s.lastFrame().Verdict.Text, "still differ")

	require.NoError(t, s.Play("start:2 wait:2500"))
	assert.Contains(t, s.lastFrame().Verdict.Text, "have diverged")

	require.NoError(t, s.Play("wipe:2 wait:100"))
	assert.Contains(t, s.lastFrame().Verdict.Text, "diverged earlier")
}

func TestCaptionsOffTheGuidedPaths(t *testing.T) {
	for _, c := range []struct{ scenario, moves, want string }{
		{"sandbox-5", "produce:0:all wait:445 kill:3 wait:1960 wipe:1 wipe:2 start:1 start:2 start:3 wait:3000", "only an unclean election"},
		{"ghost-write", "produce:0:all kill:2 wait:4000", "the leader carried on"},
		{"ghost-write", "produce:0:all wait:200 kill:1 wait:4000", "while the producer is still waiting"},
		{"billed-twice", "lose-ack order wait:1500", "bills every copy that it reads"},
		{"billed-twice", "launch:1 lose-ack order wait:2500", "Each copy was billed"},
	} {
		s := newSession(start(t, c.scenario, false).Scenario, false)
		require.NoError(t, s.Play(c.moves))
		assert.Contains(t, strings.Join(captionOf(s.lastFrame()), ""), c.want)
		checkCaptions(t, s)
	}
}

// claims lists what a caption can say about the picture. Each function gets a frame and the
// submatches of the pattern, and reports whether the frame bears the claim out.
var claims = []struct {
	pattern string
	isTrue  func(f animation.Frame, m []string) bool
}{
	{`Record (\w) (?:was .* and )?is lost`, func(f animation.Frame, m []string) bool {
		onLeader := f.Leader != 0 && slices.Contains(holdersOf(f, m[1]), f.Leader)
		return writeOf(f, m[1]).State == lost && !onLeader
	}},
	{`Record (\w) .*no disk has a copy left`, func(f animation.Frame, m []string) bool {
		return holdersOf(f, m[1]) == nil
	}},
	{`Record (\w) was lost, and came back`, func(f animation.Frame, m []string) bool {
		return writeOf(f, m[1]).State != lost
	}},
	{`Record (\w) survives on (brokers? [^.]*)\.`, func(f animation.Frame, m []string) bool {
		return writeOf(f, m[1]).State != lost && m[2] == listBrokers(holdersOf(f, m[1]))
	}},
	{`Record (\w) was acknowledged`, func(f animation.Frame, m []string) bool {
		return writeOf(f, m[1]).Acknowledged
	}},
	{`got (\w+)(?: for|, but) (\w)\b`, func(f animation.Frame, m []string) bool {
		return writeOf(f, m[2]).Error == m[1]
	}},
	{`(\w) was never committed`, func(f animation.Frame, m []string) bool {
		return writeOf(f, m[1]).State != committed
	}},
	{`still waits for a response to (\w)`, func(f animation.Frame, m []string) bool {
		return !writeOf(f, m[1]).Acknowledged && writeOf(f, m[1]).Error == ""
	}},
	{`offset (\d+) holds (\w) on broker (\d) but (\w) on broker (\d)`, func(f animation.Frame, m []string) bool {
		return offsetOf(f.Brokers[number(m[3])-1].Log, m[2]) == number(m[1]) &&
			offsetOf(f.Brokers[number(m[5])-1].Log, m[4]) == number(m[1])
	}},
	{`offset (\d+) held`, func(f animation.Frame, m []string) bool {
		held := map[string]bool{}
		for _, b := range f.Brokers {
			if offset := number(m[1]); offset < len(b.Log) {
				held[b.Log[offset].Value] = true
			}
		}
		return len(held) < 2
	}},
	{`broker (\d) but \w on broker (\d), and both are in the ISR`, func(f animation.Frame, m []string) bool {
		return f.Leader == number(m[1]) && slices.Contains(f.Brokers[f.Leader-1].ISR, number(m[2]))
	}},
	{`[Ee]ach copy (?:is|was) billed`, func(f animation.Frame, _ []string) bool {
		log := f.App.Partitions[0].Log
		return !slices.ContainsFunc(log, func(e animation.Entry) bool { return e.Problem == duplicate && e.Processed == 0 })
	}},
	{`^The partition (has no leader|is offline)|no longer exists`, func(f animation.Frame, _ []string) bool {
		return f.App != nil || !slices.ContainsFunc(f.Brokers, func(b animation.Broker) bool {
			return f.Leader != 0 && b.Role == "leader"
		})
	}},
	{`ithout a controller quorum|too few voters|cannot vote yet`, func(f animation.Frame, _ []string) bool {
		return f.Controller.State == noQuorum
	}},
	{`[Bb]roker (\d),? (?:cannot be sure|has lost contact|cannot reach)`, func(f animation.Frame, m []string) bool {
		return f.App != nil || f.Leader == number(m[1])
	}},
	{`the partition has (\d)\.`, func(f animation.Frame, m []string) bool {
		return f.App != nil || len(f.Brokers[f.Leader-1].ISR) == number(m[1])
	}},
	{`Orders? ((?:\w(?:, | and )?)+) (?:is|are) never billed`, func(f animation.Frame, m []string) bool {
		orders := strings.Fields(strings.NewReplacer(",", "", " and ", " ").Replace(m[1]))
		return !slices.ContainsFunc(f.App.Consumers, func(c animation.Consumer) bool {
			return slices.ContainsFunc(c.Processed, func(w animation.Work) bool { return slices.Contains(orders, w.Value) })
		})
	}},
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // a pattern has matched them
	return n
}

func writeOf(f animation.Frame, value string) animation.Write {
	return f.Writes[strings.Index(valueNames, value)]
}

func holdersOf(f animation.Frame, value string) (ids []int) {
	for i, b := range f.Brokers {
		if offsetOf(b.Log, value) >= 0 {
			ids = append(ids, i+1)
		}
	}
	return ids
}

// checkCaptions compares the verdict and the stall of every frame with the frame's picture.
func checkCaptions(t *testing.T, s *Session) {
	t.Helper()
	for _, claim := range claims {
		pattern := regexp.MustCompile(claim.pattern)
		for _, f := range s.Recording.Frames {
			for _, text := range captionOf(f) {
				for _, m := range pattern.FindAllStringSubmatch(text, -1) {
					if !claim.isTrue(f, m) {
						t.Fatalf("at %g ms, the picture contradicts %q in %q\n%s", f.At, m[0], text, s.Link())
					}
				}
			}
		}
	}

	for _, f := range s.Recording.Frames {
		showsLoss := slices.ContainsFunc(f.Writes, func(w animation.Write) bool { return w.State == lost })
		if showsLoss && (f.Verdict == nil || f.Verdict.Kind == "past") {
			t.Fatalf("at %g ms, the caption omits a loss\n%s", f.At, s.Link())
		}
	}
}

func captionOf(f animation.Frame) (texts []string) {
	if f.Verdict != nil {
		texts = append(texts, strings.SplitAfter(f.Verdict.Text, ". ")...)
	}
	if f.Stall != nil {
		texts = append(texts, f.Stall.Text)
	}
	return texts
}

// checkOutlook lets the cluster come to rest. The caption may then promise no change, and must
// predict what becomes of a write.
func checkOutlook(t *testing.T, s *Session) {
	t.Helper()
	require.NoError(t, s.Play("wait:12000"))
	f := s.lastFrame()
	if s.explainControllerTrouble() != "" && f.Controller.State != noQuorum {
		return // slow brokers can keep the cluster changing, and each stall says so
	}
	require.False(t, s.stall.transient, "%v\n%s", f.Stall, s.Link())
	require.NotEqual(t, electing, f.Controller.State, s.Link())

	require.NoError(t, s.Play("produce:0:all wait:1000"))
	w := s.writes[len(s.writes)-1]
	switch {
	case f.Stall == nil:
		require.True(t, w.Acknowledged, "no stall is shown, but the write gets %q\n%s", w.Error, s.Link())
	case strings.Contains(f.Stall.Text, "Producers see"):
		require.Equal(t, f.Stall.Error, w.Error, "%s\n%s", f.Stall.Text, s.Link())
	default:
		require.False(t, w.Acknowledged, "%s\n%s", f.Stall.Text, s.Link())
	}
}

// checkRepair ends every fault. An offline partition must then get the leader that the caption has
// promised, with the setting that it names, and no other.
func checkRepair(t *testing.T, s *Session) {
	t.Helper()
	before := s.lastFrame().Stall
	if before == nil || !strings.Contains(before.Text, "offline") {
		return
	}

	for id := 1; id <= len(s.brokers); id++ {
		require.NoError(t, s.Play(fmt.Sprintf("start:%d reconnect:%[1]d fast:%[1]d", id)))
	}
	require.NoError(t, s.Play("wait:8000"))
	require.Equal(t, strings.Contains(before.Text, "waits for"), s.hasLeader(), "%s\n%s", before.Text, s.Link())

	require.NoError(t, s.Play("set:"+uncleanElection+":true wait:4000"))
	require.Equal(t, !strings.Contains(before.Text, "none can lead"), s.hasLeader(), "%s\n%s", before.Text, s.Link())
}

// playFewMoves makes n random moves that the scenario allows, with random pauses between them.
func playFewMoves(t *testing.T, s *Session, rng *rand.Rand, n int) {
	t.Helper()
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	for goal := s.moves + n; s.moves < goal; {
		verb := pick("kill", "poweroff", "poweroff", "isolate", "slow", "wipe", "start", "start", "reconnect")
		move := fmt.Sprintf("%s:%d", verb, 1+rng.IntN(len(s.brokers)))
		switch k := rng.IntN(10); {
		case k < 3 || k < 6 && len(s.writes) == 0:
			move = "produce:" + pick("0", "0", "0", "2") + ":" + pick("0", "1", "1", "all", "all")
		case k == 3 && len(s.flights) > 0:
			move, _ = s.messageAction(pick("hold", "drop"), s.flights[rng.IntN(len(s.flights))].shown.ID)
		case verb == "wipe" && s.Scenario.Moves > 0:
			continue
		}
		require.NoError(t, s.Play(move+" wait:"+pick("0", "0", "0", "5", "20", "200", "1500")))
	}
}

// checkChallenge plays a challenge at random. It must end with a verdict that is true and final.
func checkChallenge(t *testing.T, seed uint64) {
	s := newSession(challenges[int(seed)%len(challenges)], false)
	playFewMoves(t, s, rand.New(rand.NewPCG(seed, 1)), s.Scenario.Moves)
	require.NoError(t, s.Play("wait:15000"))
	checkCaptions(t, s)

	wins := func(w animation.Write) bool {
		switch s.Scenario.Name {
		case "ghost-write":
			return w.Error != "" && w.State == committed
		case "lose-acks-all":
			return w.Acks == "all" && w.Acknowledged && w.State == lost
		}
		return w.Acknowledged && w.State == lost
	}
	want := "missed"
	if slices.ContainsFunc(s.Recording.Frames, func(f animation.Frame) bool { return slices.ContainsFunc(f.Writes, wins) }) {
		want = "solved"
	}

	var verdicts []string
	for _, e := range s.Recording.Events {
		if e.Kind == "solved" || e.Kind == "missed" {
			verdicts = append(verdicts, e.Kind)
		}
	}
	require.Equal(t, []string{want}, verdicts, s.Link())
	require.Equal(t, want, s.lastFrame().Verdict.Kind, s.Link())

	if len(s.writes) == 1 && strings.Contains(s.lastFrame().Verdict.Text, "The fault must come while") {
		isWaiting := false
		for _, e := range s.Recording.Events {
			isWaiting = e.Kind == "write" || (isWaiting && !strings.Contains(e.Text, "acknowledges"))
			require.False(t, isWaiting && e.Kind == "fault", "the fault came in time\n%s", s.Link())
		}
	}
}

// checkTakeOver follows a scenario's script for some steps, and then makes random moves.
func checkTakeOver(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 2))
	all := slices.Concat(replicationIncidents, sandboxes)
	s := newSession(all[int(seed)%len(all)], rng.IntN(4) == 0)
	for _, step := range s.Scenario.steps[:rng.IntN(len(s.Scenario.steps)+1)] {
		require.NoError(t, s.Play(step.under(s.safe).script))
	}

	playFewMoves(t, s, rng, 2+rng.IntN(10))
	checkOutlook(t, s)
	checkRepair(t, s)
	checkCaptions(t, s)
}

// checkAftermath takes brokers away one by one at the end of a scenario, and brings some back. Random
// moves of all kinds seldom leave a controller running without the partition's replicas.
func checkAftermath(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 3))
	names := []string{"kip-279", "sandbox-5", "kip-966", "unclean-election"}
	s := start(t, names[int(seed)%len(names)], rng.IntN(4) == 0)
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	order := rng.Perm(3)[:1+min(2, rng.IntN(6))]
	for _, i := range order {
		require.NoError(t, s.Play(fmt.Sprintf("%s:%d wait:%s", pick("kill", "wipe"), i+1, pick("0", "2000"))))
	}
	for _, i := range order[:min(len(order), 1+rng.IntN(5))] {
		require.NoError(t, s.Play(fmt.Sprintf("start:%d wait:%s", i+1, pick("0", "2000"))))
	}
	checkOutlook(t, s)
	checkRepair(t, s)
	checkCaptions(t, s)
}

func checkSeeds(t *testing.T, first, end uint64) {
	for seed := first; seed < end; seed++ {
		t.Run(fmt.Sprint("challenge ", seed), func(t *testing.T) { checkChallenge(t, seed) })
		t.Run(fmt.Sprint("take-over ", seed), func(t *testing.T) { checkTakeOver(t, seed) })
	}
}

func TestCaptionsOfRandomMoves(t *testing.T) { checkSeeds(t, 0, 3) }

func TestCaptionsOfManyRandomMoves(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "many simulations")
	checkSeeds(t, 3, 300)
	for seed := range uint64(80) {
		t.Run(fmt.Sprint("aftermath ", seed), func(t *testing.T) { checkAftermath(t, seed) })
	}
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("long ", seed), func(t *testing.T) {
			checkCaptions(t, playRandomly(t, seed, false))
			checkCaptions(t, playAppRandomly(t, seed, seed%2 == 0))
		})
	}
}
