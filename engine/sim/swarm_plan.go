package sim

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// outagePlan adds restarts, disk faults and an operator's commands to a swarm test's schedule.
type outagePlan struct {
	cfg    Config
	victim int // the only broker that may lose data
	steps  []Step
	rng    *rand.Rand
}

func planOutages(c Config, steps []Step, victim int) []Step {
	p := &outagePlan{cfg: c, victim: victim, steps: steps}
	p.repeat(clusterRestart, 2, p.restartCluster)
	p.repeat(gracefulStop, 1, p.stopGracefully)
	p.repeat(offlineDamage, 4, func() { p.beforeVictimStarts("flip bit", 2*time.Millisecond) })
	p.repeat(offlineRepair, 1, func() { p.beforeVictimStarts("repair", time.Millisecond) })
	p.repeat(operatorCommands, 1, p.runCommands)
	p.repeat(reassignment, 3, p.reassign)
	p.repeat(diskErrors, 2, p.failDisk)
	p.repeat(crashPoints, 6, p.setCrashPoint)
	p.repeat(stoppedCompaction, 1, p.stopCompaction)
	p.repeat(randomCommands, 16, p.tryCommand)
	p.repeat(restoredLog, 1, p.planRestore)
	return p.steps
}

// repeat calls plan up to most times if the feature is enabled. Each feature has its own random
// stream, so disabling one leaves the steps of the others in place.
func (p *outagePlan) repeat(feature string, most int, plan func()) {
	if !p.cfg.has(feature) {
		return
	}

	stream := 100 + uint64(slices.Index(swarmFeatures, feature))
	p.rng = rand.New(rand.NewPCG(p.cfg.Seed, stream))
	for range 1 + p.rng.IntN(most) {
		plan()
	}
}

func (p *outagePlan) add(s Step) { p.steps = append(p.steps, s) }

func (p *outagePlan) upTo(d time.Duration) time.Duration {
	return between(p.rng, 0, d).Truncate(time.Millisecond)
}

func (p *outagePlan) anyReplica() int { return 1 + p.rng.IntN(swarmReplicas) }

// failure returns "crash" or "kill". With deferred fsync a power failure destroys data, so only the
// victim has one.
func (p *outagePlan) failure(id int) string {
	if p.cfg.has(powerFailure) && (id == p.victim || !p.cfg.has(deferredFlush)) {
		return "crash"
	}
	return "kill"
}

func (p *outagePlan) restartCluster() {
	at := p.upTo(p.cfg.Length * 3 / 4)
	stopping := time.Second >> p.rng.IntN(10)
	starting := 2 * time.Second >> p.rng.IntN(8)
	late := p.anyReplica()

	for id := 1; id <= p.cfg.Brokers; id++ {
		back := at + stopping + 300*time.Millisecond + p.upTo(starting)
		if id == late && p.cfg.has(lateBroker) {
			back += 2*time.Second + p.upTo(3*time.Second)
		}
		p.add(Step{At: at + p.upTo(stopping), What: p.failure(id), A: id})
		p.add(Step{At: back, What: "restart", A: id})
	}
}

// stopGracefully turns most kills into controlled shutdowns, and adds one.
func (p *outagePlan) stopGracefully() {
	for i, s := range p.steps {
		if s.What == "kill" && p.rng.IntN(4) > 0 {
			p.steps[i].What = "stop"
		}
	}

	at := p.upTo(p.cfg.Length)
	id := p.anyReplica()
	p.add(Step{At: at, What: "stop", A: id})
	p.add(Step{At: at + 100*time.Millisecond + p.upTo(2*time.Second), What: "restart", A: id})
}

func (p *outagePlan) beforeVictimStarts(what string, lead time.Duration) {
	for _, s := range p.steps {
		if s.What == "restart" && s.A == p.victim {
			p.add(Step{At: s.At - lead, What: what, A: s.A})
		}
	}
}

// runCommands has an impatient operator intervene after each outage.
func (p *outagePlan) runCommands() {
	for _, s := range p.steps {
		if s.What != "restart" || s.A > swarmReplicas {
			continue
		}
		p.add(Step{At: s.At, What: "recover", A: s.A})
		if p.rng.IntN(4) == 0 {
			p.add(Step{At: s.At + p.upTo(2*time.Second), What: "elect unclean", A: s.A})
		}
	}
}

// tryCommand adds any command, at any time. Half of them follow a restart, when the cluster is
// most fragile.
func (p *outagePlan) tryCommand() {
	at := p.upTo(p.cfg.Length)
	restarts := slices.DeleteFunc(slices.Clone(p.steps), func(s Step) bool { return s.What != "restart" })
	if len(restarts) > 0 && p.rng.IntN(2) == 0 {
		at = restarts[p.rng.IntN(len(restarts))].At + p.upTo(2500*time.Millisecond)
	}

	names := slices.Sorted(maps.Keys(swarmCommands))
	step := Step{
		At:   at,
		What: names[p.rng.IntN(len(names))],
		A:    p.anyReplica(),
		B:    p.anyReplica(),
		N:    p.rng.IntN(len(initialPartitions)),
	}
	if !swarmCommands[step.What].weakens || !p.losesDataAfter(at) {
		p.add(step)
	}
}

// losesDataAfter reports whether a broker may lose data that the cluster has not noticed by then.
func (p *outagePlan) losesDataAfter(at time.Duration) bool {
	return slices.ContainsFunc(p.steps, func(s Step) bool {
		switch s.What {
		case "flip bit", "crash during", "disk error", "full disk": // these can show at any later time
			return true
		case "crash", "lose disk":
			return s.At+noticeRecovery > at
		}
		return false
	})
}

// stopCompaction also has the operator check two replicas just before the third one fails.
func (p *outagePlan) stopCompaction() {
	if !p.cfg.has(compaction) {
		return
	}
	at := p.cfg.Length/4 + p.upTo(p.cfg.Length/2)
	p.add(Step{At: at, What: "stop compaction"})
	if !p.cfg.has(operatorCommands) {
		return
	}

	at += time.Second
	id := p.anyReplica()
	p.add(Step{At: at, What: "recover", A: id%swarmReplicas + 1})
	p.add(Step{At: at, What: "recover", A: (id+1)%swarmReplicas + 1})
	p.add(Step{At: at + p.upTo(20*time.Millisecond), What: "kill", A: id})
	p.add(Step{At: at + 2*time.Second, What: "restart", A: id})
}

func (p *outagePlan) reassign() {
	// A slow follower joins the ISR only once the clients stop, and they wait for the reassignment.
	if p.cfg.has(slowLink) {
		return
	}
	at := p.upTo(p.cfg.Length)
	p.add(Step{At: at, What: "move off and back", A: p.anyReplica(), N: p.rng.IntN(2)})
}

// failDisk makes the victim's disk fail for a while. A failed fsync can destroy data.
func (p *outagePlan) failDisk() {
	at := p.upTo(p.cfg.Length)
	what := []string{"disk error", "full disk"}[p.rng.IntN(2)]
	p.add(Step{At: at, What: what, A: p.victim})
	p.add(Step{At: at + p.upTo(3*time.Second), What: "disk well", A: p.victim})
}

func (p *outagePlan) setCrashPoint() {
	id := 1 + p.rng.IntN(p.cfg.Brokers)
	p.add(Step{
		At:   p.upTo(p.cfg.Length * 3 / 4),
		What: p.failure(id) + " during",
		A:    id,
		B:    p.rng.IntN(len(crashTriggers)),
		N:    p.rng.IntN(4 << p.rng.IntN(4)),
	})
}
