package coordinator

import "logbook/engine/internal/schedule"

// Coordinated describes the groups that this broker coordinates, in name order and up to the given limit, and also
// reports their total number. It omits groups that move to another coordinator during the call.
func (s *Coordinator) Coordinated(limit int, done func(groups []GroupDescription, all int)) {
	s.shards.listNames(func(names []string, _ error) {
		all := len(names)
		names = names[:min(limit, all)]
		if len(names) == 0 {
			done(nil, all)
			return
		}
		found := make([]*GroupDescription, len(names))
		latch := schedule.NewLatch(len(names))
		for i, name := range names {
			s.shards.describe(name, func(d GroupDescription, err error) {
				if err == nil {
					found[i] = &d
				}
				latch.CountDown(func() {
					var groups []GroupDescription
					for _, d := range found {
						if d != nil {
							groups = append(groups, *d)
						}
					}
					done(groups, all)
				})
			})
		}
	})
}
