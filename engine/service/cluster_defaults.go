package service

import (
	"maps"
	"slices"
	"strings"

	"logbook/engine/controller"
	"logbook/engine/replica"
)

// DefaultReplication returns the default replication factor for new topics.
func (s *Service) DefaultReplication() int { return min(s.cfg.Replication, len(s.Brokers())) }

// initClusterSettings stores the initial cluster-wide settings (Config.NewCluster) if the cluster is new. It runs
// before the first topic is created, so that the settings apply to every topic.
//
// Errors: BadRequest, Unavailable.
func (s *Service) initClusterSettings(done func(error)) {
	if len(s.cfg.NewCluster) == 0 || s.CaughtUp() && !controller.IsNew(s.Image()) {
		done(nil)
		return
	}
	change := controller.BrokerSettingsChange{Settings: map[string]*string{}, OnlyNew: true}
	for name, v := range s.cfg.NewCluster {
		change.Settings[name] = &v
	}
	s.ChangeBroker(change, done)
}

// initClusterWhenReady stores a new cluster's initial settings, retrying until a controller is available. For an
// existing cluster, it only warns if some of those settings are unset.
func (s *Service) initClusterWhenReady() {
	if len(s.cfg.NewCluster) == 0 {
		return
	}
	if !s.CaughtUp() || controller.IsNew(s.Image()) {
		s.initClusterSettings(func(error) { s.afterUnlessClosed(s.cfg.HealthEvery, s.initClusterWhenReady) }) // retry until there is a controller
		return
	}
	set := s.Image().BrokerSettings(replica.None)
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(s.cfg.NewCluster)), func(name string) bool { _, ok := set[name]; return ok })
	if len(missing) > 0 {
		s.logger.Warn("the cluster is not new and keeps its own defaults; change them with kafka-configs --entity-type brokers --entity-default",
			"not set", strings.Join(missing, ", "))
	}
}
