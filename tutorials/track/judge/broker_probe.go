package judge

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/internal/race"
)

const (
	probeID      = 0x01020304                      // the correlation ID
	probeRepeats = 32                              // more than a check needs of one connection
	probeTimeout = race.Slowdown * 2 * time.Second // for each connection
)

// A probeList has one request of each kind that the checks have sent so far. Any other kind might
// crash an unfinished broker.
type probeList struct {
	mu     sync.Mutex // a check that has timed out goes on running
	probes []probe
}

func (l *probeList) add(q kmsg.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()

	p := probe{q}
	if !slices.ContainsFunc(l.probes, func(old probe) bool { return old.name() == p.name() }) {
		l.probes = append(l.probes, p)
	}
}

// diagnose looks for two mistakes that a client reports as something else: a wrong response
// length, and a connection that is closed after a response. It returns nil if it sees neither.
func (l *probeList) diagnose(addr net.Addr) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, p := range l.probes {
		announce(p.name())
		if answered, err := p.repeat(addr); err != nil {
			return p.explain(addr, answered, err)
		}
	}
	return nil
}

// A probe is a request that is sent after a check has failed, only to find the cause.
type probe struct{ kmsg.Request }

func (p probe) name() string {
	return fmt.Sprintf("%s v%d", kmsg.NameForKey(p.Key()), p.GetVersion())
}

// encode frames p as the first checks do: only ApiVersions has a null client ID.
func (p probe) encode() []byte {
	if p.Key() == kmsg.ApiVersions.Int16() {
		return encodeRequest(p.Key(), p.GetVersion(), probeID, nil)
	}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("kgo"))
	return formatter.AppendRequest(nil, p.Request, probeID)
}

// repeat sends p on one connection, again after each response, and counts the responses.
func (p probe) repeat(addr net.Addr) (answered int, err error) {
	c, err := net.DialTimeout("tcp", addr.String(), probeTimeout)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(probeTimeout))

	return p.exchange(c, probeRepeats)
}

// exchange sends p on c up to n times, and counts the responses.
func (p probe) exchange(c net.Conn, n int) (answered int, err error) {
	for i := range n {
		if _, err := c.Write(p.encode()); err != nil {
			return i, err
		}

		id, _, err := decodeResponse(c)
		if err != nil {
			return i, err
		}
		if id != probeID {
			return i, fmt.Errorf("the response has correlation ID %d, want %d", id, probeID)
		}
	}
	return n, nil
}

// explain returns the verdict on a repeat that ended with failure, or nil if it finds no cause.
func (p probe) explain(addr net.Addr, answered int, failure error) error {
	data := p.capture(addr)
	if len(data) == 0 {
		return nil // the request fails on a new connection too
	}

	if err := p.checkLength(data); err != nil {
		return fmt.Errorf("%s: %w", p.name(), err)
	}

	mayWait := p.Key() != kmsg.ApiVersions.Int16() // as a Fetch does
	if answered == 1 && isTimeout(failure) && !mayWait && p.alwaysFails(addr, answered, isTimeout) {
		return fmt.Errorf("%s is answered once, but not a second time on the same connection: "+
			"does the broker read and answer requests in a loop?", p.name())
	}
	if answered == 0 || !isClosed(failure) || !p.alwaysFails(addr, answered, isClosed) {
		return nil
	}

	return fmt.Errorf("%s is sent repeatedly on one connection, and request %d gets no response\n"+
		"  cause: the broker closed the connection after response %d. Keep it open: in a loop, "+
		"read a whole request and answer it, until the client disconnects",
		p.name(), answered+1, answered)
}

// alwaysFails reports whether every new connection gets the given number of responses, and then
// the expected error. A broker that fails at random, or at every nth request, does not do that.
func (p probe) alwaysFails(addr net.Addr, answered int, expected func(error) bool) bool {
	const rounds = 12
	deadline := time.Now().Add(3 * probeTimeout)

	var waiting []net.Conn
	for round := range rounds {
		for range round % 3 { // these shift any count that the connections share
			c, err := p.connect(addr, 1, deadline)
			if err != nil {
				return false
			}
			c.Close()
		}

		c, err := p.connect(addr, answered, deadline)
		if err != nil {
			return false
		}
		defer c.Close()
		_, _ = c.Write(p.encode()) // if this fails, so does the read below
		waiting = append(waiting, c)
	}

	// Read in parallel, so that the timeouts overlap.
	errs := make(chan error, rounds)
	for _, c := range waiting {
		go func() {
			_ = c.SetDeadline(time.Now().Add(probeTimeout))
			_, _, err := decodeResponse(c)
			errs <- err
		}()
	}
	for range rounds {
		if !expected(<-errs) {
			return false
		}
	}
	return true
}

// connect returns a new connection on which p has been answered n times.
func (p probe) connect(addr net.Addr, n int, deadline time.Time) (net.Conn, error) {
	c, err := net.DialTimeout("tcp", addr.String(), probeTimeout)
	if err != nil {
		return nil, err
	}

	_ = c.SetDeadline(deadline)
	if _, err := p.exchange(c, n); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// capture sends p on a new connection, and returns every byte that comes back.
func (p probe) capture(addr net.Addr) []byte {
	c, err := net.DialTimeout("tcp", addr.String(), probeTimeout)
	if err != nil {
		return nil
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(probeTimeout))

	_, _ = c.Write(p.encode())
	_ = c.(*net.TCPConn).CloseWrite() // most brokers then close, which saves the timeout
	data, _ := io.ReadAll(io.LimitReader(c, 8<<20))
	return data
}

// checkLength verifies the length with which data begins. It blames the length only if the rest
// of the response is there: the correlation ID and a valid body.
func (p probe) checkLength(data []byte) error {
	const layout = "The length counts the correlation ID and the body, but not its own 4 bytes"

	prefix, body, found := bytes.Cut(data, binary.BigEndian.AppendUint32(nil, probeID))
	r := p.ResponseKind()
	r.SetVersion(requiredVersions[kmsg.Key(p.Key())])
	valid := found && r.ReadFrom(body) == nil
	if !valid {
		return nil
	}
	if len(prefix) == 0 {
		return fmt.Errorf("the response starts with its correlation ID\n"+
			"  cause: the length is missing. Write it first, as a big-endian uint32. %s", layout)
	}
	if len(prefix) != 4 {
		return fmt.Errorf("the response has %d bytes before its correlation ID\n"+
			"  cause: only the length belongs there, as a big-endian uint32. %s",
			len(prefix), layout)
	}

	length := binary.BigEndian.Uint32(prefix)
	sent := uint32(4 + len(body))
	var cause string
	switch {
	case length == sent:
		return nil
	case binary.LittleEndian.Uint32(prefix) == sent:
		cause = "the length is little-endian. Write it with binary.BigEndian"
	case length > sent:
		cause = fmt.Sprintf("the length is too large by %d. %s", length-sent, layout)
	case length == uint32(4+len(r.AppendTo(nil))):
		cause = "extra bytes follow a complete response. Write nothing after the body"
	default:
		cause = fmt.Sprintf("the length is too small by %d. %s", sent-length, layout)
	}
	return fmt.Errorf("the response announces a length of %d, but %d bytes follow\n  cause: %s",
		length, sent, cause)
}
