package kafka_test

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/kafka"
)

// TestSameAsApacheKafka sends the same valid and invalid requests to Apache Kafka and Logbook, in every common version.
// Each difference must be justified in testdata/differences.txt. Run it with "judges/run compare", which starts Apache
// Kafka.
func TestSameAsApacheKafka(t *testing.T) {
	address := os.Getenv("LOGBOOK_TEST_KAFKA")
	if address == "" {
		t.Skip("LOGBOOK_TEST_KAFKA is not set; engine/internal/devtools/judges/run compare starts Apache Kafka, and runs this")
	}
	b := start(t, func(c *kafka.Config) { c.AutoCreate, c.Partitions = false, 1 })
	them, us := &target{tcpDialer(address), map[string][16]byte{}}, &target{b.dial, map[string][16]byte{}}
	them.awaitCoordinators(t)
	us.awaitCoordinators(t)

	c := newComparison(t, them, "", volatileFields)
	for _, q := range requestCases(t) {
		for _, v := range c.versions(q) {
			c.check(q, v, them.roundTrip(q.make(v), v), us.roundTrip(q.make(v), v))
		}
	}
	c.finish()
}

// comparison checks pairs of responses against the accepted differences.
type comparison struct {
	t       *testing.T
	prefix  string         // of its lines in differences.txt
	ignored *regexp.Regexp // field names
	known   allowlist
	theirs  map[int16][2]int16 // Apache Kafka's versions of each request
	asked   int
}

func newComparison(t *testing.T, apache *target, prefix string, ignored *regexp.Regexp) *comparison {
	theirs := map[int16][2]int16{}
	r := apache.roundTrip(kmsg.NewPtrApiVersionsRequest(), 0).(*kmsg.ApiVersionsResponse)
	for _, k := range r.ApiKeys {
		theirs[k.ApiKey] = [2]int16{k.MinVersion, k.MaxVersion}
	}

	known := readDifferences(t, prefix == wrongBroker)
	return &comparison{t: t, prefix: prefix, ignored: ignored, known: known, theirs: theirs}
}

// versions returns the versions of a case that both brokers serve.
func (c *comparison) versions(q requestCase) (out []int16) {
	key := q.make(0).Key()
	i := slices.IndexFunc(kafka.Keys(), func(k [3]int16) bool { return k[0] == key })
	require.GreaterOrEqual(c.t, i, 0, "%s is not supported", kmsg.NameForKey(key))

	served, there := kafka.Keys()[i], c.theirs[key]
	for v := max(served[1], there[0], q.from); v <= min(served[2], there[1]); v++ {
		out = append(out, v)
	}
	return out
}

func (c *comparison) check(q requestCase, version int16, want, got kmsg.Response) {
	c.asked++
	name := kmsg.NameForKey(q.make(0).Key())
	for _, line := range differences(flatten(want, c.ignored), flatten(got, c.ignored)) {
		line = fmt.Sprintf("%s%s %d, %s: %s", c.prefix, name, version, q.name, line)
		if !c.known.allows(line) {
			c.t.Error(line)
		}
	}
}

func (c *comparison) finish() {
	c.t.Logf("%s%d requests; differences that are explained: %d", c.prefix, c.asked, c.known.seen())
	assert.Empty(c.t, c.known.unseen(), "entries in differences.txt that matched nothing")
}

// dialer opens a connection to a broker.
type dialer func() (net.Conn, error)

func tcpDialer(address string) dialer {
	return func() (net.Conn, error) { return net.Dial("tcp", address) }
}

// target is one of the two brokers under comparison.
type target struct {
	dial dialer
	ids  map[string][16]byte // cached topic IDs
}

// topicID returns the topic's ID on this broker, or the zero ID.
func (s *target) topicID(name string) [16]byte {
	if _, known := s.ids[name]; !known {
		q, x := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
		x.Topic = &name
		q.Topics = append(q.Topics, x)
		if r, ok := s.roundTrip(q, 10).(*kmsg.MetadataResponse); ok && len(r.Topics) == 1 && r.Topics[0].ErrorCode == 0 {
			s.ids[name] = r.Topics[0].TopicID
		}
	}
	return s.ids[name]
}

// addTopicIDs completes a request whose version identifies topics by ID.
func (s *target) addTopicIDs(request kmsg.Request, version int16) {
	set := func(id *[16]byte, name string, from int16) {
		if version >= from && *id == [16]byte{} {
			*id = s.topicID(name)
		}
	}
	switch q := request.(type) {
	case *kmsg.FetchRequest:
		for i := range q.Topics {
			set(&q.Topics[i].TopicID, q.Topics[i].Topic, 13)
		}
	case *kmsg.OffsetCommitRequest:
		for i := range q.Topics {
			set(&q.Topics[i].TopicID, q.Topics[i].Topic, 10)
		}
	case *kmsg.TxnOffsetCommitRequest:
		for i := range q.Topics {
			set(&q.Topics[i].TopicID, q.Topics[i].Topic, 6)
		}
	case *kmsg.OffsetFetchRequest:
		for _, g := range q.Groups {
			for i := range g.Topics {
				set(&g.Topics[i].TopicID, g.Topics[i].Topic, 10)
			}
		}
	}
}

// roundTrip returns the response, or nil if the broker closes the connection.
func (s *target) roundTrip(q kmsg.Request, version int16) kmsg.Response {
	s.addTopicIDs(q, version)
	nc, err := s.dial()
	if err != nil {
		return nil
	}
	defer nc.Close()
	return exchangeOn(nc, q, version)
}

