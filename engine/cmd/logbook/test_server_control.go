package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"logbook/engine/internal/quantity"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/wire"
	"logbook/internal/faketb"
)

// testServer executes the control commands of "logbook test-server", such as "crash 1", on an in-memory cluster. The
// commands use the test helpers of package kafkatest, so they report errors through t.Fatalf.
type testServer struct {
	t       *faketb.TB
	c       *kafkatest.Cluster
	brokers int
	mu      sync.Mutex // serializes the commands that modify the cluster
}

// controlResponse is the response to a control command.
type controlResponse struct {
	OK     bool   `json:"ok"`
	Error  string `json:"error,omitempty"`
	Result any    `json:"result,omitempty"`
}

// controlCommand is a command that "logbook test-server" accepts, such as "crash 1". It either changes the cluster or
// answers a query, so exactly one of its two functions is set.
type controlCommand struct {
	usage, help string // usage is the syntax, such as "evict GROUP [MEMBER…]"
	apply       func(s *testServer, a []string)
	query       func(s *testServer, a []string) any
}

func (c controlCommand) name() string { return strings.Fields(c.usage)[0] }

var controlCommands = []controlCommand{
	{"crash BROKER", "simulate power loss, dropping data not yet fsynced", func(s *testServer, a []string) { s.c.Crash(s.broker(a[0])) }, nil},
	{"stop BROKER", "shut it down cleanly", func(s *testServer, a []string) { s.c.Stop(s.broker(a[0])) }, nil},
	{"restart BROKER", "start it again, at the same address", func(s *testServer, a []string) { s.c.Restart(s.broker(a[0])) }, nil},
	{"cut BROKER BROKER", "break the link between two brokers", func(s *testServer, a []string) { s.c.Cut(s.broker(a[0]), s.broker(a[1])) }, nil},
	{"delay DURATION", "delay messages between brokers", func(s *testServer, a []string) { s.c.Slow(s.duration(a[0])) }, nil},
	{"full BROKER", "fail every write to its disk", func(s *testServer, a []string) { s.c.FailDisk(s.broker(a[0]), syscall.ENOSPC) }, nil},
	{"drop-response TYPE [OPTION…]", "apply a request, then disconnect", func(s *testServer, a []string) { s.c.DropResponses(s.requests(a[0], a[1:])) }, nil},
	{"fail-request TYPE ERROR [OPTION…]", "answer it with a Kafka error", func(s *testServer, a []string) {
		s.c.FailRequests(s.requests(a[0], a[2:]), a[1])
	}, nil},
	{"delay-request TYPE DURATION [OPTION…]", "delay a request", func(s *testServer, a []string) {
		s.c.DelayRequests(s.requests(a[0], a[2:]), s.duration(a[1]))
	}, nil},
	{"duplicate-request TYPE [OPTION…]", "apply it twice", func(s *testServer, a []string) { s.c.DuplicateRequests(s.requests(a[0], a[1:])) }, nil},
	{"evict GROUP [MEMBER…]", "remove members from a group; by default all", func(s *testServer, a []string) { s.c.Evict(a[0], a[1:]...) }, nil},
	{"heal", "end cuts, delays, full disks and request faults", (*testServer).heal, nil},
	{"create TOPIC PARTITIONS [SETTING=VALUE…]", "create a topic", func(s *testServer, a []string) { s.c.CreateTopic(a[0], s.number(a[1]), s.pairs(a[2:])) }, nil},
	{"produce TOPIC VALUE [VALUE…]", "write records without keys", func(s *testServer, a []string) { s.c.Produce(a[0], a[1:]...) }, nil},
	{"produce-keyed TOPIC KEY VALUE", "write a record with a key", func(s *testServer, a []string) {
		s.c.ProduceRecords(a[0], record.Record{Key: []byte(a[1]), Value: []byte(a[2])})
	}, nil},
	{"values TOPIC", "list the committed values, as text", nil, (*testServer).values},
	{"records TOPIC", "list the committed records, with bytes in base64", nil, (*testServer).records},
	{"leader TOPIC PARTITION", "name the leader; 0 if there is none", nil, func(s *testServer, a []string) any { return s.c.Leader(a[0], s.number(a[1])) }},
	{"members GROUP", "list the member ids", nil, func(s *testServer, a []string) any { return append([]string{}, s.c.Members(a[0])...) }},
	{"wait-for-group GROUP [TOPIC…]", "wait until it has committed past every record", nil, (*testServer).waitForGroup},
	{"pending", "count the request faults that have not hit yet", nil, func(s *testServer, _ []string) any { return s.c.PendingFaults() }},
}

