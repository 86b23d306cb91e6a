package kafka_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/internal/testkit/pipenet"
	"logbook/engine/internal/testkit/transcript"
	"logbook/engine/vfs"
)

// Each file in testdata/conversations is a script of requests, with the responses of Apache Kafka 4.3.1 and Logbook:
//
//	topic t~ 2 cleanup.policy=compact                 create a topic with partitions and configs
//	a: JoinGroup {Group: g~, ProtocolType: consumer}  send a request and label its response a
//	Heartbeat {Group: g~, MemberID: $a.MemberID}      use a field of an earlier response
//	@2 b: JoinGroup {Group: g~} &                     send on connection 2 without waiting
//	wait b                                            wait for response b
//	Fetch {Topics: []} until a                        repeat until the response contains "a"
//	Heartbeat {Group: g~} once                        do not retry on transient errors
//
// A script runs three times: with the newest, a middle and the oldest version of each request. Responses that depend on
// the version are prefixed with it, and fields with default values are omitted. "~" expands to a unique suffix. If
// Logbook's response differs from Kafka's, a comment above the request must explain why.
//
// With -update, the test rewrites Logbook's responses, and also Kafka's if LOGBOOK_TEST_KAFKA holds its address.
// "judges/run compare" checks the files against Apache Kafka.
func TestConversations(t *testing.T) {
	transcript.Test(t, "testdata/conversations/*.txt", func(t *testing.T, text string) string {
		needsACLs := strings.HasPrefix(text, "# With permissions")
		name := fmt.Sprintf("-%s-%06d-", filepath.Base(t.Name()), time.Now().UnixMilli()%1e6)
		lines := parseScript(text)
		each := func(t *testing.T, dial dialer, answers func(*scriptLine) *[modes]*string) {
			(&target{dial, map[string][16]byte{}}).awaitCoordinators(t)
			for mode := range modes {
				// Skip a redundant run: if every request would use the same API version as in the first run, copy that run's
				// responses.
				if mode > 0 && !slices.ContainsFunc(lines, func(l *scriptLine) bool { return l.versions[mode] != l.versions[0] }) {
					for _, l := range lines {
						answers(l)[mode] = answers(l)[0]
					}
					continue
				}
				runScript(t, lines, dial, name, mode, func(l *scriptLine) **string { return &answers(l)[mode] })
			}
		}
		synctest.Test(t, func(t *testing.T) {
			skipToPresent()
			b := &broker{t: t, disk: vfs.NewMem(), pipes: pipenet.Listen(), edit: func(c *kafka.Config) { c.AutoCreate, c.Partitions = false, 1 }}
			if needsACLs {
				b.super = []string{"ANONYMOUS"}
			}
			b.open("")
			t.Cleanup(b.close)
			each(t, b.dial, func(l *scriptLine) *[modes]*string { return &l.logbook })
		})
		if address := os.Getenv("LOGBOOK_TEST_KAFKA"); address != "" && (!needsACLs || hasACLs(address)) {
			each(t, tcpDialer(address), func(l *scriptLine) *[modes]*string { return &l.kafka })
		}
		var out strings.Builder
		for i, l := range lines {
			l.write(&out)
			if l.differs() && (i == 0 || !strings.HasPrefix(lines[i-1].line, "#")) {
				t.Errorf("%s\n\tthe responses differ, but no comment above explains why", l.line)
			}
		}
		return out.String()
	})
}

// hasACLs reports whether a broker enforces ACLs. Apache Kafka needs authorizer.class.name and super.users=User:ANONYMOUS.
func hasACLs(address string) bool {
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = kmsg.ACLResourceTypeAny,
		kmsg.ACLResourcePatternTypeAny, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	r, ok := (&target{tcpDialer(address), nil}).roundTrip(q, 3).(*kmsg.DescribeACLsResponse)
	return ok && r.ErrorCode != kerr.SecurityDisabled.Code
}

// modes is the number of ways to choose API versions: newest, middle and oldest. Each test script runs once per mode.
const modes = 3

