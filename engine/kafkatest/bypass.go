package kafkatest

import (
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const wiringAdvice = "Pass Process.Opts to each franz-go client, after its own options. " +
	"For sarama, set Net.Proxy.Enable, and Net.Proxy.Dialer to the Process. " +
	"For kafka-go, set Dialer.DialFunc and Transport.Dial to Process.DialContext"

// A connWatcher follows a connection of a run at the broker's end, where it also sees the clients
// that bypass their process.
type connWatcher struct {
	run    *Run
	client string // its address
	probed bool
}

// observe is called before the broker reads each request.
func (w *connWatcher) observe(key kmsg.Key) {
	r, p := w.run, w.run.current.Load()
	if _, wired := r.wired.Load(w.client); wired {
		if key == kmsg.Fetch && r.trace.planned.severalPolls {
			time.Sleep(p.fetchGap())
		}
		return
	}

	if p == nil || len(r.effects) > 0 { // an effect belongs to the test
		return
	}
	if !w.probed && !p.os.Gone() && !p.hasUnwiredClient.Load() {
		w.probed = true
		p.hasUnwiredClient.CompareAndSwap(false, p.awaitsUnwiredResponse())
	}
	if _, isPoint := requestErrors[key]; isPoint {
		p.unwiredRequest.Store(new(key.Name()))
		r.bypasses.add(key)
	}
}

// A bypassLog counts the writes and commits of a run that no fault could reach. That alone is no
// failure, because they may be the test's own.
type bypassLog struct {
	printed *sync.Map // if runs share their output, the lines that it already has

	mu     sync.Mutex
	counts map[kmsg.Key]int
}

func (l *bypassLog) add(key kmsg.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts == nil {
		l.counts = map[kmsg.Key]int{}
	}
	l.counts[key]++
}

func (l *bypassLog) print(t testing.TB) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(l.counts)) {
		line := fmt.Sprintf("%s requests that bypassed the sweep: %d", key.Name(), l.counts[key])
		if l.printed != nil {
			if _, repeated := l.printed.LoadOrStore(line, true); repeated {
				continue
			}
		}
		t.Logf("kafkatest: %s. If they are the service's, they are not tested: create its clients "+
			"inside the process, with Process.Opts or the process's dialer", line)
	}
}

// decoys are sockets at the addresses of in-memory brokers. A client with a dialer of its own
// reaches them, and not whatever else listens on this machine.
type decoys struct {
	listeners []net.Listener
	run       atomic.Pointer[Run] // the current one
}

// listen opens a socket for each broker, as far as the system allows: InMemory needs none.
func (d *decoys) listen(brokers int) {
	for range brokers {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return
		}
		d.listeners = append(d.listeners, ln)
		go d.accept(ln)
	}
}

func (d *decoys) accept(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		go d.serve(conn)
	}
}

// serve moves the run to sockets if the client is the service's.
func (d *decoys) serve(conn net.Conn) {
	defer conn.Close()
	r := d.run.Load()
	if r == nil {
		return
	}

	r.reachedDecoy.Store(true)
	if p := r.current.Load(); p != nil && p.awaitsUnwiredResponse() {
		r.requestSockets()
		_, _ = io.Copy(io.Discard, conn) // an error would wake the abandoned service
	}
}

func (d *decoys) ports() (ports []int) {
	for _, ln := range d.listeners {
		ports = append(ports, ln.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

func (d *decoys) close() {
	for _, ln := range d.listeners {
		ln.Close()
	}
}
