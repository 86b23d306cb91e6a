package server

import (
	"logbook/engine/controller"
	"logbook/engine/service"
	"logbook/engine/wire"
)

func handleFailover(s *session, q wire.Failover, reply func(any, error)) {
	p := service.Partition{Topic: q.Topic, ID: q.Partition}
	done := func(f controller.FailoverResult, err error) {
		reply(wire.FailoverReply{
			Old:          wire.BrokerID(f.Old),
			New:          wire.BrokerID(f.New),
			LeaderEpoch:  f.LeaderEpoch,
			LogEndOffset: f.LogEndOffset,
			ISR:          toWireIDs(f.ISR),
		}, err)
	}

	switch svc := s.b.service; {
	case !q.Unclean:
		svc.Failover(p, done)
	case svc.Controller() != "quorum":
		reply(nil, badRequest("an unclean election needs the quorum controller, but this cluster "+
			"has the %s controller; start an in-sync replica instead", svc.Controller()))
	default:
		electUnclean(svc, p, done)
	}
}

func electUnclean(
	svc *service.Service, p service.Partition, done func(controller.FailoverResult, error),
) {
	if err := svc.Image().Check(p); err != nil {
		done(controller.FailoverResult{}, svc.AsError(err))
		return
	}

	old, _ := svc.Image().Assignment(p)
	svc.ElectUnclean(p, func(result controller.FailoverResult, err error) {
		if err != nil || result.New != 0 {
			done(result, err)
			return
		}

		// The controller has not said where the log ended, so this offset may count new records.
		a, _ := svc.Image().Assignment(p)
		result = controller.FailoverResult{
			Old: old.Leader, New: a.Leader, LeaderEpoch: a.LeaderEpoch, ISR: a.ISR,
		}
		svc.PartitionStatus(p, func(status service.PartitionStatus, err error) {
			for _, r := range status.Replicas {
				if r.Broker == a.Leader {
					result.LogEndOffset = r.Report.LogEndOffset
				}
			}
			done(result, err)
		})
	})
}
