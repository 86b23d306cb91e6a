package stage

import (
	"fmt"
	"slices"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/internal/defaults"
	"logbook/engine/internal/teaching/spacetime"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

const segmentBytes = 64 << 10

// broker is a simulated machine: a process, and a disk that outlives it.
type broker struct {
	id          BrokerID
	rack        string
	incarnation int // incremented at each start and stop; events scheduled under an earlier value are dropped
	up          bool
	disk        *vfs.Mem
	service     *service.Service
	requests    []*clientRequest
}

func (s *Stage) broker(id BrokerID) *broker {
	if id == replica.None {
		panic("stage: there is no leader yet: Leader and Active return 0 until one is elected, which takes virtual time; " +
			"wait for a partition's leader with s.UntilLed(partition, 0), or let time pass with s.Advance")
	}
	if id < 1 || int(id) > len(s.brokers) {
		panic(fmt.Sprintf("stage: there is no broker %d; the ids are 1 to %d", id, len(s.brokers)))
	}
	return s.brokers[id-1]
}

// Service gives direct access to a simulated broker's request handlers. For a broker that is down, they show its state
// at the time it stopped.
func (s *Stage) Service(id BrokerID) *service.Service { return s.broker(id).service }

// Up reports whether a broker is running.
func (s *Stage) Up(id BrokerID) bool { return s.broker(id).up }

// Start starts a broker, unless it is running.
func (s *Stage) Start(id BrokerID) {
	b := s.broker(id)
	if b.up {
		return
	}
	s.resumeLoads()
	b.incarnation++
	var ids []BrokerID
	for _, o := range s.brokers {
		ids = append(ids, o.id)
	}
	svc, err := service.Open(service.Config{
		ID: id, Data: "data", Brokers: ids, Controller: s.opt.Controller, Acks: replica.Quorum, MinInSync: s.opt.MinInSync, GroupPartitions: 1,
		HealthEvery: HealthEvery, FailAfter: int(s.opt.SessionTimeout/HealthEvery) + 1,
		LagTimeout: s.opt.LagTimeout, RequestTimeout: time.Second, ProbeTimeout: time.Second,
		UnreachableTimeout: s.timeouts.unreachable, WriteTimeout: s.timeouts.write, Rack: b.rack,
		Log:     commitlog.Options{FS: b.disk, Now: func() time.Time { return s.now }, AfterFunc: s.afterFunc(b), SegmentBytes: segmentBytes},
		Random:  s.brokerRandom(b),
		Go:      func(fn func()) { s.schedule(b, 0, fn) },
		Send:    func(to BrokerID, m service.PeerMessage) error { return s.send(b, to, m) },
		Observe: s.observe,
		Wake:    func() { s.noTimerBefore = time.Time{} },
		Design:  s.opt.Design,
	})
	if err != nil {
		panic(err)
	}
	b.service, b.up, s.noTimerBefore = svc, true, time.Time{}
	if b.incarnation > 1 {
		s.raft.d.Add(int(id)-1, spacetime.Start, "starts")
	}
	svc.Start()
}

// PowerOff simulates a power failure: the broker stops, and loses everything that it has not fsynced. For kill -9, use
// [Stage.KillProcess].
func (s *Stage) PowerOff(id BrokerID) { s.stop(id, s.broker(id).disk.LosePower()) }

// KillProcess simulates kill -9: the broker stops, but its unsynced writes survive in the page cache.
func (s *Stage) KillProcess(id BrokerID) { s.stop(id, s.broker(id).disk.Kill()) }

// Wipe stops a broker and replaces its disk with an empty one.
func (s *Stage) Wipe(id BrokerID) { s.stop(id, vfs.NewMem()) }

// Shutdown stops a broker cleanly, as SIGTERM does, and waits until it is down. The broker takes up
// to a second to hand over its partitions, answers the requests that it has, and closes its logs.
func (s *Stage) Shutdown(id BrokerID) {
	b := s.broker(id)
	if !b.up {
		return
	}

	s.resumeLoads()
	b.service.Leave()
	s.stepUntilOrFor(defaults.LeaveGrace, b.service.Left)

	accepted := slices.Clone(b.requests)
	s.stepUntilOrFor(defaults.ShutdownGrace, func() bool {
		return len(b.requests) == 0 || !slices.Contains(accepted, b.requests[0])
	})

	s.readCommits()
	if err := b.service.Close(); err != nil {
		panic(fmt.Sprintf("stage: cannot shut down broker %d: %v", id, err))
	}
	s.KillProcess(id)
}

func (s *Stage) stop(id BrokerID, disk *vfs.Mem) {
	b := s.broker(id)
	s.resumeLoads()
	s.readCommits()
	b.up = false
	b.incarnation++
	s.raft.d.Add(int(id)-1, spacetime.Stop, "dies")
	b.disk = disk
	for _, request := range b.requests {
		s.after(s.latency()+request.delay, request.onLost)
	}
	b.requests = nil
	for _, m := range s.messages {
		if m.To == id {
			m.Drop()
		}
	}
	for _, o := range s.brokers {
		if o.up {
			s.schedule(o, s.linkLatency(id, o.id), func() { o.service.Lost(id, "connection closed") })
		}
	}
}

// ForgetVote simulates a broker losing a Raft vote that it had not fsynced. If the last record of the broker's
// metadata log is a vote, ForgetVote removes it and returns true. The broker must be down.
func (s *Stage) ForgetVote(id BrokerID) bool {
	b := s.broker(id)
	if b.up {
		panic(fmt.Sprintf("stage: cannot edit the metadata log of broker %d while it is running; call PowerOff first", id))
	}
	l, err := commitlog.Open("data/"+metadata.LogName, commitlog.Options{FS: b.disk})
	if err != nil {
		panic(fmt.Sprintf("stage: cannot edit the metadata log of broker %d: %v", id, err))
	}
	defer l.Close()
	last, err := l.Read(l.EndOffset() - 1)
	if err != nil || string(last.Key) != "state" {
		return false
	}
	_, err = l.Truncate(last.Offset)
	return err == nil
}
