package service

// runAsync runs blocking work in the background. It reports false, without running f, if the service is closed.
func (s *Service) runAsync(f func()) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch {
	case s.closed:
		return false
	case s.cfg.Go != nil:
		s.cfg.Go(f)
	default:
		s.running.Go(f)
	}
	return true
}

// runInline runs blocking work on the caller's goroutine, or passes it to Config.Go if that is set. It reports false,
// without running f, if the service is closed.
func (s *Service) runInline(f func()) bool {
	if s.cfg.Go != nil {
		return s.runAsync(f)
	}
	s.mu.RLock()
	if s.closed {
		s.mu.RUnlock()
		return false
	}
	done := s.running.Here()
	s.mu.RUnlock()
	defer done()
	f()
	return true
}

// runAlways runs f in the background, or on the caller's goroutine if the service is closed. Use it for work that must
// answer a request, even if only with an error.
func (s *Service) runAlways(f func()) {
	if !s.runAsync(f) {
		f()
	}
}
