package service

import (
	"errors"
	"math"
	"time"

	"logbook/engine/controller"
	"logbook/engine/failure"
)

// coordinatorWait is how long an unclean election waits for the groups' coordinators. The outage
// that makes it necessary has often moved them too.
const coordinatorWait = 2 * time.Second

// ElectUnclean elects the most complete running replica of a partition without a healthy leader,
// and rewinds the groups that are beyond its log end. It needs the quorum controller. The result is
// zero if no logs were compared.
//
// Errors: UnknownPartition, LeaderAvailable, NoEligible, BadRequest (a group that reads p has
// members), Unavailable.
func (s *Service) ElectUnclean(p Partition, done func(controller.FailoverResult, error)) {
	s.submitCommand(Command{Elect: &controller.Election{Partition: p, Unclean: true}}, done)
}

// uncleanElection is an operator's election, on the broker of the active controller. It first asks
// for one that reuses no offsets. The refusal says where the groups must be for the next attempt.
type uncleanElection struct {
	s        *Service
	election controller.Election
	deadline time.Time // see coordinatorWait
	moved    bool      // a group may have been rewound
	done     func(controller.FailoverResult, error)
}

func (s *Service) runUncleanElection(e controller.Election, done func(controller.FailoverResult, error)) {
	e.GroupsAt = math.MaxInt64
	u := &uncleanElection{s: s, election: e, deadline: s.now().Add(coordinatorWait), done: done}
	u.elect()
}

func (u *uncleanElection) elect() {
	u.s.control.applyCommand(Command{Elect: &u.election}, func(result controller.FailoverResult, err error) {
		if reuse, ok := errors.AsType[*controller.ReuseError](err); ok {
			u.rewindGroups(reuse.From)
			return
		}
		u.finish(result, err)
	})
}

func (u *uncleanElection) rewindGroups(end int64) {
	s := u.s
	s.groups.RewindGroups(u.election.Partition, end, func(moved bool, err error) {
		u.moved = u.moved || moved
		switch {
		case err == nil:
			u.election.GroupsAt = end
			u.elect()
		case errors.Is(err, failure.Unavailable) && s.now().Before(u.deadline) && !s.isClosed():
			s.after(coordinatorRetry, u.elect)
		default:
			u.finish(controller.FailoverResult{}, err)
		}
	})
}

func (u *uncleanElection) finish(result controller.FailoverResult, err error) {
	if err != nil && u.moved {
		// This is no refusal, which would promise that nothing has changed.
		err = unavailable("the groups of %s may have been rewound, and would then read some "+
			"records again, but the election failed: %v", u.election.Partition, err)
	}
	u.done(result, u.s.wrapError(err))
}