func controlHelp() string {
	var help strings.Builder
	for _, c := range controlCommands {
		fmt.Fprintf(&help, "  %-42s%s\n", c.usage, c.help)
	}
	return help.String()
}

func (s *testServer) respond(words []string) controlResponse {
	if len(words) == 0 {
		words = []string{""}
	}
	var result any
	if err := faketb.Catch(func() { result = s.execute(words[0], words[1:]) }); err != nil {
		return controlResponse{Error: err.Error()}
	}
	return controlResponse{OK: true, Result: result}
}

// serveLines responds to every line, even a blank one, until the input ends.
func (s *testServer) serveLines(in io.Reader, answers *json.Encoder) {
	for r := bufio.NewReader(in); ; {
		var line []byte
		err := bufio.ErrBufferFull
		for errors.Is(err, bufio.ErrBufferFull) {
			var part []byte
			part, err = r.ReadSlice('\n')
			if len(line) <= maxLine { // drop the rest of a line that is too long
				line = append(line, part...)
			}
		}
		if len(line) > maxLine {
			_ = answers.Encode(controlResponse{Error: fmt.Sprintf("the line exceeds the limit of %d bytes", maxLine)})
		} else if len(line) > 0 {
			_ = answers.Encode(s.respondToLine(string(line)))
		}
		if err != nil {
			return
		}
	}
}

// respondToLine runs a command from standard input.
func (s *testServer) respondToLine(line string) controlResponse {
	words, err := splitCommand(line)
	if err != nil {
		return controlResponse{Error: err.Error()}
	}
	return s.respond(words)
}

var closingBrackets = map[byte]string{'"': `"`, '\'': "'", '{': "}", '[': "]"}

// splitCommand splits a line at white space. An argument that contains white space is a JSON object or array, which is
// kept as it is, or is in quotes, which are removed. Any other argument is taken literally, quotes included.
func splitCommand(line string) (words []string, err error) {
	for line = strings.TrimSpace(line); line != ""; {
		word := strings.Fields(line)[0]
		size := len(word)
		if closing := closingBrackets[line[0]]; closing != "" {
			var value json.RawMessage
			err := json.NewDecoder(strings.NewReader(line)).Decode(&value)
			if err != nil && closing == "'" {
				value = []byte(line[:strings.Index(line[1:], closing)+2])
			}
			rest := line[len(value):]
			switch {
			case len(value) > size && closing == `"` && !utf8.Valid(value):
				return nil, fmt.Errorf("the JSON string %.40q is not UTF-8; put it in single quotes, or send it percent-encoded over HTTP", value)
			case errors.Is(err, io.ErrUnexpectedEOF) && len(line) > size:
				return nil, fmt.Errorf("the argument %.40s has no closing %s; to send it as it is, put it in single quotes", line, closing)
			case len(value) > size && (rest == "" || strings.TrimSpace(rest[:1]) == ""):
				word, size = unquoteArgument(value), len(value)
			case len(value) != size && !strings.HasSuffix(word[1:], closing) && strings.Contains(line[size:], closing):
				return nil, fmt.Errorf(`cannot tell where the argument %.40s ends; write it as valid JSON, or as a JSON string such as "a b"`, word)
			}
		}
		words, line = append(words, word), strings.TrimSpace(line[size:])
	}
	return words, nil
}

// unquoteArgument removes the quotes from a JSON string or from text in single quotes.
func unquoteArgument(value []byte) string {
	var text string
	switch {
	case value[0] == '\'':
		return string(value[1 : len(value)-1])
	case json.Unmarshal(value, &text) == nil:
		return text
	}
	return string(value)
}

