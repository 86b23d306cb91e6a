package coordinator_test

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/testkit/transcript"
	"logbook/engine/replica"
)

// Each file in testdata tells a story of two brokers and their clients. It has one command per
// line, followed by the expected output, indented. The flag -update rewrites that output. Begin
// with offsets-commit.txt, failover.txt, native-rebalance.txt and txn-commit.txt.
//
// "1 appends" shows a record that broker 1 has added to __groups, but not yet replicated. A
// response that comes after other commands repeats its request in brackets. Time passes only in
// wait. Commands that are joined with & are concurrent. A request goes to the right broker, unless
// via=2 names another. flights/0 is partition 0 of the topic flights.
//
// The commands for the cluster, by example:
//
//	start [partitions=2] [min-isr=2] [rebalance-delay=3s]
//	                        start both brokers; 1 leads __groups/0, and 2 leads __groups/1
//	topic flights [partitions=2] [records=10] [leader=2]
//	                        create a topic with one replica, or add partitions to it
//	delete-topic flights
//	setting [billing] name=value
//	                        replace the settings of the brokers, or of a group
//	elect __groups/0 [leader=2]
//	                        begin a leader epoch, with that leader or none; an isolated broker
//	                        leaves the in-sync replicas
//	restart 1
//	isolate 1, reconnect    cut a broker off from the other and from the controller, or end that
//	expire-lease 1          make a broker doubt that it still leads anything
//	pause KIND, resume KIND hold back replication, markers, other requests, or responses
//	repeat-markers          deliver again every marker that has crossed the network
//	disk 1 fails|corrupt|next-read=17s
//	                        fail the next write to __groups, flip a bit in it, or slow a read
//	store KEY VALUE         append a record to __groups/0, bypassing the coordinator
//	wait 5s
//	maintain                run the periodic tasks, which load __groups and expire offsets
//	show-log                print the coordinators' log messages from now on
//
// For groups, here billing with its member alice:
//
//	native join|sync|heartbeat|commit|leave billing alice
//	classic join|sync|heartbeat|leave billing alice
//	consumer join|heartbeat|check|leave billing alice
//	share join|heartbeat|leave billing alice
//	                        send a request of that protocol; a join subscribes to flights
//	commit billing flights/0=3 [member=alice] [generation=1] [metadata=BYTES]
//	                        commit as Kafka's clients do
//	set-offsets billing flights/0=3 [backward] [read-in-epoch=0] [share]
//	                        commit as Logbook's clients and operators do
//	fetch billing [stable [flights/0]] [seen-epoch=1]
//	share-state read|write billing flights/0
//	rewind flights/0 to=5 [after-loss]
//	find billing, describe billing, inspect classic|consumer|share billing
//	groups [local|kinds|limit=1]
//	delete-group billing, delete-offsets billing flights/0
//
// For transactions, here of the producer process p, which can send an old epoch with epoch=0:
//
//	init p id=payer [timeout=1m] [bumps]
//	                        get an epoch for a transactional ID; bumps selects KIP-890
//	add p debits/0 [group=billing] [connection=first]
//	produce p debits/0 VALUE
//	send-offsets p billing flights/0=5 [member=alice] [native]
//	end p commit|abort [await-markers] [connection=first]
//	read debits/0           print what a read_committed consumer gets
//	transactions [payer], oldest debits/0, forget payer
func TestTranscripts(t *testing.T) {
	transcript.Test(t, "testdata/*.txt", func(t *testing.T, text string) string {
		s := &story{
			cluster: newCluster(t), members: map[string]*member{}, producers: map[string]*producer{},
			connections: map[string]coordinator.Connection{},
		}
		got := transcript.Play(text, &s.out, s.run)

		for _, b := range s.brokers {
			b.close()
		}
		for _, r := range s.requests {
			assert.Equal(t, 1, r.responses, "responses to %q, once the brokers have stopped", r.line)
		}
		return got
	})
}

// story holds the clients of a cluster.
type story struct {
	*cluster
	members     map[string]*member   // by name
	producers   map[string]*producer // by name
	connections map[string]coordinator.Connection
	requests    []*command
}

// command is a line of a transcript.
type command struct {
	s       *story
	line    string
	args    []string            // the words after the first that are not key=value
	options map[string]string   // key=value
	offsets map[partition]int64 // topic/partition=offset

	responses int
	overtaken bool // later commands have begun, so the response must say what it answers
}

