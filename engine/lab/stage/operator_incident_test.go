package stage

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"logbook/engine/topic"
)

// Brokers 2 to 4 hold the replicas. Broker 1 is the only voter, so no outage costs the quorum.
const (
	adminBroker  BrokerID = 1
	spareBroker           = adminBroker
	absentBroker BrokerID = 5 // a move to it stalls until the incident is over
)

var topicKinds = map[string]topic.Settings{
	"default": {},
	"flush":   {"flush.ms": "600000"},
	"unclean": {"unclean.leader.election.enable": "true"},
	"compact": {"cleanup.policy": "compact"},
}

// In the layout "moving", the partition is on its way from brokers 2 and 3 to 4 and absentBroker.
var layouts = map[string][]BrokerID{
	"rf1": {2}, "rf2": {2, 3}, "rf3": {2, 3, 4}, "moving": {2, 3, 4},
}

// An incident is an outage that may damage replicas, and from which one broker may return late.
type incident struct {
	kind, layout, outage string
	damage               []damage
	late                 BrokerID
	cut                  bool // the late broker keeps running, cut off from the others
}

type damage struct {
	how    string // see drill.damage
	victim BrokerID
}

func (in incident) String() string {
	name := fmt.Sprintf("%s,%s,%s", in.kind, in.layout, in.outage)
	for _, d := range in.damage {
		name += fmt.Sprintf(",%s@%d", d.how, d.victim)
	}

	switch {
	case in.cut:
		name += fmt.Sprint(",cut@", in.late)
	case in.late != 0:
		name += fmt.Sprint(",late@", in.late)
	}
	return name
}

// victims returns the brokers with the given damage, or with any if how is empty.
func (in incident) victims(how string) (ids []BrokerID) {
	for _, d := range in.damage {
		if how == "" || d.how == how {
			ids = append(ids, d.victim)
		}
	}
	return ids
}

func incidents() (all []incident) {
	for _, kind := range slices.Sorted(maps.Keys(topicKinds)) {
		for _, layout := range slices.Sorted(maps.Keys(layouts)) {
			for _, damage := range damages(layouts[layout]) {
				for _, outage := range []string{"alone", "together", "inturn", "inturn2"} {
					all = append(all, incident{kind, layout, outage, damage, 0, false})
					for _, late := range layouts[layout] {
						all = append(all, incident{kind, layout, outage, damage, late, false})
						all = append(all, incident{kind, layout, outage, damage, late, true})
					}
				}
			}
		}
	}
	return slices.DeleteFunc(all, incident.isRedundant)
}

// damages lists no damage, each kind on each replica, and pairs on the leader and one follower.
func damages(ids []BrokerID) [][]damage {
	all := [][]damage{nil}
	for _, how := range []string{"wiped", "oldbit", "newbit", "repaired", "tail"} {
		for _, id := range ids {
			all = append(all, []damage{{how, id}})
		}
	}
	if len(ids) == 1 {
		return all
	}

	for _, pair := range [][2]string{
		{"wiped", "wiped"}, {"wiped", "newbit"}, {"newbit", "wiped"}, {"repaired", "wiped"},
		{"repaired", "repaired"}, {"oldbit", "wiped"}, {"tail", "wiped"}, {"tail", "tail"},
	} {
		all = append(all, []damage{{pair[0], ids[0]}, {pair[1], ids[1]}})
	}
	return all
}

// isRedundant reports whether an incident cannot happen, or differs from another in nothing that
// an election or a move looks at.
func (in incident) isRedundant() bool {
	victims := in.victims("")
	moving := in.layout == "moving"
	return len(in.victims("tail")) > 0 && in.kind != "flush" ||
		in.cut && slices.Contains(victims, in.late) ||
		in.outage == "inturn2" && !moving ||
		in.outage == "alone" && (moving || len(victims) > 0 && victims[0] != 2) ||
		in.outage != "together" && in.layout == "rf1" ||
		in.kind == "compact" && (moving || in.cut || len(victims) > 1)
}

// begin plays an incident up to the moment at which the operator acts.
func (in incident) begin(t *testing.T) *drill {
	ids := layouts[in.layout]
	d := newDrill(t, in.kind, in.layout)
	if len(in.victims("repaired")) > 0 {
		d.patience += repairedLeaderDelay
		if in.late != 0 && d.assignment().Leader == in.damage[0].victim {
			d.lateBy = repairedLeaderDelay
		}
	}

	fail := func(some ...BrokerID) {
		for _, id := range some {
			if in.cut && id == in.late {
				d.Cut(id)
			} else if id != 0 && d.Up(id) {
				d.KillProcess(id)
			}
		}
	}
	switch in.outage {
	case "alone":
		fail(ids[0], in.late)
		fail(in.victims("")...)
	case "together":
		fail(adminBroker)
		fail(ids...)
	case "inturn", "inturn2": // the followers in either order, and then the leader
		followers := slices.Clone(ids[1:])
		if in.outage == "inturn" {
			slices.Reverse(followers)
		}
		for _, id := range followers {
			fail(id)
			d.Until(func() bool { return !slices.Contains(d.ISR(drillPartition), id) })
			d.write(3)
		}
		fail(ids[0])
	}

	for _, damage := range in.damage {
		d.damage(damage.victim, damage.how)
	}
	d.Start(adminBroker)
	for _, id := range without(ids, in.late) {
		d.Start(id)
	}
	d.Advance(2 * time.Second)
	return d
}
