package stage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

const (
	drillDir            = "data/topics/orders/partition-000000"
	repairedLeaderDelay = 10 * time.Second // as in package node
)

var (
	drillPartition = Partition{Topic: "orders"}
	errNoAnswer    = errors.New("no answer yet")
)

// A drill is one run of an incident.
type drill struct {
	*Stage
	t       *testing.T
	sent    int
	acked   []string
	flipped []string // the values that have a flipped bit on some replica

	lateBy   time.Duration // how long the outage continues after the command
	patience time.Duration // how long the partition may then take to heal
}

// outcome is the result of a drill.
type outcome struct {
	err                error    // of the command
	before, after, end string   // the state around the command, and when the drill is over
	soleLeader         BrokerID // the leader before the command, if no follower was in sync

	served    []string // the acknowledged values that a consumer gets
	stored    []string // those that are in some replica's segments
	flipped   []string
	online    bool
	unclean   bool // there was an unclean election
	lostLater bool // a write that was acknowledged after the command is gone
}

// newDrill returns a healthy cluster whose partition has records in several segments.
func newDrill(t *testing.T, kind, layout string) *drill {
	ids := layouts[layout]
	origin := ids
	brokers := slices.Max(ids)
	if layout == "moving" {
		origin = ids[:2]
		brokers = absentBroker
	}

	d := &drill{t: t, patience: 4 * time.Second}
	d.Stage = Open(Options{Brokers: int(brokers), MinInSync: 2})
	d.leaveOneVoter()
	d.create(kind, origin)
	if layout == "moving" {
		d.shutDown(absentBroker)
		d.Advance(time.Second)
		require.NoError(t, d.call(move(ids[2], absentBroker)))
	}
	d.fill(ids)
	return d
}

func (d *drill) leaveOneVoter() {
	d.Until(func() bool { return d.admin().CaughtUp() })
	for _, b := range slices.Backward(d.brokers[1:]) {
		change := controller.MemberChange{Broker: b.id, Kind: controller.TakeVote}
		for d.call(func(d *drill, done func(error)) { d.admin().ChangeMember(change, done) }) != nil {
			d.Advance(HealthEvery)
			require.Less(d.t, d.Now(), d.waitLimit())
		}
	}
	d.Until(func() bool { return d.Active() == adminBroker && d.admin().ControllerProblem() == "" })
	d.Advance(HealthEvery)
}

func (d *drill) create(kind string, ids []BrokerID) {
	spec := controller.TopicSpec{
		Name: "orders", Partitions: 1, Replication: len(ids), Replicas: controller.Replicas{ids},
		Settings: topicKinds[kind].With(map[string]*string{"segment.ms": new("10")}),
	}
	require.NoError(d.t, d.call(func(d *drill, done func(error)) {
		d.admin().CreateTopic(spec, func(_ *metadata.Topic, err error) { done(err) })
	}))
}

// fill writes records, while the replicas roll and compact at different offsets.
func (d *drill) fill(ids []BrokerID) {
	d.UntilInSync(drillPartition, len(ids))
	d.Advance(HealthEvery)
	for _, id := range ids {
		d.write(3)
		d.Advance(20 * time.Millisecond)
		require.NoError(d.t, d.Service(id).Maintain())
	}

	d.write(3)
	require.Len(d.t, d.acked, d.sent)
}

func (d *drill) damage(id BrokerID, how string) {
	held := d.storedOn(id)
	old := held[1+len(d.flipped)] // a second victim loses another record
	switch how {
	case "wiped":
		d.Wipe(id)
	case "tail":
		d.PowerOff(id)
	case "oldbit": // in a closed segment, where only a read finds it
		d.flip(id, old)
	case "newbit": // the log does not open
		d.flip(id, held[len(held)-2])
	case "repaired":
		d.flip(id, old)
		d.repair(id)
	}
	require.Less(d.t, len(d.storedOn(id)), len(held), "records are damaged")
}

func (d *drill) flip(id BrokerID, value string) {
	d.flipped = append(d.flipped, value)
	for name := range d.segments(id) {
		d.broker(id).disk.Edit(name, func(data []byte) []byte {
			if at := bytes.Index(data, []byte(value)); at >= 0 {
				data[at] ^= 1
			}
			return data
		})
	}
}

func (d *drill) repair(id BrokerID) {
	plan, err := commitlog.PlanRepair(d.broker(id).disk, drillDir, nil)
	require.NoError(d.t, err)
	require.NoError(d.t, plan.Apply())
}

// finish runs a command, brings every broker back, and waits until the partition has healed or
// every timeout has passed.
func (d *drill) finish(run action) outcome {
	o := outcome{before: d.state(), flipped: d.flipped}
	if a := d.assignment(); len(a.ISR) == 1 {
		o.soleLeader = a.Leader
	}

	earlier := d.acked
	end := d.Now() + time.Second/2
	if run != nil {
		o.err = d.call(run)
	}
	d.Advance(max(0, end-d.Now()))
	o.after = d.state()
	d.write(1)
	d.Advance(d.lateBy)

	d.Heal()
	for _, b := range d.brokers {
		d.Start(b.id)
	}
	for end := d.Now() + d.patience; d.Now() < end; {
		d.Advance(time.Second / 4)
		o.served, o.online = d.consume()
		if a := d.assignment(); o.online && a.Target == nil && len(a.ISR) == len(a.Replicas) {
			break
		}
	}

	later := d.acked[len(earlier):]
	o.lostLater = o.online && len(without(later, o.served...)) > 0
	o.served = without(earlier, without(earlier, o.served...)...)
	o.stored = without(d.storedOn(d.assignment().Replicas...), later...)
	o.unclean = d.assignment().UncleanEpoch > 0
	o.end = d.state()
	return o
}

