package stage

import (
	"encoding/binary"
	"io"
	"math/rand/v2"
	"time"
)

// chance is everything that Options.Seed varies.
type chance struct {
	stage   *rand.Rand // nil without a seed
	user    *rand.Rand // separate, so that a caller's draws change no latency
	isDrawn bool       // the caller has asked for user

	lastArrival map[[2]BrokerID]time.Duration // by sender and receiver
}

func newChance(seed int) chance {
	c := chance{user: rand.New(newSource(seed, 'u', 0, 0))}
	if seed != 0 {
		c.stage = rand.New(newSource(seed, 's', 0, 0))
		c.lastArrival = map[[2]BrokerID]time.Duration{}
	}
	return c
}

// newSource returns one of a seed's independent streams of random numbers.
func newSource(seed int, purpose, broker, incarnation byte) *rand.ChaCha8 {
	key := [32]byte{broker, incarnation, purpose}
	binary.LittleEndian.PutUint64(key[8:], uint64(seed))
	return rand.NewChaCha8(key)
}

// Rand returns random numbers that follow Options.Seed, with which to choose a fault or its time:
//
//	s.Advance(s.Rand().N(time.Second))
func (s *Stage) Rand() *rand.Rand {
	s.chance.isDrawn = true
	return s.chance.user
}

// brokerRandom returns the source of a broker's IDs and election timeouts.
func (s *Stage) brokerRandom(b *broker) io.Reader {
	return newSource(s.opt.Seed, 0, byte(b.id), byte(b.incarnation))
}

// latency returns the time that one message takes.
func (s *Stage) latency() time.Duration {
	if s.chance.stage == nil {
		return s.opt.Latency
	}
	return roundForPrinting(s.opt.Latency/2 + s.chance.stage.N(s.opt.Latency))
}

// linkLatency is latency for a message between brokers, which does not overtake an earlier one on
// the same connection.
func (s *Stage) linkLatency(from, to BrokerID) time.Duration {
	delay := s.latency() + s.rackLink(s.broker(from).rack, s.broker(to).rack).delay
	if s.chance.stage == nil {
		return delay
	}

	link := [2]BrokerID{from, to}
	s.chance.lastArrival[link] = max(s.chance.lastArrival[link], s.Now()+delay)
	return s.chance.lastArrival[link] - s.Now()
}

// stagger lets time pass between the starts of two brokers. Brokers whose timers tick together
// split their votes in elections far more often than real ones. The default stage keeps that, since
// saved notebooks show its runs.
func (s *Stage) stagger() {
	const raftTicksPerSession = 20

	if s.chance.stage != nil {
		s.pause(HealthEvery)
	} else if s.opt.SessionTimeout != defaultSessionTimeout {
		s.Advance(roundForPrinting(s.opt.SessionTimeout / time.Duration(raftTicksPerSession*len(s.brokers))))
	}
}

// pause runs a seeded cluster for a random time below limit. Without such pauses, a fault would hit
// the brokers' timers at the same point of their periods in every run.
func (s *Stage) pause(limit time.Duration) {
	if s.chance.stage != nil {
		s.Advance(roundForPrinting(s.chance.stage.N(limit)))
	}
}

// roundForPrinting drops the nanoseconds of a random time, unless nothing else would be left.
func roundForPrinting(d time.Duration) time.Duration {
	if d < time.Microsecond {
		return max(d, 1)
	}
	return d.Round(time.Microsecond)
}
