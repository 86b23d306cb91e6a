package metadata

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Operation is an ACL operation, named as in Kafka.
type Operation string

// ACL operations.
const (
	AllOperations   Operation = "all"
	Read            Operation = "read"
	Write           Operation = "write"
	Create          Operation = "create"
	Delete          Operation = "delete"
	Alter           Operation = "alter"
	Describe        Operation = "describe"
	ClusterAction   Operation = "cluster_action"
	DescribeConfigs Operation = "describe_configs"
	AlterConfigs    Operation = "alter_configs"
	IdempotentWrite Operation = "idempotent_write"
)

// Operations lists all ACL operations.
var Operations = []Operation{AllOperations, Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite}

// implies reports whether permission for o implies permission for other.
func (o Operation) implies(other Operation) bool {
	switch {
	case o == AllOperations || o == other:
		return true
	case other == Describe:
		return o == Read || o == Write || o == Delete || o == Alter
	case other == DescribeConfigs:
		return o == AlterConfigs
	}
	return false
}

// ResourceKind is an ACL resource type.
type ResourceKind string

// ACL resource types.
const (
	TopicResource       ResourceKind = "topic"
	GroupResource       ResourceKind = "group"
	ClusterResource     ResourceKind = "cluster"
	TransactionResource ResourceKind = "transactional_id"
)

// ResourceKinds lists all resource types.
var ResourceKinds = []ResourceKind{TopicResource, GroupResource, ClusterResource, TransactionResource}

// ClusterName is the fixed name of the cluster resource.
const ClusterName = "kafka-cluster"

// Resource is an ACL resource pattern: a literal name, a prefix, or * for all resources of the type.
type Resource struct {
	Kind   ResourceKind `json:"kind"`
	Name   string       `json:"name"`
	Prefix bool         `json:"prefix,omitempty"`
}

// String names the resource as Kafka's tools do, such as topic:orders and topic:audit-*.
func (r Resource) String() string {
	if r.Prefix {
		return string(r.Kind) + ":" + r.Name + "*"
	}
	return string(r.Kind) + ":" + r.Name
}

// key returns a unique map key for the resource pattern. The String method is unsuitable, because it prints the prefix
// "a" and the literal name "a*" alike.
func (r Resource) key() string {
	if r.Prefix {
		return string(r.Kind) + "/prefix/" + r.Name
	}
	return string(r.Kind) + "/name/" + r.Name
}

// Grant allows or denies one operation to one principal. Deny wins over allow.
type Grant struct {
	Principal string    `json:"principal"` // for example "User:alice", or "User:*" for every user
	Host      string    `json:"host"`      // an IP address, a network, or * for all hosts
	Operation Operation `json:"operation"`
	Deny      bool      `json:"deny,omitempty"`
}

// everyUser is the principal of grants to all users.
const everyUser = "User:*"

// Rule is an ACL entry: a grant on a resource pattern.
type Rule struct {
	Resource
	Grant
}

// Check returns an error if the rule is invalid.
func (r Rule) Check() error {
	kind, name, ok := strings.Cut(r.Principal, ":")
	switch {
	case !slices.Contains(ResourceKinds, r.Kind):
		return fmt.Errorf("unknown resource type %q; use one of %v", r.Kind, ResourceKinds)
	case r.Name == "" || len(r.Name) > MaxUserName:
		return fmt.Errorf("invalid resource name of %d bytes: must have 1 to %d bytes", len(r.Name), MaxUserName)
	case r.Kind == ClusterResource && (r.Name != ClusterName || r.Prefix):
		return fmt.Errorf("invalid cluster resource %s: its name must be %s", r.Resource, ClusterName)
	case !ok || kind != "User" || name == "" || len(name) > MaxUserName:
		return fmt.Errorf("invalid principal %q: must be User:NAME, or User:* for all users", r.Principal)
	case r.Host == "" || len(r.Host) > 64:
		return fmt.Errorf("invalid host %q: must be an IP address, a network, or * for all hosts", r.Host)
	case !slices.Contains(Operations, r.Operation):
		return fmt.Errorf("unknown operation %q; use one of %v", r.Operation, Operations)
	}
	return nil
}

// AccessRecord holds the complete ACL of a resource pattern. Empty Grants deletes it.
type AccessRecord struct {
	Resource Resource `json:"resource"`
	Grants   []Grant  `json:"grants,omitempty"`
}

func (r *AccessRecord) validate() error {
	for _, g := range r.Grants {
		if err := (Rule{r.Resource, g}).Check(); err != nil {
			return err
		}
	}
	return nil
}

// aclIndex indexes an ACL by principal, because a topic may have thousands of grants and each request needs those of one
// user.
type aclIndex struct {
	*AccessRecord
	byPrincipal map[string][]Grant
}

func newACLIndex(r *AccessRecord) *aclIndex {
	a := &aclIndex{AccessRecord: r, byPrincipal: map[string][]Grant{}}
	for _, g := range r.Grants {
		a.byPrincipal[g.Principal] = append(a.byPrincipal[g.Principal], g)
	}
	return a
}

// Rules returns all ACL entries, sorted by resource.
func (i *Image) Rules() []Rule {
	var out []Rule
	for _, r := range sortedBy(i.access, Resource.key) {
		for _, g := range i.access[r].Grants {
			out = append(out, Rule{r, g})
		}
	}
	return out
}

// sortedBy returns m's keys, sorted by text(key).
func sortedBy[K comparable, V any](m map[K]V, text func(K) string) []K {
	return slices.SortedFunc(maps.Keys(m), func(a, b K) int { return strings.Compare(text(a), text(b)) })
}

// Grants returns the ACL of a resource pattern. The caller must not modify it.
func (i *Image) Grants(r Resource) []Grant {
	if a := i.access[r]; a != nil {
		return a.Grants
	}
	return nil
}

// GrantsTo returns the entries of r's ACL that name exactly this principal. The caller must not modify them.
func (i *Image) GrantsTo(r Resource, principal string) []Grant {
	if a := i.access[r]; a != nil {
		return a.byPrincipal[principal]
	}
	return nil
}

// AllowsAny checks the ACLs for a client that has several principals. The operation is allowed if at least one
// principal is allowed and none is denied. ruled reports whether any ACL matches the resource. If none does, the
// caller applies its default (Kafka's allow.everyone.if.no.acl.found).
func (i *Image) AllowsAny(principals []string, host string, op Operation, kind ResourceKind, name string) (allowed, ruled bool) {
	denied := false
	principals = append([]string{everyUser}, principals...)
	evaluate := func(r Resource) {
		ruled = ruled || len(i.Grants(r)) > 0
		for _, to := range principals {
			for _, g := range i.GrantsTo(r, to) {
				switch {
				case !g.coversHost(host):
				case g.Deny:
					denied = denied || g.Operation == op || g.Operation == AllOperations
				default:
					allowed = allowed || g.Operation.implies(op)
				}
			}
		}
	}
	if len(i.access) > 0 {
		evaluate(Resource{Kind: kind, Name: name})
		evaluate(Resource{Kind: kind, Name: "*"})
		for n := range len(name) {
			evaluate(Resource{Kind: kind, Name: name[:n+1], Prefix: true})
		}
	}
	return allowed && !denied, ruled
}