var commands = map[string]func(*story, *command){
	"start": (*story).start, "topic": (*story).topic, "setting": (*story).setting,
	"elect": (*story).electLeader, "disk": (*story).breakDisk,
	"store": (*story).store,

	"wait":         func(s *story, c *command) { s.advance(c.duration(c.args[0])) },
	"delete-topic": func(s *story, c *command) { s.deleteTopic(c.args[0]) },
	"restart":      func(s *story, c *command) { s.restart(c.brokerID(c.args[0])) },
	"isolate":      func(s *story, c *command) { s.isolated = c.brokerID(c.args[0]) },
	"pause":        func(s *story, c *command) { s.paused[c.args[0]] = true },
	"show-log":     func(s *story, _ *command) { s.showLog = true },
	"resume": func(s *story, c *command) {
		delete(s.paused, c.args[0])
		s.sendHeld()
	},
	"reconnect": func(s *story, _ *command) {
		s.isolated = replica.None
		s.publish()
		s.sendHeld()
	},
	"expire-lease": func(s *story, c *command) {
		s.broker(c.brokerID(c.args[0])).leaseErr = fault.Unavailable("the lease has expired")
	},
	"maintain": func(s *story, _ *command) {
		for _, b := range s.brokers {
			b.LoadAll()
			b.ExpireOffsets()
		}
	},

	"find": (*story).find, "groups": (*story).listGroups, "describe": (*story).describe,
	"inspect": (*story).inspect, "delete-group": (*story).deleteGroup,

	"commit": (*story).commit, "set-offsets": (*story).setOffsets, "fetch": (*story).fetch,
	"delete-offsets": (*story).deleteOffsets, "rewind": (*story).rewind,
	"share-state": (*story).shareState,

	"native": (*story).native, "classic": (*story).classic,
	"consumer": (*story).consumer, "share": (*story).share,

	"init": (*story).initProducer, "add": (*story).add, "produce": (*story).produce,
	"send-offsets": (*story).sendOffsets, "end": (*story).end, "read": (*story).read,
	"transactions": (*story).listTransactions, "oldest": (*story).oldestTransaction,
	"forget": (*story).forget, "repeat-markers": (*story).repeatMarkers,
}

// run runs the commands of a line, which are concurrent if there are several, and then lets the
// brokers do all that they can without time passing.
func (s *story) run(words []string) {
	lines := strings.Split(strings.Join(words, " "), " & ")
	first := len(s.requests)
	for _, line := range lines {
		name, c := s.parse(line)
		c.overtaken = len(lines) > 1
		require.Contains(s.t, commands, name)
		commands[name](s, c)
	}
	s.settle()
	s.tick()

	for _, c := range s.requests[first:] {
		if c.responses == 0 && !c.overtaken {
			s.printf("(no response yet)")
		}
		c.overtaken = true
	}
}

func (s *story) parse(line string) (name string, c *command) {
	c = &command{s: s, line: line, options: map[string]string{}, offsets: map[partition]int64{}}
	words := strings.Fields(line)
	for _, word := range words[1:] {
		switch key, value, ok := strings.Cut(word, "="); {
		case !ok:
			c.args = append(c.args, word)
		case strings.Contains(key, "/"):
			c.offsets[c.partition(key)] = int64(c.number(value))
		default:
			c.options[key] = value
		}
	}
	return words[0], c
}

func (c *command) has(word string) bool { return slices.Contains(c.args, word) }

func (c *command) option(key, otherwise string) string { return cmp.Or(c.options[key], otherwise) }

func (c *command) number(word string) int {
	n, err := strconv.Atoi(word)
	require.NoError(c.s.t, err, c.line)
	return n
}

func (c *command) duration(word string) time.Duration {
	d, err := time.ParseDuration(word)
	require.NoError(c.s.t, err, c.line)
	return d
}

func (c *command) brokerID(word string) brokerID { return brokerID(c.number(word)) }

func (c *command) partition(word string) partition {
	name, id, _ := strings.Cut(word, "/")
	return partition{Topic: name, ID: c.number(id)}
}

// partitions returns the arguments that name a partition.
func (c *command) partitions() (all []partition) {
	for _, word := range c.args {
		if strings.Contains(word, "/") {
			all = append(all, c.partition(word))
		}
	}
	return all
}

// sendTo notes that c is a request, which must get exactly one response. It returns the broker that
// the option via names, or else b.
func (c *command) sendTo(b *broker) *broker {
	c.s.requests = append(c.s.requests, c)
	if via, ok := c.options["via"]; ok {
		return c.s.broker(c.brokerID(via))
	}
	return b
}

// sendToCoordinator is sendTo for the coordinator of a group or transactional ID.
func (c *command) sendToCoordinator(name string) *broker {
	b := c.s.broker(1)
	if c.s.isolated == 1 {
		b = c.s.broker(2)
	}

	// If there is no coordinator, the broker that was asked gets the request, and says so.
	b.FindClassic(name, func(id brokerID, err error) {
		if err == nil {
			b = c.s.broker(id)
		}
	})
	return c.sendTo(b)
}

// randomSuffix matches what the coordinator adds to a client's name to form a member ID.
var randomSuffix = regexp.MustCompile(`-[A-Z2-7]{12}`)

// respond prints the response to a request: the error if there is one, or else the result.
func (c *command) respond(err error, format string, args ...any) {
	c.responses++

	text := fmt.Sprintf(format, args...)
	if err != nil {
		text = fmt.Sprintf("error %s: %v", string(c.s.broker(1).AsError(err).Code), err)
	}
	if c.overtaken {
		text = "[" + c.line + "] " + text
	}
	c.s.printf("%s", randomSuffix.ReplaceAllString(text, ""))
}

// done is the callback of a request that has no result.
func (c *command) done(err error) { c.respond(err, "ok") }
