package kafka_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/record"
)

// scriptClient sends the requests of a test script in testdata/conversations to one broker.
type scriptClient struct {
	t      *testing.T
	dial   dialer
	unique string // unique suffix that replaces "~" in the script's topic and group names
	ids    map[string][16]byte

	mu      sync.Mutex
	conns   map[string]net.Conn
	replies map[string]kmsg.Response
	aliases map[string]string // stable aliases for broker-generated IDs
}

func newScriptClient(t *testing.T, dial dialer, unique string) *scriptClient {
	return &scriptClient{
		t: t, dial: dial, unique: unique, ids: map[string][16]byte{},
		conns: map[string]net.Conn{}, replies: map[string]kmsg.Response{}, aliases: map[string]string{},
	}
}

func (s *scriptClient) expandName(text string) string { return strings.ReplaceAll(text, "~", s.unique) }

// roundTrip sends a request on the named connection and returns the response, or nil if there is none. If sent is
// not nil, it is closed once the request has been written.
func (s *scriptClient) roundTrip(conn string, q kmsg.Request, sent chan struct{}) kmsg.Response {
	s.mu.Lock()
	nc := s.conns[conn]
	if nc == nil {
		var err error
		nc, err = s.dial()
		require.NoError(s.t, err)
		s.conns[conn] = nc
	}
	s.mu.Unlock()
	end := func() kmsg.Response {
		nc.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, conn)
		return nil
	}
	_, _ = nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("client")).AppendRequest(nil, q, 1))
	if sent != nil {
		time.Sleep(50 * time.Millisecond) // let the broker process the request
		close(sent)
	}
	if p, ok := q.(*kmsg.ProduceRequest); ok && p.Acks == 0 {
		return nil
	}
	_ = nc.SetReadDeadline(time.Now().Add(10 * time.Second))
	size := make([]byte, 4)
	if _, err := io.ReadFull(nc, size); err != nil {
		return end()
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	if _, err := io.ReadFull(nc, body); err != nil {
		return end()
	}
	r := q.ResponseKind()
	r.SetVersion(q.GetVersion())
	body = body[4:]
	if r.IsFlexible() && kmsg.Key(q.Key()) != kmsg.ApiVersions {
		body = body[1:]
	}
	require.NoError(s.t, r.ReadFrom(body), kmsg.NameForKey(q.Key()))
	return r
}

// parseRequest builds a request from its script notation.
func (s *scriptClient) parseRequest(key, version int16, text string) kmsg.Request {
	q := kmsg.RequestForKey(key)
	require.NotNil(s.t, q, text)
	setDefaults(reflect.ValueOf(q))
	if text != "" {
		p := &parser{s: s, text: text}
		v := p.value()
		require.Empty(s.t, strings.TrimSpace(p.text), "after %s", text)
		s.fill(reflect.ValueOf(q).Elem(), v)
	}
	q.SetVersion(version)
	return q
}

// setDefaults gives fields the values that most clients send.
func setDefaults(v reflect.Value) {
	if d, ok := v.Interface().(interface{ Default() }); ok {
		d.Default()
	}
	switch q := v.Interface().(type) {
	case *kmsg.ProduceRequest:
		q.Acks, q.TimeoutMillis = -1, 3000
	case *kmsg.FetchRequest:
		q.ReplicaID, q.MaxWaitMillis, q.MaxBytes, q.SessionEpoch = -1, 10, 1<<20, -1
	case *kmsg.FetchRequestTopicPartition:
		q.PartitionMaxBytes = 1 << 20
	case *kmsg.ListOffsetsRequest:
		q.ReplicaID = -1
	case *kmsg.JoinGroupRequest:
		q.SessionTimeoutMillis, q.RebalanceTimeoutMillis, q.ProtocolType = 10_000, 5000, "consumer"
		q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte("x")}}
	case *kmsg.InitProducerIDRequest:
		q.TransactionTimeoutMillis = 30_000
	}
}

