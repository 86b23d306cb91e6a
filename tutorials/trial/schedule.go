package trial

import (
	"math/rand/v2"

	"logbook/engine/lab/stage"
)

// A schedule is a sequence of steps. As with the lessons' small replica, a follower receives records only in a step
// that says so. A step that does not apply, such as restarting a broker that is up, is skipped, so that any part of a
// schedule is a schedule too.
type schedule []step

type step struct {
	action action
	broker stage.BrokerID
	value  string
}

type action int

const (
	actWrite   action = iota // the producer sends value with acks=all
	actCommit                // the same, and all followers fetch
	actResend                // the producer sends its last value again, unless that was acknowledged
	actFetch                 // one fetch response reaches broker
	actCatchUp               // broker fetches until it has caught up
	actKill                  // broker is killed
	actRestart               // broker starts again
	actRepair                // all brokers start and fetch; this ends every schedule
)

// These stand for whichever broker has the role when the step runs.
const (
	theLeader stage.BrokerID = -1 - iota
	firstFollower
	lastFollower
)

var (
	killLeader = kill(theLeader)
	resend     = step{action: actResend}
)

func write(value string) step        { return step{action: actWrite, value: value} }
func commit(value string) step       { return step{action: actCommit, value: value} }
func fetch(id stage.BrokerID) step   { return step{action: actFetch, broker: id} }
func catchUp(id stage.BrokerID) step { return step{action: actCatchUp, broker: id} }
func kill(id stage.BrokerID) step    { return step{action: actKill, broker: id} }
func restart(id stage.BrokerID) step { return step{action: actRestart, broker: id} }

// routes are the values of a random schedule, which writes at most three records under each leader.
var routes = []string{
	"DTW-ATL", "ORD-LGA", "BOS-DCA", "JFK-MIA", "LAX-SJC", "SEA-SFO", "DEN-PHX", "DFW-IAH", "MSP-MDW", "CLT-MCO", "SLC-LAS", "PDX-SAN",
	"AUS-BNA", "STL-TPA", "PHL-RDU",
}

// randomSchedule returns a schedule in which five leaders in turn take some writes, replicate them in part, and are killed.
// rejoin is the chance, in percent, that brokers which restart get to catch up before the next kill.
func randomSchedule(seed uint64, rejoin int) (s schedule) {
	rng := rand.New(rand.NewPCG(seed, 0))
	chance := func(percent int) bool { return rng.IntN(100) < percent }
	values := routes
	next := func() (value string) {
		value, values = values[0], values[1:]
		return value
	}
	down := 0
	for round := range 5 {
		if down == 2 || chance(30) {
			s, down = append(s, restart(1), restart(2), restart(3)), 0
			if chance(rejoin) {
				s = append(s, catchUp(firstFollower), catchUp(lastFollower))
			}
		}
		if chance(25) || (round == 0 && chance(70)) {
			s = append(s, commit(next()))
		}
		for range rng.IntN(3) {
			s = append(s, write(next()))
		}
		if down == 0 && chance(25) {
			s = append(s, fetch(firstFollower))
		}
		if chance(70 - 30*down) {
			s = append(s, fetch(lastFollower))
		}
		s, down = append(s, killLeader), down+1
	}
	return s
}
