package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/replica"
)

// An outage usually leaves several obstacles to a rewind. One refusal names them all, so that the
// operator does not have to find them one attempt at a time.

// joinObstacles combines the errors of several groups or coordinators. The result is Unavailable,
// and so worth a retry, only if they all are.
func joinObstacles(errs []error) error {
	code := failure.Unavailable
	var messages []string
	for _, err := range errs {
		if err == nil {
			continue
		}
		if !errors.Is(err, failure.Unavailable) {
			code = failure.BadRequest
		}
		if !slices.Contains(messages, err.Error()) {
			messages = append(messages, err.Error())
		}
	}

	if len(messages) == 0 {
		return nil
	}
	return &failure.Error{Code: code, Message: strings.Join(messages, "; ")}
}

// refuseRewind adds the steps that remove the obstacles to a result of joinObstacles.
func (s *Coordinator) refuseRewind(p Partition, obstacles error) error {
	e, ok := errors.AsType[*failure.Error](obstacles)
	if !ok {
		return obstacles
	}

	steps := []string{fmt.Sprintf("stop the consumers of %s", p.Topic)}
	if e.Code == failure.Unavailable || s.hasShortShard() {
		steps = append(steps,
			fmt.Sprintf("give %s enough replicas in sync, by starting the missing brokers, "+
				"with empty data directories where the disks are gone", GroupsTopic),
			fmt.Sprintf("if `logbook cluster status` lists partitions of %s without a leader, "+
				"accept a loss of commits with `logbook failover %[1]s --unclean`", GroupsTopic))
	}
	steps = append(steps, "try again when `logbook group describe` shows no members")

	return &failure.Error{Code: e.Code, Message: fmt.Sprintf(
		"groups could skip new records of %s: %s. First %s", p, e.Message, strings.Join(steps, "; then "))}
}

// hasShortShard reports whether a partition of GroupsTopic takes no writes. The expiry of a stopped
// member is one, so the member would stay for good.
func (s *Coordinator) hasShortShard() bool {
	for id, a := range s.host.Image().Topic(GroupsTopic).Partitions {
		needed := s.host.MinISR(Partition{Topic: GroupsTopic, ID: id}, len(a.Replicas))
		if a.Leader == replica.None || len(a.ISR) < needed {
			return true
		}
	}
	return false
}
