package kafkatest

import (
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
)

// selector is the topic and the group that a fault is limited to. An empty name selects any.
type selector struct {
	topic, group string
	stored       *metadata.Topic // the topic as the broker knows it now, or nil; set by resolve
}

// The fields in which kmsg's requests, and the entries of their lists, name topics and groups.
var (
	topicFields = []string{"Topic", "TopicID", "TopicNames", "SubscribedTopicNames", "ResourceName"}
	groupFields = []string{"Group", "GroupID", "Groups", "GroupIDs", "CoordinatorKey", "CoordinatorKeys", "ResourceName"}
)

// resolve looks up the topic for each request anew, because a recreated topic has another ID.
func (s selector) resolve(image *metadata.Image) selector {
	s.stored = image.Topic(s.topic)
	if s.topic == coordinator.OffsetsTopic {
		s.stored = image.Topic(coordinator.GroupsTopic)
	}
	return s
}

// disjoint reports whether no part of a request can match both selectors.
func (s selector) disjoint(other selector) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(s.topic, other.topic) || differ(s.group, other.group)
}

// matches reports whether a request, or an entry of a request or response, names the topic and the group. In a request
// for several groups, the topic must be listed under the selected one.
func (s selector) matches(v reflect.Value) bool {
	if s.group != "" && s.names(v, groupFields, s.group, "GROUP") {
		s.group = ""
	}
	if s.group == "" && (s.topic == "" || s.names(v, topicFields, s.topic, "TOPIC")) {
		return true
	}
	for field, list := range v.Fields() {
		if isEntryList(field) {
			for _, entry := range list.Seq2() {
				if s.matches(entry) {
					return true
				}
			}
		}
	}
	return false
}

// names reports whether one of the given fields of a struct holds the name. resourceType is the kind of name, as config
// and ACL requests spell it.
func (s selector) names(v reflect.Value, fields []string, name, resourceType string) bool {
	if kind := v.FieldByName("CoordinatorType"); kind.IsValid() && kind.Int() != 0 { // the keys are not groups
		return false
	}
	if kind := v.FieldByName("ResourceType"); kind.IsValid() && !strings.HasPrefix(kind.Interface().(interface{ String() string }).String(), resourceType) {
		return false
	}
	return slices.ContainsFunc(fields, func(fieldName string) bool {
		field := v.FieldByName(fieldName)
		if !field.IsValid() {
			return false
		}
		switch value := field.Interface().(type) {
		case string:
			return value == name
		case *string:
			return value != nil && *value == name
		case []string:
			return slices.Contains(value, name)
		case [16]byte:
			return s.stored != nil && value != [16]byte{} && value == s.stored.ID
		}
		return false
	})
}

// isEntryList reports whether a field lists things that a request acts on.
func isEntryList(field reflect.StructField) bool {
	return field.Type.Kind() == reflect.Slice && field.Type.Elem().Kind() == reflect.Struct && !strings.HasPrefix(field.Name, "Forgotten")
}

// hasField reports whether a request type, or an entry of one of its lists, has one of the fields.
func hasField(t reflect.Type, fields []string) bool {
	for field := range t.Fields() {
		if slices.Contains(fields, field.Name) || (isEntryList(field) && hasField(field.Type.Elem(), fields)) {
			return true
		}
	}
	return false
}

// expand returns a request for all topics as a request for the selected one. It returns other requests unchanged.
func (s selector) expand(body kmsg.Request) kmsg.Request {
	if s.stored == nil {
		return body
	}
	partitions := func() (all []int32) {
		for p := range s.stored.Partitions {
			all = append(all, int32(p))
		}
		return all
	}
	switch q := body.(type) {
	case *kmsg.MetadataRequest:
		if q.Topics == nil || (q.Version == 0 && len(q.Topics) == 0) {
			return &kmsg.MetadataRequest{Version: q.Version, Topics: []kmsg.MetadataRequestTopic{{Topic: &s.topic, TopicID: s.stored.ID}}}
		}
	case *kmsg.OffsetFetchRequest:
		expanded := *q
		if q.Topics == nil && len(q.Groups) == 0 {
			expanded.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: s.topic, Partitions: partitions()}}
		}
		expanded.Groups = slices.Clone(q.Groups)
		for i, g := range q.Groups {
			if g.Topics == nil {
				expanded.Groups[i].Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: s.topic, TopicID: s.stored.ID, Partitions: partitions()}}
			}
		}
		return &expanded
	}
	return body
}

// splitTopics divides the Topics list of a request, response or group entry into the selected topic and the others.
func (s selector) splitTopics(parent any) (selected, others reflect.Value) {
	list := topicsOf(parent)
	selected, others = reflect.MakeSlice(list.Type(), 0, 1), reflect.MakeSlice(list.Type(), 0, list.Len())
	for _, entry := range list.Seq2() {
		if s.names(entry, topicFields, s.topic, "TOPIC") {
			selected = reflect.Append(selected, entry)
		} else {
			others = reflect.Append(others, entry)
		}
	}
	return selected, others
}

func topicsOf(parent any) reflect.Value { return reflect.ValueOf(parent).Elem().FieldByName("Topics") }