func exchangeOn(nc net.Conn, q kmsg.Request, version int16) kmsg.Response {
	q.SetVersion(version)
	_, _ = nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("compare")).AppendRequest(nil, q, 1))
	_ = nc.SetReadDeadline(time.Now().Add(5 * time.Second))
	size := make([]byte, 4)
	if _, err := io.ReadFull(nc, size); err != nil {
		return nil
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	if _, err := io.ReadFull(nc, body); err != nil {
		return nil
	}
	r := q.ResponseKind()
	r.SetVersion(version)
	body = body[4:]
	if r.IsFlexible() && kmsg.Key(q.Key()) != kmsg.ApiVersions {
		body = body[1:]
	}
	if r.ReadFrom(body) != nil {
		return nil
	}
	return r
}

// volatileFields matches the fields that vary between brokers and between runs.
var volatileFields = regexp.MustCompile(`(Version|UnknownTags|ThrottleMillis|TopicID|ClusterID|Host|Port|Rack|MemberID|ProducerID|` +
	`ProducerEpoch|Timestamp|LastTimestamp|RecordBatches|Dir|TotalBytes|UsableBytes|Size|Documentation|LeaderEpoch|CoordinatorEpoch|` +
	`HighWatermark|LogEndOffset|StartTimestamp|FinalizedFeaturesEpoch|SessionID|ErrorMessage)$`)

// flatten renders a response as lines like Topics[0].ErrorCode=3 (UNKNOWN_TOPIC_OR_PARTITION).
func flatten(r kmsg.Response, ignored *regexp.Regexp) (out []string) {
	if r == nil {
		return []string{"no reply"}
	}
	data, err := json.Marshal(r)
	if err != nil {
		return []string{err.Error()}
	}
	var value any
	_ = json.Unmarshal(data, &value) // cannot fail on the output of json.Marshal
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, x := range v {
				if !ignored.MatchString(name) {
					walk(path+"."+name, x)
				}
			}
		case []any:
			seen := map[string]int{}
			// List elements are compared by name instead of by index, because brokers may return them in any order.
			for i, x := range v {
				at := elementName(x, i)
				seen[at]++
				if seen[at] > 1 {
					at += fmt.Sprint(" again ", seen[at])
				}
				walk(fmt.Sprintf("%s[%s]", path, at), x)
			}
			if len(v) == 0 {
				out = append(out, path+"=[]")
			}
		default:
			text := fmt.Sprint(v)
			if strings.HasSuffix(path, "ErrorCode") {
				if e, ok := kerr.ErrorForCode(int16(v.(float64))).(*kerr.Error); ok {
					text += " (" + e.Message + ")"
				}
			}
			out = append(out, path+"="+text)
		}
	}
	walk("", value)
	slices.Sort(out)
	return out
}

func elementName(x any, i int) string {
	fields, _ := x.(map[string]any)
	for _, name := range []string{"Partition", "Topic", "Name", "Group", "Key", "ResourceName", "NodeID", "User", "Feature"} {
		if v, ok := fields[name]; ok && v != nil {
			return fmt.Sprint(v)
		}
	}
	return fmt.Sprint(i)
}

// awaitCoordinators waits until the group and transaction coordinators are available.
func (s *target) awaitCoordinators(t *testing.T) {
	require.Eventually(t, func() bool {
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.CoordinatorKey = "g"
		s.roundTrip(find, 1)
		describe := kmsg.NewPtrDescribeGroupsRequest()
		describe.Groups = []string{"g"}
		groups, _ := s.roundTrip(describe, 0).(*kmsg.DescribeGroupsResponse)
		begin := kmsg.NewPtrInitProducerIDRequest()
		begin.TransactionalID, begin.TransactionTimeoutMillis = new("ready"), 10_000
		find.CoordinatorKey, find.CoordinatorType = "ready", 1
		s.roundTrip(find, 1)
		producer, _ := s.roundTrip(begin, 0).(*kmsg.InitProducerIDResponse)
		return groups != nil && groups.Groups[0].ErrorCode == 0 && producer != nil && producer.ErrorCode == 0
	}, 30*time.Second, 100*time.Millisecond)
}

// differences returns one line for each field in which two flattened responses differ.
func differences(want, got []string) (out []string) {
	index := func(lines []string) map[string]string {
		m := map[string]string{}
		for _, l := range lines {
			path, v, _ := strings.Cut(l, "=")
			m[path] = v
		}
		return m
	}
	w, g := index(want), index(got)
	for _, l := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(want, got)))) {
		path, _, _ := strings.Cut(l, "=")
		a, there := w[path]
		b, here := g[path]
		if !there {
			a = "-"
		}
		if !here {
			b = "-"
		}
		if a != b {
			out = append(out, fmt.Sprintf("%s: Kafka %s, Logbook %s", path, a, b))
		}
	}
	return slices.Compact(out)
}

// allowlist holds the patterns of the accepted differences.
type allowlist []*struct {
	pattern *regexp.Regexp
	times   int
}

// readDifferences returns either the patterns for requests to the wrong broker, or the others.
func readDifferences(t *testing.T, wrong bool) (out allowlist) {
	f, err := os.Open("testdata/differences.txt")
	require.NoError(t, err)
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		line := strings.TrimSpace(s.Text())
		if line != "" && line[0] != '#' && strings.HasPrefix(line, "^"+wrongBroker) == wrong {
			out = append(out, &struct {
				pattern *regexp.Regexp
				times   int
			}{pattern: regexp.MustCompile(line)})
		}
	}
	return out
}

func (e allowlist) allows(line string) bool {
	for _, x := range e {
		if x.pattern.MatchString(line) {
			x.times++
			return true
		}
	}
	return false
}

func (e allowlist) seen() (n int) {
	for _, x := range e {
		n += x.times
	}
	return n
}

func (e allowlist) unseen() (out []string) {
	for _, x := range e {
		if x.times == 0 {
			out = append(out, x.pattern.String())
		}
	}
	return out
}