// fill assigns a parsed value to a request field.
func (s *scriptClient) fill(to reflect.Value, v any) {
	if v == nil {
		to.SetZero()
		return
	}
	switch to.Kind() {
	case reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		setDefaults(to)
		s.fill(to.Elem(), v)
	case reflect.Struct:
		fields, ok := v.(map[string]any)
		require.True(s.t, ok, "%v is not a %s", v, to.Type())
		for name, x := range fields {
			f := to.FieldByName(name)
			require.True(s.t, f.IsValid(), "%s has no %s", to.Type(), name)
			s.fill(f, x)
		}
		if name, named := fields["Topic"]; named && fields["TopicID"] == nil && strings.HasPrefix(to.Type().Name(), "Fetch") {
			s.fill(to.FieldByName("TopicID"), name) // also set the topic ID, which newer request versions use instead of the name
		}
	case reflect.Slice:
		if to.Type().Elem().Kind() == reflect.Uint8 {
			to.SetBytes(s.encodeBytes(v))
			return
		}
		all, ok := v.([]any)
		require.True(s.t, ok, "%v is not a list", v)
		to.Set(reflect.MakeSlice(to.Type(), len(all), len(all)))
		for i, x := range all {
			setDefaults(to.Index(i).Addr())
			s.fill(to.Index(i), x)
		}
	case reflect.Array: // a 16-byte topic ID, which test scripts specify by topic name
		name := fmt.Sprint(v)
		id, known := s.ids[name]
		if !known && name != "none" {
			id = [16]byte{7}
		}
		to.Set(reflect.ValueOf(id))
	case reflect.String:
		to.SetString(fmt.Sprint(v))
	case reflect.Bool:
		to.SetBool(v.(bool))
	case reflect.Float64:
		to.SetFloat(float64(v.(int64)))
	default:
		n, ok := v.(int64)
		require.True(s.t, ok, "%v is not a number", v)
		to.SetInt(n)
	}
}

// encodeBytes encodes a string, a subscription such as {topics: [t], owned: true}, or record batches.
func (s *scriptClient) encodeBytes(v any) []byte {
	switch v := v.(type) {
	case []any:
		out := []byte{}
		for _, x := range v {
			out = append(out, s.encodeBytes(x)...)
		}
		return out
	case map[string]any:
		if topics, ok := v["topics"].([]any); ok {
			m := kmsg.NewConsumerMemberMetadata()
			for _, t := range topics {
				m.Topics = append(m.Topics, t.(string))
				if v["owned"] == true {
					m.Version, m.OwnedPartitions = 1, append(m.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: t.(string), Partitions: []int32{0}})
				}
			}
			return m.AppendTo(nil)
		}
		return s.buildBatch(v)
	}
	return []byte(fmt.Sprint(v))
}

// batchFields gives the offset and size of each batch header field that a script can override.
var batchFields = map[string][2]int{
	"offset": {0, 8}, "leaderEpoch": {12, 4}, "magic": {16, 1}, "attributes": {21, 2}, "last": {23, 4}, "firstTime": {27, 8}, "maxTime": {35, 8},
	"id": {43, 8}, "epoch": {51, 2}, "seq": {53, 4}, "count": {57, 4},
}

// buildBatch encodes the record batch that a test script describes: its record count and, optionally, keys,
// timestamps, codec and header fields. The record values are "v0", "v1" and so on.
func (s *scriptClient) buildBatch(of map[string]any) []byte {
	n, _ := of["n"].(int64)
	keys, _ := of["keys"].([]any)
	times, _ := of["times"].([]any)
	n = max(n, 1, int64(len(keys)), int64(len(times)))
	var enc record.Encoding
	for _, c := range []record.Compression{record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		if fmt.Sprint(c) == fmt.Sprint(of["codec"]) {
			enc.Compression = c
		}
	}
	var records []record.Record
	for i := range int(n) {
		r := record.Record{Value: fmt.Append(nil, "v", i), Timestamp: time.Now()}
		if i < len(keys) && keys[i] != nil {
			r.Key = fmt.Append(nil, keys[i])
		}
		if i < len(times) {
			r.Timestamp = time.UnixMilli(times[i].(int64))
		}
		if size, ok := of["size"].(int64); ok {
			r.Value = make([]byte, size)
		}
		if of["deleted"] == true {
			r.Value = nil
		}
		records = append(records, r)
	}
	if magic, old := of["magic"].(int64); old && magic < 2 {
		return legacyMessages(records, byte(magic))
	}
	b, err := record.V2.AppendFrames(nil, records, enc)
	require.NoError(s.t, err)
	for name, at := range batchFields {
		v, ok := of[name].(int64)
		for i := range at[1] {
			if ok {
				b[at[0]+i] = byte(v >> (8 * (at[1] - 1 - i)))
			}
		}
	}
	if of["tx"] == true {
		b[22] |= 1 << 4
	}
	if of["control"] == true {
		b[22] |= 1 << 5
	}
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// legacyMessages encodes records in the message format used before Kafka 0.11.
func legacyMessages(records []record.Record, magic byte) (out []byte) {
	for i, r := range records {
		m := []byte{magic, 0}
		if magic == 1 {
			m = binary.BigEndian.AppendUint64(m, uint64(r.Timestamp.UnixMilli()))
		}
		m = binary.BigEndian.AppendUint32(m, 0xffffffff)
		m = append(binary.BigEndian.AppendUint32(m, uint32(len(r.Value))), r.Value...)
		out = binary.BigEndian.AppendUint64(out, uint64(i))
		out = binary.BigEndian.AppendUint32(out, uint32(len(m)+4))
		out = append(binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(m)), m...)
	}
	return out
}

