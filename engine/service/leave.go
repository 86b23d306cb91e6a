package service

import (
	"time"

	"logbook/engine/controller"
)

// Leave starts a controlled shutdown. It transfers partition leadership, if the controller supports that, and tells
// the other brokers not to wait for this broker's replicas. Poll [Service.Left] to learn when the shutdown is
// complete.
func (s *Service) Leave() {
	s.leaving.Store(true)
	for _, id := range s.view.Load().brokers {
		if id != s.cfg.ID {
			_ = s.cfg.Send(id, Leaving{})
		}
	}
	s.stepController(func(now time.Time) []controller.Effect { return s.controller.Leave(now) })
}

// Left reports whether the controlled shutdown started by Leave is complete.
func (s *Service) Left() bool { return s.view.Load().left }
