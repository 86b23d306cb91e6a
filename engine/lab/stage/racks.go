package stage

import (
	"fmt"
	"slices"
	"time"
)

// rackLink is the network between two racks.
type rackLink struct {
	delay time.Duration
	isCut bool
}

// InRack returns the brokers of a rack. It panics if Options.Racks does not have the rack.
func (s *Stage) InRack(rack string) (ids []BrokerID) {
	for _, b := range s.brokers {
		if b.rack == rack && rack != "" {
			ids = append(ids, b.id)
		}
	}
	if len(ids) == 0 {
		panic(fmt.Sprintf("stage: no broker is in rack %q; Options.Racks is %q", rack, s.opt.Racks))
	}
	return ids
}

// SetRackDelay adds a delay to each message between two racks, in both directions. It stands for
// their distance, so Heal keeps it.
func (s *Stage) SetRackDelay(a, b string, delay time.Duration) {
	if delay < 0 {
		panic(fmt.Sprintf("stage: the delay %v is negative; use 0 for none", delay))
	}
	s.changeRackLink(a, b).delay = delay
}

// CutRacks drops the messages between two racks until Heal is called. Both still reach other racks.
func (s *Stage) CutRacks(a, b string) {
	s.changeRackLink(a, b).isCut = true
	for _, x := range s.InRack(a) {
		for _, y := range s.InRack(b) {
			s.cut[[2]BrokerID{x, y}], s.cut[[2]BrokerID{y, x}] = true, true
		}
	}
}

func (s *Stage) changeRackLink(a, b string) *rackLink {
	if slices.Equal(s.InRack(a), s.InRack(b)) {
		panic(fmt.Sprintf("stage: both racks are %q; name two different racks", a))
	}

	s.resumeLoads()
	key := [2]string{min(a, b), max(a, b)}
	if s.rackLinks[key] == nil {
		s.rackLinks[key] = &rackLink{}
	}
	return s.rackLinks[key]
}

// rackLink returns a link without faults within a rack, and for a client that is in none.
func (s *Stage) rackLink(a, b string) rackLink {
	if link := s.rackLinks[[2]string{min(a, b), max(a, b)}]; link != nil {
		return *link
	}
	return rackLink{}
}