// lastBeforeTxnV2 holds the last request versions that predate transaction protocol v2 (KIP-890). Test scripts stay at
// or below these versions by default; transaction-epochs.txt tests the later ones.
var lastBeforeTxnV2 = map[kmsg.Key]int16{kmsg.Produce: 11, kmsg.EndTxn: 3, kmsg.TxnOffsetCommit: 3}

// lastByName holds the last request versions that name their topics, which test scripts use by
// default. offsets-by-id.txt tests the later ones.
var lastByName = map[kmsg.Key]int16{kmsg.OffsetCommit: 9, kmsg.OffsetFetch: 9}

func version(key int16, mode int) int16 {
	i := slices.IndexFunc(kafka.Keys(), func(k [3]int16) bool { return k[0] == key })
	if i < 0 {
		return 0
	}
	first, last := kafka.Keys()[i][1], kafka.Keys()[i][2]
	last = cmp.Or(lastBeforeTxnV2[kmsg.Key(key)], lastByName[kmsg.Key(key)], last)
	return [modes]int16{last, (first + last + 1) / 2, first}[mode]
}

// scriptLine is one line of a test script, with the responses to the newest, a middle and the oldest request version.
// A missing response is nil.
type scriptLine struct {
	line           string
	versions       [modes]int16
	kafka, logbook [modes]*string
}

var (
	requestLine = regexp.MustCompile(`^(?:@(\w+) )?(?:(\w+): )?([A-Z]\w+)(?:@(\d+))?(?: (\{.*\}))?(?: (&|once|until (.+)))?$`)
	answerLine  = regexp.MustCompile(`^  (?:([\d, ]+)?(?: ?(Kafka|Logbook))?: )?(\{.*|no reply)$`)
)

func parseScript(text string) (out []*scriptLine) {
	started := map[string][modes]int16{} // API versions of each labeled request, for a later "wait <label>" line in the script
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		m := answerLine.FindStringSubmatch(line)
		if m == nil {
			l := &scriptLine{line: line}
			if r := requestLine.FindStringSubmatch(line); r != nil {
				for mode := range modes {
					l.versions[mode] = version(keyOf(r[3]), mode)
					if r[4] != "" {
						_, _ = fmt.Sscan(r[4], &l.versions[mode])
					}
				}
				started[r[2]] = l.versions
			} else if name, waits := strings.CutPrefix(line, "wait "); waits {
				l.versions = started[name]
			}
			out = append(out, l)
			continue
		}
		l := out[len(out)-1]
		for mode, v := range l.versions {
			if m[1] == "" || slices.Contains(strings.Split(strings.TrimSpace(m[1]), ", "), fmt.Sprint(v)) {
				if m[2] != "Logbook" {
					l.kafka[mode] = &m[3]
				}
			}
		}
	}
	return out
}

