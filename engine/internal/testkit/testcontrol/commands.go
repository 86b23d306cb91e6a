package testcontrol

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"logbook/engine/record"
	"logbook/engine/wire"
)

// command is a command that "logbook test-server" accepts, such as "crash 1". It either changes the cluster or
// answers a query, so exactly one of its two functions is set.
type command struct {
	usage, help string // usage is the syntax, such as "evict GROUP [MEMBER…]"
	apply       func(s *Server, a []string)
	query       func(s *Server, a []string) any
}

func (c command) name() string { return strings.Fields(c.usage)[0] }

func (c command) variadic() bool { return strings.HasSuffix(c.usage, "]") }

var commands = []command{
	{"crash BROKER", "simulate power loss, dropping data not yet fsynced", func(s *Server, a []string) { s.c.Crash(s.broker(a[0])) }, nil},
	{"stop BROKER", "shut it down cleanly", func(s *Server, a []string) { s.c.Stop(s.broker(a[0])) }, nil},
	{"restart BROKER", "start it again, at the same address", func(s *Server, a []string) { s.c.Restart(s.broker(a[0])) }, nil},
	{"cut BROKER BROKER", "break the link between two brokers", func(s *Server, a []string) { s.c.Cut(s.broker(a[0]), s.broker(a[1])) }, nil},
	{"delay DURATION", "delay messages between brokers", func(s *Server, a []string) { s.c.Slow(s.duration(a[0])) }, nil},
	{"full BROKER", "fail every write to its disk", func(s *Server, a []string) { s.c.FailDisk(s.broker(a[0]), syscall.ENOSPC) }, nil},
	{"drop-response TYPE [OPTION…]", "apply a request, then disconnect", func(s *Server, a []string) { s.c.DropResponses(s.requests(a[0], a[1:])) }, nil},
	{"fail-request TYPE ERROR [OPTION…]", "answer it with a Kafka error", func(s *Server, a []string) {
		s.c.FailRequests(s.requests(a[0], a[2:]), a[1])
	}, nil},
	{"delay-request TYPE DURATION [OPTION…]", "delay a request", func(s *Server, a []string) {
		s.c.DelayRequests(s.requests(a[0], a[2:]), s.duration(a[1]))
	}, nil},
	{"duplicate-request TYPE [OPTION…]", "apply it twice", func(s *Server, a []string) { s.c.DuplicateRequests(s.requests(a[0], a[1:])) }, nil},
	{"evict GROUP [MEMBER…]", "remove members from a group; by default all", func(s *Server, a []string) { s.c.Evict(a[0], a[1:]...) }, nil},
	{"heal", "end cuts, delays, full disks and request faults", (*Server).heal, nil},
	{"create TOPIC PARTITIONS [SETTING=VALUE…]", "create a topic", func(s *Server, a []string) { s.c.CreateTopic(a[0], s.number(a[1]), s.pairs(a[2:])) }, nil},
	{"produce TOPIC VALUE [VALUE…]", "write records without keys", func(s *Server, a []string) { s.c.Produce(a[0], a[1:]...) }, nil},
	{"produce-keyed TOPIC KEY VALUE", "write a record with a key", func(s *Server, a []string) {
		s.c.ProduceRecords(a[0], record.Record{Key: []byte(a[1]), Value: []byte(a[2])})
	}, nil},
	{"values TOPIC", "list the committed values, as text", nil, (*Server).values},
	{"records TOPIC", "list the committed records, with bytes in base64", nil, (*Server).records},
	{"leader TOPIC PARTITION", "name the leader; 0 if there is none", nil, func(s *Server, a []string) any { return s.c.Leader(a[0], s.number(a[1])) }},
	{"members GROUP", "list the member ids", nil, func(s *Server, a []string) any { return append([]string{}, s.c.Members(a[0])...) }},
	{"wait-for-group GROUP [TOPIC…]", "wait until it has committed past every record", nil, (*Server).waitForGroup},
	{"pending", "count the request faults that have not hit yet", nil, func(s *Server, _ []string) any { return s.c.PendingFaults() }},
}

// Help lists the commands, one a line.
func Help() string {
	var help strings.Builder
	for _, c := range commands {
		fmt.Fprintf(&help, "  %-42s%s\n", c.usage, c.help)
	}
	return help.String()
}

func findCommand(name string) (command, bool) {
	if i := slices.IndexFunc(commands, func(c command) bool { return strings.EqualFold(c.name(), name) }); i >= 0 {
		return commands[i], true
	}
	return command{}, false
}

func (s *Server) execute(name string, arguments []string) any {
	c, ok := findCommand(name)
	if !ok {
		s.t.Fatalf("unknown command %q; see logbook test-server --help", name)
	}
	if listed := len(strings.Fields(c.usage)) - 1; len(arguments) != listed && (!c.variadic() || len(arguments) < listed-1) {
		s.t.Fatalf("usage: %s", c.usage)
	}
	if c.query != nil {
		return c.query(s, arguments)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.apply(s, arguments)
	return nil
}

func (s *Server) heal([]string) {
	s.c.Heal()
	for id := 1; id <= s.brokers; id++ {
		s.c.FailDisk(id, nil)
	}
}

func (s *Server) waitForGroup(a []string) any {
	timeout := 30 * time.Second
	var topics []string
	for _, word := range a[1:] {
		if value, ok := strings.CutPrefix(word, "timeout="); ok {
			timeout = s.duration(value)
		} else {
			topics = append(topics, word)
		}
	}
	if timeout == 0 {
		s.t.Fatalf("the timeout must be longer than 0, as in timeout=10s")
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := s.c.WaitForGroupContext(ctx, a[0], topics...); err != nil {
		s.t.Fatal(err)
	}
	return nil
}

func (s *Server) values(a []string) any {
	values := append([]string{}, s.c.Values(a[0])...)
	if slices.ContainsFunc(values, func(value string) bool { return !utf8.ValidString(value) }) {
		s.t.Fatalf("topic %q has values that are not UTF-8; use the command records", a[0])
	}
	return values
}

func (s *Server) records(a []string) any {
	type located struct {
		Partition int           `json:"partition"`
		Offset    int64         `json:"offset"`
		Key       []byte        `json:"key"`
		Value     []byte        `json:"value"`
		Headers   []wire.Header `json:"headers,omitempty"`
	}
	records := []located{}
	for _, r := range s.c.Records(a[0]) {
		records = append(records, located{r.Partition, r.Offset, r.Key, r.Value, wire.FromRecord(r.Record).Headers})
	}
	return records
}
