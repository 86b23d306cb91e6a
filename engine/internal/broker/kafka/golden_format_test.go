package kafka_test

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
)

// omittedFields matches the fields that vary between brokers or that clients ignore.
var omittedFields = regexp.MustCompile(`^(Version|UnknownTags|ThrottleMillis|ErrorMessage|Host|Port|ClusterID|Documentation|` +
	`CoordinatorEpoch|Brokers|NodeEndpoints|HeartbeatIntervalMillis|CurrentLeader|Dir|TotalBytes|UsableBytes|Size)$`)

// clusterWideLists matches the response types that list resources of the whole cluster, including those that other
// test scripts created.
var clusterWideLists = regexp.MustCompile(`^(ListGroupsResponseGroup|ListTransactionsResponseTransactionState|MetadataResponseTopic|` +
	`DescribeTopicPartitionsResponseTopic|DescribeLogDirsResponseDirTopic|ListConfigResourcesResponseConfigResource)$`)

// recordResponse formats a response and saves it under label for later references.
func (s *scriptClient) recordResponse(label string, r kmsg.Response) string {
	if r == nil {
		return "no reply"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replies[label] = r
	return s.formatValue("", reflect.ValueOf(r).Elem())
}

func (s *scriptClient) formatValue(field string, v reflect.Value) string {
	switch v.Kind() {
	case reflect.Pointer:
		return s.formatValue(field, v.Elem())
	case reflect.Struct:
		var out []string
		usual := reflect.New(v.Type())
		if d, ok := usual.Interface().(interface{ Default() }); ok {
			d.Default()
		}
		for i := range v.NumField() {
			name, f := v.Type().Field(i).Name, v.Field(i)
			if omittedFields.MatchString(name) || reflect.DeepEqual(f.Interface(), usual.Elem().Field(i).Interface()) ||
				name == "Configs" && v.Type().Name() == "CreateTopicsResponseTopic" {
				continue
			}
			if text := s.formatValue(name, f); text != "" {
				out = append(out, name+": "+text)
			}
		}
		return "{" + strings.Join(out, ", ") + "}"
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return s.formatBytes(field, v.Bytes())
		}
		out := []string{}
		for i := range v.Len() {
			if !s.isUnrelated(v.Index(i)) {
				out = append(out, s.formatValue(field, v.Index(i)))
			}
		}
		if len(out) < v.Len() && len(out) == 0 {
			return ""
		}
		slices.Sort(out) // sort, because brokers may return the elements in any order
		return "[" + strings.Join(out, ", ") + "]"
	case reflect.Array:
		for name, id := range s.ids {
			if id == v.Interface() {
				return strings.ReplaceAll(name, s.unique, "~")
			}
		}
		return "an-id"
	case reflect.String:
		text := strings.ReplaceAll(v.String(), s.unique, "~")
		if (strings.Contains(field, "Member") || strings.Contains(field, "Leader")) && len(text) > 12 {
			return s.aliasFor("member", text)
		}
		if len(text) > 100 {
			return fmt.Sprintf("%d bytes", len(text))
		}
		if text == "" || strings.ContainsAny(text, " ,:[]{}") {
			return `"` + text + `"`
		}
		return text
	case reflect.Bool:
		return fmt.Sprint(v.Bool())
	case reflect.Float64:
		return fmt.Sprint(v.Float())
	}
	n := v.Int()
	switch {
	case strings.HasSuffix(field, "ErrorCode"):
		if e, ok := kerr.ErrorForCode(int16(n)).(*kerr.Error); ok {
			return e.Message
		}
	case field == "ProducerID" && n >= 0 && (n < 7000 || n >= 8000) && n != 99999:
		return s.aliasFor("producer", fmt.Sprint(n))
	case strings.HasSuffix(field, "LeaderEpoch") && n >= 0:
		return "known"
	case strings.HasSuffix(field, "Epoch") && field != "ProducerEpoch" && n > 0: // mask the value, because Kafka and Logbook number these epochs differently
		return "some"
	case field == "SessionID":
		return s.aliasFor("session", fmt.Sprint(n))
	case (strings.Contains(field, "Time") || strings.Contains(field, "time")) && time.Since(time.UnixMilli(n)).Abs() < time.Hour:
		return "now"
	}
	return fmt.Sprint(n)
}

// isUnrelated reports whether an element of a response list describes a resource that another test script created.
func (s *scriptClient) isUnrelated(v reflect.Value) bool {
	if v.Kind() != reflect.Struct || !clusterWideLists.MatchString(v.Type().Name()) {
		return false
	}
	// Keep entries that have an error code. The broker returns errors only for names that this test asked about.
	if code := v.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
		return false
	}
	for _, name := range []string{"Group", "TransactionalID", "Topic", "Name"} {
		f := v.FieldByName(name)
		if f.IsValid() {
			f = reflect.Indirect(f)
		}
		if f.IsValid() && f.String() != "" && !strings.Contains(f.String(), s.unique) {
			return true
		}
	}
	return false
}

// aliasFor returns a stable alias for a broker-generated ID.
func (s *scriptClient) aliasFor(kind, id string) string {
	if s.aliases[kind+id] == "" {
		n := 1
		for k := range s.aliases {
			if strings.HasPrefix(k, kind) {
				n++
			}
		}
		s.aliases[kind+id] = fmt.Sprint(kind, n)
	}
	return s.aliases[kind+id]
}

// formatBytes summarizes record batches and prints other bytes as text.
func (s *scriptClient) formatBytes(field string, b []byte) string {
	if !strings.HasPrefix(field, "Record") {
		return fmt.Sprintf("%q", strings.ReplaceAll(string(b), s.unique, "~"))
	}
	var out []string
	for len(b) > 0 {
		n, err := record.V2.FrameSize(b)
		if err != nil || n > len(b) {
			out = append(out, fmt.Sprintf("{the first %d bytes of a batch}", len(b)))
			break
		}
		f, err := record.V2.Parse(b[:n])
		if err != nil {
			out = append(out, "{a batch with "+err.Error()+"}")
			b = b[n:]
			continue
		}
		records, err := f.Records()
		text := fmt.Sprintf("%d:", bigEndian(b[0:8]))
		if attributes := bigEndian(b[21:23]); attributes&0x20 != 0 {
			text += " marker"
		} else if err == nil {
			for _, r := range records {
				text += fmt.Sprintf(" %s=%.20s@%s", r.Key, r.Value, s.formatValue("Time", reflect.ValueOf(r.Timestamp.UnixMilli())))
			}
		}
		if a := bigEndian(b[21:23]); a != 0 {
			text += fmt.Sprintf(" attributes=%d", a)
		}
		if id := bigEndian(b[43:51]); id >= 0 {
			text += fmt.Sprintf(" %s/%d/%d", s.formatValue("ProducerID", reflect.ValueOf(id)), bigEndian(b[51:53]), int32(bigEndian(b[53:57])))
		}
		out = append(out, "{"+text+"}")
		b = b[n:]
	}
	return "[" + strings.Join(out, " ") + "]"
}

func bigEndian(b []byte) (n int64) {
	for _, x := range b {
		n = n<<8 | int64(x)
	}
	return n
}