func (d *drill) admin() *service.Service { return d.Service(adminBroker) }

func (d *drill) assignment() replica.Assignment {
	a, _ := d.admin().Image().Assignment(drillPartition)
	return a
}

// call waits up to a second for the answer to a request.
func (d *drill) call(run action) error {
	err := errNoAnswer
	run(d, func(e error) { err = e })
	for end := d.Now() + time.Second; errors.Is(err, errNoAnswer) && d.Now() < end; {
		d.Advance(2 * time.Millisecond)
	}
	return err
}

func (d *drill) shutDown(id BrokerID) {
	d.Service(id).Leave()
	end := d.Now() + time.Second
	d.Until(func() bool { return d.Service(id).Left() || d.Now() > end })
	d.KillProcess(id)
}

// write tries to write n batches, each with one record to keep and one for compaction to remove.
func (d *drill) write(n int) {
	for ; n > 0 && d.Leader(drillPartition) != 0; n-- {
		d.sent++
		value := fmt.Sprintf("<value %d>", d.sent)
		leader := d.Service(d.Leader(drillPartition))
		batch, err := leader.NewBatch([]record.Record{
			{Key: fmt.Append(nil, d.sent), Value: []byte(value)}, {Key: []byte("k"), Value: []byte("-")},
		})
		require.NoError(d.t, err)
		err = d.call(func(_ *drill, done func(error)) {
			q := service.Produce{Topic: "orders", Acks: new(AcksAll), Batch: batch}
			leader.Produce(q, func(_ service.Produced, err error) { done(err) })
		})
		if err == nil {
			d.acked = append(d.acked, value)
		}
	}
}

func (d *drill) consume() (values []string, ok bool) {
	if !d.readable(drillPartition) {
		return nil, false
	}
	defer func() { // fetchAll panics with a string if the broker answers with an error
		if r := recover(); r != nil {
			require.IsType(d.t, "", r)
		}
	}()
	return d.fetchAll(d.Leader(drillPartition), drillPartition), true
}

func (d *drill) segments(id BrokerID) map[string][]byte {
	disk := d.broker(id).disk
	files := map[string][]byte{}
	for _, name := range disk.Files(drillDir) {
		if strings.HasSuffix(name, ".log") && strings.HasPrefix(name, drillDir+"/0") {
			data, err := vfs.ReadFile(disk, name, 1<<20)
			require.NoError(d.t, err)
			files[name] = data
		}
	}
	return files
}

// storedOn searches the bytes of segments, so it finds records in logs that cannot be opened.
func (d *drill) storedOn(ids ...BrokerID) []string {
	var all []byte
	for _, id := range ids {
		for _, data := range d.segments(id) {
			all = append(all, data...)
		}
	}
	gone := func(value string) bool { return !bytes.Contains(all, []byte(value)) }
	return slices.DeleteFunc(slices.Clone(d.acked), gone)
}

// state describes the topic and its replicas, without epochs.
func (d *drill) state() string {
	a := d.assignment()
	t := d.admin().Image().Topic("orders")
	out := fmt.Sprintf("target%v unclean=%t", a.Target, a.UncleanEpoch > 0)
	for _, id := range a.Replicas {
		out += fmt.Sprintf(" | %d:%s (%d)", id, d.describe(id), len(d.storedOn(id)))
	}
	return fmt.Sprint(out, " | ", len(d.admin().Brokers()), len(t.Partitions), t.Settings)
}

// class is equal for states that differ only in the numbering of brokers, or in the log of a broker
// that is down and cannot be elected. The target of a move keeps its place.
func (d *drill) class() string {
	a := d.assignment()
	var roles []string
	for _, id := range a.Replicas {
		role := d.describe(id)
		if strings.HasPrefix(role, " down") {
			role = " down"
		}
		roles = append(roles, role)
	}
	if a.Target != nil {
		slices.Sort(roles[1:])
	} else {
		slices.Sort(roles)
	}
	return strings.Join(roles, "|")
}

func (d *drill) describe(id BrokerID) (out string) {
	note := func(word string, holds bool) {
		if holds {
			out += " " + word
		}
	}

	a := d.assignment()
	held := d.storedOn(id)
	note("leader", a.Leader == id)
	note("isr", slices.Contains(a.ISR, id))
	note("eligible", slices.Contains(a.Eligible, id))
	note("restarted", slices.Contains(a.Restarted, id))
	note("down", !d.Up(id))
	note("cut", d.isolated[id])
	note("unusable", d.Up(id) && d.Service(id).Problem(drillPartition) != nil)
	note("repaired", slices.Contains(d.broker(id).disk.Files(drillDir), drillDir+"/lost-records"))
	note("empty", len(held) == 0)
	note("short", len(held) > 0 && held[len(held)-1] != d.acked[len(d.acked)-1])
	note("gap", !slices.Equal(held, d.acked[:len(held)]))
	return out
}