func same(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

func (l *scriptLine) differs() bool { return !slices.EqualFunc(l.kafka[:], l.logbook[:], same) }

// write prints the line followed by its responses.
func (l *scriptLine) write(out *strings.Builder) {
	fmt.Fprintln(out, l.line)
	type answer struct{ kafka, logbook string }
	all := map[answer][]string{}
	var order []answer
	for mode, v := range l.versions {
		if l.logbook[mode] == nil {
			continue
		}
		a := answer{"", *l.logbook[mode]}
		if l.kafka[mode] != nil {
			a.kafka = *l.kafka[mode]
		}
		if all[a] == nil {
			order = append(order, a)
		}
		if !slices.Contains(all[a], fmt.Sprint(v)) {
			all[a] = append(all[a], fmt.Sprint(v))
		}
	}
	for _, a := range order {
		versions := strings.Join(all[a], ", ")
		if len(order) == 1 {
			versions = ""
		}
		if a.kafka == a.logbook {
			if versions != "" {
				versions += ": "
			}
			fmt.Fprintf(out, "  %s%s\n", versions, a.kafka)
			continue
		}
		if versions != "" {
			versions += " "
		}
		fmt.Fprintf(out, "  %sKafka: %s\n  %sLogbook: %s\n", versions, a.kafka, versions, a.logbook)
	}
}

func keyOf(name string) int16 {
	for key := range int16(200) {
		if kmsg.NameForKey(key) == name {
			return key
		}
	}
	return -1
}

// runScript sends a test script's requests to one broker, and stores the response to each line in *answer(line).
func runScript(t *testing.T, lines []*scriptLine, dial dialer, name string, mode int, answer func(*scriptLine) **string) {
	s := newScriptClient(t, dial, fmt.Sprint(name, mode))
	defer s.close()
	waiting := map[string]chan string{}
	for _, l := range lines {
		words := strings.Fields(l.line)
		if len(words) == 0 || strings.HasPrefix(l.line, "#") {
			continue
		}
		say := func(text string) { *answer(l) = &text }
		m := requestLine.FindStringSubmatch(l.line)
		switch {
		case words[0] == "topic":
			s.createTopic(words[1:])
		case words[0] == "wait":
			select {
			case text := <-waiting[words[1]]:
				say(text)
			case <-time.After(10 * time.Second):
				say("no reply")
			}
		case m == nil:
			require.Fail(t, "invalid script line", l.line)
		default:
			q := s.parseRequest(keyOf(m[3]), l.versions[mode], m[5])
			if m[6] == "&" {
				c := make(chan string, 1)
				waiting[m[2]] = c
				sent := make(chan struct{})
				go func() { c <- s.recordResponse(m[2], s.roundTrip(m[1], q, sent)) }()
				<-sent
				continue
			}
			say(s.sendWithRetry(m[1], m[2], q, m[6], m[7]))
		}
	}
}

// transientErrors matches the errors that a client retries.
var transientErrors = regexp.MustCompile(`COORDINATOR_LOAD_IN_PROGRESS|COORDINATOR_NOT_AVAILABLE|NOT_COORDINATOR|CONCURRENT_TRANSACTIONS|` +
	`LEADER_NOT_AVAILABLE|NOT_LEADER_FOR_PARTITION`)

// sendWithRetry sends a request and retries on transient errors, up to a timeout. If until is not empty, it instead
// retries as long as the response lacks that text. If how is "once", it never retries.
func (s *scriptClient) sendWithRetry(conn, label string, q kmsg.Request, how, until string) string {
	for started := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		text := s.recordResponse(label, s.roundTrip(conn, q, nil))
		done, timeout := !transientErrors.MatchString(text), 1500*time.Millisecond
		if until != "" {
			done, timeout = strings.Contains(text, until), 15*time.Second
		}
		if done || how == "once" || time.Since(started) > timeout {
			return text
		}
	}
}

func (s *scriptClient) createTopic(words []string) {
	create, x := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	x.Topic, x.ReplicationFactor = s.expandName(words[0]), 1
	_, err := fmt.Sscan(words[1], &x.NumPartitions)
	require.NoError(s.t, err)
	for _, w := range words[2:] {
		name, v, _ := strings.Cut(w, "=")
		x.Configs = append(x.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &v})
	}
	create.Topics = append(create.Topics, x)
	create.TimeoutMillis = 5000
	create.SetVersion(7)
	r, ok := s.roundTrip("", create, nil).(*kmsg.CreateTopicsResponse)
	require.True(s.t, ok)
	require.Zero(s.t, r.Topics[0].ErrorCode, s.expandName(words[0]))
	s.ids[x.Topic] = r.Topics[0].TopicID
	list, y := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopic()
	y.Topic = x.Topic
	for id := range x.NumPartitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = id, -1
		y.Partitions = append(y.Partitions, p)
	}
	list.Topics = append(list.Topics, y)
	list.SetVersion(7)
	require.Eventually(s.t, func() bool {
		r, ok := s.roundTrip("", list, nil).(*kmsg.ListOffsetsResponse)
		return ok && !slices.ContainsFunc(r.Topics[0].Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) bool { return p.ErrorCode != 0 })
	}, 10*time.Second, 10*time.Millisecond)
}

func (s *scriptClient) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range slices.Collect(maps.Values(s.conns)) {
		c.Close()
	}
}