// ServeHTTP handles POST /COMMAND/ARGUMENT/….
func (s *testServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	words := splitPath(r.URL.EscapedPath())
	a := controlResponse{Error: "use POST /COMMAND/ARGUMENT/…, such as /crash/1, without a query or a body; see logbook test-server --help"}
	// Accept only POST requests without an Origin header, so that a web page cannot send commands.
	if r.Method == http.MethodPost && len(words) > 0 && r.Header.Get("Origin") == "" {
		// Arguments are read only from the URL path. If the command has optional arguments, reject a query string or body,
		// so that arguments sent there are not silently ignored.
		if c, _ := findControlCommand(words[0]); !c.variadic() || r.URL.RawQuery == "" && r.ContentLength == 0 {
			a = s.respond(words)
		}
	}
	if !a.OK {
		w.WriteHeader(http.StatusBadRequest)
	}
	_ = json.NewEncoder(w).Encode(a) // fails only if the client has disconnected
}

// splitPath returns a command and its arguments. An empty segment is an empty key or value in the commands that produce,
// and is ignored in the others. A slash at the end counts only if a required argument would be missing without it.
func splitPath(escaped string) []string {
	words := strings.Split(strings.TrimLeft(escaped, "/"), "/")
	for i, word := range words {
		words[i], _ = url.PathUnescape(word) // cannot fail, because the word comes from URL.EscapedPath
	}
	c, ok := findControlCommand(words[0])
	if !ok || !strings.HasPrefix(c.name(), "produce") {
		return slices.DeleteFunc(words, func(word string) bool { return word == "" })
	}
	required, _, _ := strings.Cut(c.usage, "[")
	if last := len(words) - 1; words[last] == "" && last >= len(strings.Fields(required)) {
		return words[:last]
	}
	return words
}

func (c controlCommand) variadic() bool { return strings.HasSuffix(c.usage, "]") }

func findControlCommand(name string) (controlCommand, bool) {
	if i := slices.IndexFunc(controlCommands, func(c controlCommand) bool { return strings.EqualFold(c.name(), name) }); i >= 0 {
		return controlCommands[i], true
	}
	return controlCommand{}, false
}

func (s *testServer) execute(name string, arguments []string) any {
	c, ok := findControlCommand(name)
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

func (s *testServer) heal([]string) {
	s.c.Heal()
	for id := 1; id <= s.brokers; id++ {
		s.c.FailDisk(id, nil)
	}
}

func (s *testServer) waitForGroup(a []string) any {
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

func (s *testServer) values(a []string) any {
	values := append([]string{}, s.c.Values(a[0])...)
	if slices.ContainsFunc(values, func(value string) bool { return !utf8.ValidString(value) }) {
		s.t.Fatalf("topic %q has values that are not UTF-8; use the command records", a[0])
	}
	return values
}

func (s *testServer) records(a []string) any {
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

func (s *testServer) number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		s.t.Fatalf("%q is not a non-negative integer", text)
	}
	return n
}

func (s *testServer) broker(text string) int {
	id, err := strconv.Atoi(text)
	if err != nil || id < 1 || id > s.brokers {
		s.t.Fatalf("no broker %q; the ids are 1 to %d", text, s.brokers)
	}
	return id
}

func (s *testServer) duration(text string) time.Duration {
	d, err := quantity.Duration(text)
	if err != nil || d < 0 {
		s.t.Fatalf("%q is not a duration such as 200ms", text)
	}
	return d
}

func (s *testServer) pairs(words []string) map[string]string {
	pairs := map[string]string{}
	for _, word := range words {
		name, value, ok := strings.Cut(word, "=")
		if !ok {
			s.t.Fatalf("%q is not NAME=VALUE", word)
		}
		pairs[name] = value
	}
	return pairs
}

func (s *testServer) requests(kind string, options []string) kafkatest.Requests {
	r := kafkatest.Requests{Type: kind}
	pairs := s.pairs(options)
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		switch {
		case (name == "topic" || name == "group") && value != pairs[name]:
			s.t.Fatalf("%s= is given twice; inject one fault for each %[1]s", name)
		case value != pairs[name]: // the last value counts
		case name == "topic" && value != "":
			r.Topic = value
		case name == "group" && value != "":
			r.Group = value
		case name == "skip":
			r.Skip = s.number(value)
		case name == "client":
			r.ClientID = value
		case name == "count" && value == "all":
			r.Count = -1
		case name == "count" && s.number(value) > 0:
			r.Count = s.number(value)
		default:
			s.t.Fatalf("invalid option %s=%s; use count=N with N of at least 1, count=all, skip=N, client=ID, topic=NAME or group=NAME", name, value)
		}
	}
	return r
}
