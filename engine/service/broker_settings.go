package service

import (
	"math"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
)

// BrokerSetting is a setting of a broker that can be changed while it runs.
type BrokerSetting struct {
	Name, Doc string
	Started   int64 // the value that this broker was started with
}

// BrokerSettings lists the dynamic broker settings with their startup values.
func (s *Service) BrokerSettings() []BrokerSetting {
	rate := s.cfg.CatchUpRate
	if rate <= 0 {
		rate = math.MaxInt64
	}
	return []BrokerSetting{
		{metadata.CleanerBackoff, "milliseconds between retention and compaction runs (LOGBOOK_MAINTAIN_EVERY)", s.cfg.MaintainEvery.Milliseconds()},
		{metadata.OffsetsRetention, "minutes until the committed offsets of an empty group expire; 2147483647 means never", math.MaxInt32},
		{metadata.ReplicationRate, "throttle for out-of-sync replicas in bytes per second (LOGBOOK_CATCH_UP_RATE)", rate},
		{metadata.MaxTransaction, "maximum transaction.timeout.ms that a producer may request", coordinator.MaxTransaction.Milliseconds()},
	}
}

// ChangeBroker changes settings of a broker while it runs.
//
// Errors: BadRequest, Unavailable.
func (s *Service) ChangeBroker(change controller.BrokerSettingsChange, done func(error)) {
	s.submitCommand(Command{ChangeBroker: &change}, func(_ controller.FailoverResult, err error) { done(err) })
}

func (s *Service) catchUpRate() int64 {
	if v := s.view.Load(); v != nil { // there is no metadata snapshot yet while the broker opens its replicas at startup
		if rate, ok := v.image.BrokerSetting(s.cfg.ID, metadata.ReplicationRate); ok {
			return rate
		}
	}
	return s.cfg.CatchUpRate
}
