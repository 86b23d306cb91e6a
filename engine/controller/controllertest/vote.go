package controllertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"logbook/engine/replica"
)

// Ballot is a Raft vote request together with the voter's state.
type Ballot struct {
	Term      int              // the highest term that the voter has seen
	VotedFor  replica.BrokerID // the voter's vote in Term, or None
	LastTerm  int              // term of the voter's last log entry, or 0 if its log is empty
	LastIndex int

	Candidate                             replica.BrokerID
	CandidateTerm                         int // the term of the election
	CandidateLastTerm, CandidateLastIndex int
}

// TestVote checks a Raft voting rule against random histories with elections, lost messages and partial replication.
// An entry of the leader's term is committed when a majority has it. The rule must
//
//   - elect at most one leader per term,
//   - never elect a member that lacks a committed entry, and
//   - elect an up-to-date candidate of a new term that reaches a majority, even a bare one.
//
// It first tries single ballots, also with logs and terms that the histories do not reach. The
// error describes one failure: a ballot if any fails, which is easier to follow, or a history.
func TestVote(grant func(Ballot) bool) error {
	if err := checkBallots(grant); err != nil {
		return err
	}
	return checkHistories(grant)
}

func checkHistories(grant func(Ballot) bool) error {
	for seed := uint64(1); seed <= 300; seed++ {
		p := newQuorumModel(seed, grant)
		for range 80 {
			if err := p.step(); err != nil {
				return fmt.Errorf("voting rule failed the random test with seed %d: %w", seed, err)
			}
		}
		if err := p.checkLiveness(); err != nil {
			return fmt.Errorf("voting rule failed the random test with seed %d: %w", seed, err)
		}
	}
	return nil
}

// quorumModel is a simplified in-memory Raft cluster for testing a voting rule.
type quorumModel struct {
	rng       *rand.Rand
	grant     func(Ballot) bool
	members   []*voter
	elected   map[int]replica.BrokerID // the leader elected in each term
	committed []int                    // term of each committed entry
	trace     []string
}

type voter struct {
	id   replica.BrokerID
	term int
	vote replica.BrokerID
	log  []int // the term of each entry
}

func newQuorumModel(seed uint64, grant func(Ballot) bool) *quorumModel {
	p := &quorumModel{rng: rand.New(rand.NewPCG(seed, 9)), grant: grant, elected: map[int]replica.BrokerID{}}
	for id := range replica.BrokerID(3 + 2*(seed%2)) {
		p.members = append(p.members, &voter{id: id + 1})
	}
	return p
}

func (p *quorumModel) step() error {
	m := p.members[p.rng.IntN(len(p.members))]
	if p.elected[m.term] == m.id && m.vote == m.id && p.rng.IntN(3) > 0 {
		p.replicateEntry(m)
		return nil
	}
	_, err := p.campaign(m, func(*voter) bool { return p.rng.IntN(3) > 0 })
	return err
}

func (m *voter) lastTerm() int {
	if len(m.log) == 0 {
		return 0
	}
	return m.log[len(m.log)-1]
}

// campaign starts an election in which c requests votes from the reachable members.
func (p *quorumModel) campaign(c *voter, reachable func(*voter) bool) (won bool, err error) {
	c.term++
	c.vote = c.id
	votes := []replica.BrokerID{c.id}
	for _, m := range p.members {
		if m == c || !reachable(m) {
			continue
		}
		b := Ballot{
			Term: m.term, VotedFor: m.vote, LastTerm: m.lastTerm(), LastIndex: len(m.log),
			Candidate: c.id, CandidateTerm: c.term, CandidateLastTerm: c.lastTerm(), CandidateLastIndex: len(c.log),
		}
		granted, err := ask(p.grant, b)
		if err != nil {
			return false, err
		}
		if c.term > m.term {
			m.term, m.vote = c.term, replica.None
		}
		if granted {
			m.vote = c.id
			votes = append(votes, m.id)
		}
	}
	p.tracef("in term %d, %d gets the votes of %v", c.term, c.id, votes)
	if len(votes) <= len(p.members)/2 {
		return false, nil
	}
	if other, ok := p.elected[c.term]; ok && other != c.id {
		return true, fmt.Errorf("members %d and %d were both elected in term %d:\n%s", other, c.id, c.term, p.recentTrace())
	}
	p.elected[c.term] = c.id
	if n := len(p.committed); len(c.log) < n || !slices.Equal(c.log[:n], p.committed) {
		return true, fmt.Errorf("a Raft leader must have every committed entry, but member %d was elected in term %d without a committed entry "+
			"(entry terms in its log: %v; in the committed log: %v); recent events:\n%s",
			c.id, c.term, c.log, p.committed, p.recentTrace())
	}
	return true, nil
}

// ask applies the voting rule. It reports a panic with its ballot, unless the value has a type of
// its own, as that of an unwritten exercise does.
func ask(grant func(Ballot) bool, b Ballot) (granted bool, err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case error, string:
			err = fmt.Errorf("grant(%+v) panics: %v", b, v)
		default:
			panic(v)
		}
	}()
	return grant(b), nil
}

// replicateEntry appends an entry on leader l and replicates its log to a random subset of members.
func (p *quorumModel) replicateEntry(l *voter) {
	l.log = append(l.log, l.term)
	have := []replica.BrokerID{l.id}
	for _, m := range p.members {
		if m != l && m.term <= l.term && p.rng.IntN(3) > 0 {
			if m.term < l.term {
				m.term, m.vote = l.term, replica.None
			}
			m.log = slices.Clone(l.log)
			have = append(have, m.id)
		}
	}
	p.tracef("%d appends entry %d of term %d, and %v have it", l.id, len(l.log), l.term, have)
	if len(have) > len(p.members)/2 {
		p.committed = slices.Clone(l.log)
	}
}

// checkLiveness checks that a leader is elected when all members reach each other.
func (p *quorumModel) checkLiveness() error {
	best := slices.MaxFunc(p.members, func(a, b *voter) int {
		if a.lastTerm() != b.lastTerm() {
			return a.lastTerm() - b.lastTerm()
		}
		return len(a.log) - len(b.log)
	})
	for _, m := range p.members {
		best.term = max(best.term, m.term)
	}
	won, err := p.campaign(best, func(*voter) bool { return true })
	if err == nil && !won {
		err = fmt.Errorf("no member can be elected: member %d lost the election despite an up-to-date log and a healthy network; recent events:\n%s",
			best.id, p.recentTrace())
	}
	return err
}

func (p *quorumModel) tracef(format string, args ...any) {
	p.trace = append(p.trace, "  "+fmt.Sprintf(format, args...))
}

// recentTrace returns the most recent events, for error messages.
func (p *quorumModel) recentTrace() string {
	var out strings.Builder
	for _, line := range p.trace[max(0, len(p.trace)-6):] {
		out.WriteString(line + "\n")
	}
	return out.String()
}