// parser parses the JSON-like request notation of the test scripts: objects, lists, unquoted strings, numbers,
// booleans and null.
type parser struct {
	s    *scriptClient
	text string
}

var word = regexp.MustCompile(`^(?:"[^"]*"|[^\s,{}\[\]:"]+)`)

func (p *parser) next(token string) bool {
	p.text = strings.TrimLeft(p.text, " ")
	rest, found := strings.CutPrefix(p.text, token)
	if found {
		p.text = rest
	}
	return found
}

func (p *parser) word() string {
	p.next(" ")
	w := word.FindString(p.text)
	require.NotEmpty(p.s.t, w, "a value is missing before %q", p.text)
	p.text = p.text[len(w):]
	return w
}

func (p *parser) value() any {
	switch {
	case p.next("{"):
		out := map[string]any{}
		for !p.next("}") {
			name := p.word()
			require.True(p.s.t, p.next(":"), "a colon is missing after %s", name)
			out[name] = p.value()
			p.next(",")
		}
		return out
	case p.next("["):
		out := []any{}
		for !p.next("]") {
			out = append(out, p.value())
			p.next(",")
		}
		return out
	}
	w := p.word()
	switch w {
	case "null":
		return nil
	case "true", "false":
		return w == "true"
	case "now":
		return time.Now().UnixMilli()
	}
	if quoted, ok := strings.CutPrefix(w, `"`); ok {
		return p.s.expandName(strings.TrimSuffix(quoted, `"`))
	}
	if path, ok := strings.CutPrefix(w, "$"); ok {
		return p.s.resolveReference(path)
	}
	if n, err := strconv.ParseInt(w, 0, 64); err == nil {
		return n
	}
	if text, times, ok := strings.Cut(w, "*"); ok {
		if n, err := strconv.Atoi(times); err == nil {
			return strings.Repeat(text, n)
		}
	}
	return p.s.expandName(w)
}

// resolveReference evaluates a reference to an earlier response, such as a.MemberID, a.Topics.0.Partitions.1.Offset or a.ProducerEpoch+1.
func (s *scriptClient) resolveReference(path string) any {
	path, more, _ := strings.Cut(path, "+")
	path, less, _ := strings.Cut(path, "-")
	fields := strings.Split(path, ".")
	s.mu.Lock()
	r := s.replies[fields[0]]
	s.mu.Unlock()
	if r == nil {
		return int64(0)
	}
	v := reflect.ValueOf(r)
	for _, f := range fields[1:] {
		if v = reflect.Indirect(v); v.Kind() == reflect.Slice {
			i, _ := strconv.Atoi(f)
			if i >= v.Len() {
				return int64(0)
			}
			v = v.Index(i)
		} else {
			v = v.FieldByName(f)
		}
		require.True(s.t, v.IsValid(), "there is no %s in %s", f, path)
	}
	if v = reflect.Indirect(v); !v.IsValid() {
		return nil
	}
	if v.CanInt() {
		up, _ := strconv.Atoi(more)
		down, _ := strconv.Atoi(less)
		return v.Int() + int64(up-down)
	}
	return v.Interface()
}
