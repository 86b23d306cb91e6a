package server

import (
	"cmp"
	"fmt"
	"strings"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/access"
	"logbook/engine/metadata"
	"logbook/engine/wire"
)

// authorize returns an error if the ACLs do not allow the request q of the given type.
func (s *session) authorize(kind string, q any) error {
	if !s.b.service.Access().EnforcesACLs() {
		return nil
	}
	topic := func(op metadata.Operation, names ...string) error {
		for _, name := range names {
			if err := s.checkPermission(op, metadata.TopicResource, name); err != nil {
				return err
			}
		}
		return nil
	}
	group := func(op metadata.Operation, name string) error {
		return s.checkPermission(op, metadata.GroupResource, name)
	}
	transactional := func(id string) error { return s.checkPermission(metadata.Write, metadata.TransactionResource, id) }
	cluster := func(op metadata.Operation) error {
		return s.checkPermission(op, metadata.ClusterResource, metadata.ClusterName)
	}
	switch q := q.(type) {
	case wire.Vouch:
		return nil // brokers use this request to authenticate each other, so it needs no ACL
	case wire.Metadata:
		return topic(metadata.Describe, q.Topics...)
	case wire.CreateTopic:
		if cluster(metadata.Create) == nil {
			return nil
		}
		return topic(metadata.Create, q.Name)
	case wire.AlterTopic:
		if q.Partitions != 0 {
			if err := topic(metadata.Alter, q.Name); err != nil {
				return err
			}
		}
		if len(q.Settings) > 0 {
			return topic(metadata.AlterConfigs, q.Name)
		}
		return nil
	case wire.DeleteTopic:
		return topic(metadata.Delete, q.Name)
	case wire.Produce:
		if q.TransactionalID != "" {
			if err := transactional(q.TransactionalID); err != nil {
				return err
			}
		}
		return topic(metadata.Write, q.Topic)
	case wire.BeginProducer:
		return transactional(q.Producer.TransactionalID)
	case wire.AddToTransaction:
		err := transactional(q.Producer.TransactionalID)
		for _, p := range q.Partitions {
			err = cmp.Or(err, topic(metadata.Write, p.Topic))
		}
		for _, name := range q.Groups {
			err = cmp.Or(err, group(metadata.Read, name))
		}
		return err
	case wire.EndTransaction:
		return transactional(q.Producer.TransactionalID)
	case wire.Fetch:
		return topic(metadata.Read, q.Topic)
	case wire.ListOffsets:
		return topic(metadata.Describe, q.Topic)
	case wire.DeleteRecords:
		return topic(metadata.Delete, q.Topic)
	case wire.FindCoordinator:
		// The key in q.Group can be a transactional ID or a group name, so Describe permission on either is enough.
		if s.checkPermission(metadata.Describe, metadata.TransactionResource, q.Group) == nil {
			return nil
		}
		return group(metadata.Describe, q.Group)
	case wire.JoinGroup:
		return cmp.Or(group(metadata.Read, q.Group), topic(metadata.Read, q.Topics...))
	case wire.MemberRequest:
		return group(metadata.Read, q.Group)
	case wire.CommitOffsets:
		if len(q.Settings) > 0 {
			return group(metadata.AlterConfigs, q.Group)
		}
		var names []string
		for _, o := range q.Offsets {
			names = append(names, o.Topic)
		}
		err := cmp.Or(group(metadata.Read, q.Group), topic(metadata.Read, names...))
		if q.Producer != nil {
			err = cmp.Or(err, transactional(q.Producer.TransactionalID))
		}
		return err
	case wire.FetchOffsets:
		return group(metadata.Describe, q.Group)
	case wire.DescribeGroup:
		return group(metadata.Describe, q.Group)
	case wire.DeleteOffsets:
		return cmp.Or(group(metadata.Delete, q.Group), topic(metadata.Read, q.Topic))
	case wire.DeleteGroup:
		return group(metadata.Delete, q.Group)
	case wire.DescribeCluster, wire.Empty: // Empty is the payload of the list_* requests
		return cluster(metadata.Describe)
	case wire.PartitionRequest:
		if kind == "status" {
			return topic(metadata.Describe, q.Topic)
		}
	}
	return cluster(metadata.Alter)
}

// checkPermission returns an error unless the client may perform op on the resource.
func (s *session) checkPermission(op metadata.Operation, kind metadata.ResourceKind, name string) error {
	if s.b.service.Access().Authorize(s.caller, op, kind, name) {
		return nil
	}
	what := metadata.Resource{Kind: kind, Name: name}
	message := fmt.Sprintf("%s may not %s %s; a super user can add an ACL that allows it", s.caller.User, strings.ReplaceAll(string(op), "_", " "), what)
	return &failure.Error{Code: failure.Unauthorized, Message: message, Err: &permissionError{op, what}}
}

// filterMetadata removes the topics that the client may not describe.
func (s *session) filterMetadata(m wire.MetadataReply, err error) (wire.MetadataReply, error) {
	m.Topics = access.KeepVisible(s.b.service.Access().VisibleTo(s.caller), m.Topics, func(t wire.Topic) string { return t.Name })
	return m, err
}

// principalPrefix precedes the user name in stored ACLs, as in Kafka.
const principalPrefix = "User:"

func toWireRule(r metadata.Rule) wire.Rule {
	w := wire.Rule{
		User: strings.TrimPrefix(r.Principal, principalPrefix), Operation: string(r.Operation), Kind: string(r.Kind), Name: r.Name, Prefix: r.Prefix, Deny: r.Deny,
	}
	if r.Host != "*" {
		w.Host = r.Host
	}
	if r.Kind == metadata.ClusterResource {
		w.Name = ""
	}
	return w
}

func fromWireRules(all []wire.Rule) []metadata.Rule {
	var out []metadata.Rule
	for _, w := range all {
		r := metadata.Rule{
			Kind: metadata.ResourceKind(w.Kind), Name: w.Name, Prefix: w.Prefix,
			Principal: principalPrefix + w.User, Host: cmp.Or(w.Host, "*"), Operation: metadata.Operation(w.Operation), Deny: w.Deny,
		}
		if r.Kind == metadata.ClusterResource && r.Name == "" {
			r.Name = metadata.ClusterName
		}
		out = append(out, r)
	}
	return out
}

// Refuse returns an error, and logs the denial, if the ACLs do not allow the caller to make request q. kind is the
// request type, such as "fetch".
func (b *Server) Refuse(caller access.Caller, kind string, q any) error {
	s := &session{b: b, caller: caller}
	return b.logDenial(caller, s.authorize(kind, q))
}
