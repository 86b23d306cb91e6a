package kafka

import (
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/internal/broker/audit"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

// This file authorizes requests (KIP-11) and serves the ACL admin APIs. Package metadata stores and evaluates the ACLs.

// authorizationErrors maps each resource type to its authorization error.
var authorizationErrors = map[metadata.ResourceKind]*kerr.Error{
	metadata.TopicResource:       kerr.TopicAuthorizationFailed,
	metadata.GroupResource:       kerr.GroupAuthorizationFailed,
	metadata.ClusterResource:     kerr.ClusterAuthorizationFailed,
	metadata.TransactionResource: kerr.TransactionalIDAuthorizationFailed,
}

// isAllowed reports whether the client has a permission. Unlike authorize it logs nothing, so it suits filtering a list.
func (c *conn) isAllowed(op metadata.Operation, kind metadata.ResourceKind, name string) bool {
	return c.f.svc.Access().Authorize(c.caller, op, kind, name)
}

func (c *conn) isAllowedOnCluster(op metadata.Operation) bool {
	return c.isAllowed(op, metadata.ClusterResource, metadata.ClusterName)
}

// authorize returns 0 if the client has a permission. Otherwise it logs the denial and returns its error code.
func (c *conn) authorize(op metadata.Operation, kind metadata.ResourceKind, name string) int16 {
	if c.isAllowed(op, kind, name) {
		return 0
	}
	c.f.audit.Denied(audit.Caller(c.caller), string(op), metadata.Resource{Kind: kind, Name: name}.String())
	return authorizationErrors[kind].Code
}

func (c *conn) authorizeTopic(op metadata.Operation, name string) int16 {
	return c.authorize(op, metadata.TopicResource, name)
}

func (c *conn) authorizeGroup(op metadata.Operation, name string) int16 {
	return c.authorize(op, metadata.GroupResource, name)
}

func (c *conn) authorizeCluster(op metadata.Operation) int16 {
	return c.authorize(op, metadata.ClusterResource, metadata.ClusterName)
}

// operations lists the operations that apply to each resource type.
var operations = map[metadata.ResourceKind][]metadata.Operation{
	metadata.TopicResource: {
		metadata.Read, metadata.Write, metadata.Create, metadata.Delete, metadata.Alter, metadata.Describe, metadata.DescribeConfigs, metadata.AlterConfigs,
	},
	metadata.GroupResource: {metadata.Read, metadata.Delete, metadata.Describe, metadata.DescribeConfigs, metadata.AlterConfigs},
	metadata.ClusterResource: {
		metadata.Create, metadata.Alter, metadata.Describe, metadata.ClusterAction, metadata.DescribeConfigs, metadata.AlterConfigs, metadata.IdempotentWrite,
	},
	metadata.TransactionResource: {metadata.Describe, metadata.Write},
}

// authorizedOperations returns the bit set of operations that the client may perform on a resource (KIP-430).
func (c *conn) authorizedOperations(kind metadata.ResourceKind, name string) (bits int32) {
	for _, op := range operations[kind] {
		if c.f.svc.Access().Authorize(c.caller, op, kind, name) {
			n, _ := kmsg.ParseACLOperation(string(op))
			bits |= 1 << n
		}
	}
	return bits
}

// aclFilter is the filter of a DescribeACLs or DeleteACLs request.
type aclFilter struct {
	kind            kmsg.ACLResourceType
	name            *string
	pattern         kmsg.ACLResourcePatternType
	principal, host *string
	operation       kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

// aclFinder evaluates the filters of one request. It uses indexed lookups where it can, because there may be thousands
// of both filters and ACLs.
type aclFinder struct {
	image *metadata.Image
	all   func() []metadata.Rule // returns every ACL; the list is built only once
}

func (c *conn) newACLFinder() aclFinder {
	image := c.f.svc.Image()
	return aclFinder{image, sync.OnceValue(image.Rules)}
}

// find returns the ACLs that match f.
func (s aclFinder) find(f aclFilter) (out []metadata.Rule) {
	if f.name == nil {
		for _, r := range s.all() {
			if f.matches(r) {
				out = append(out, r)
			}
		}
		return out
	}
	for _, r := range f.candidateResources() {
		grants := s.image.Grants(r)
		if f.principal != nil {
			grants = s.image.GrantsTo(r, *f.principal)
		}
		for _, g := range grants {
			if rule := (metadata.Rule{Resource: r, Grant: g}); f.matches(rule) {
				out = append(out, rule)
			}
		}
	}
	return out
}

// candidateResources returns the resource patterns that f can match. f.name must not be nil.
func (f aclFilter) candidateResources() (out []metadata.Resource) {
	for _, kind := range metadata.ResourceKinds {
		add := func(name string, prefix bool) {
			out = append(out, metadata.Resource{Kind: kind, Name: name, Prefix: prefix})
		}
		if f.pattern != kmsg.ACLResourcePatternTypePrefixed {
			add(*f.name, false)
		}
		if f.pattern != kmsg.ACLResourcePatternTypeMatch {
			add(*f.name, true)
			continue
		}
		if *f.name != "*" {
			add("*", false)
		}
		for n := range min(len(*f.name), metadata.MaxUserName) {
			add((*f.name)[:n+1], true)
		}
	}
	return out
}

func (f aclFilter) matches(r metadata.Rule) bool {
	if f.principal != nil && *f.principal != r.Principal || f.host != nil && *f.host != r.Host {
		return false
	}
	kind, pattern, operation, permission := aclEnums(r)
	return (f.pattern != kmsg.ACLResourcePatternTypeLiteral && f.pattern != kmsg.ACLResourcePatternTypePrefixed || f.pattern == pattern) &&
		(f.kind == kmsg.ACLResourceTypeAny || f.kind == kind) &&
		(f.operation == kmsg.ACLOperationAny || f.operation == operation) &&
		(f.permission == kmsg.ACLPermissionTypeAny || f.permission == permission)
}

// aclEnums returns the Kafka enum values for the fields of an ACL.
func aclEnums(r metadata.Rule) (kmsg.ACLResourceType, kmsg.ACLResourcePatternType, kmsg.ACLOperation, kmsg.ACLPermissionType) {
	kind, _ := kmsg.ParseACLResourceType(string(r.Kind))
	operation, _ := kmsg.ParseACLOperation(string(r.Operation))
	pattern, permission := kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLPermissionTypeAllow
	if r.Prefix {
		pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	if r.Deny {
		permission = kmsg.ACLPermissionTypeDeny
	}
	return kind, pattern, operation, permission
}

// handleDescribeACLs serves DescribeAcls (KIP-140). v1 adds prefixed patterns (KIP-290).
func (c *conn) handleDescribeACLs(q *kmsg.DescribeACLsRequest) *kmsg.DescribeACLsResponse {
	r := q.ResponseKind().(*kmsg.DescribeACLsResponse)
	r.Resources = []kmsg.DescribeACLsResponseResource{}
	if !c.f.svc.Access().EnforcesACLs() {
		r.ErrorCode, r.ErrorMessage = kerr.SecurityDisabled.Code, errorMessage(service.ErrUnguarded)
		return r
	}
	if r.ErrorCode = c.authorizeCluster(metadata.Describe); r.ErrorCode != 0 {
		return r
	}
	f := aclFilter{q.ResourceType, q.ResourceName, q.ResourcePatternType, q.Principal, q.Host, q.Operation, q.PermissionType}
	last := metadata.Resource{}
	for _, rule := range c.newACLFinder().find(f) {
		kind, pattern, operation, permission := aclEnums(rule)
		if rule.Resource != last {
			x := kmsg.NewDescribeACLsResponseResource()
			x.ResourceType, x.ResourceName, x.ResourcePatternType = kind, rule.Name, pattern
			r.Resources = append(r.Resources, x)
			last = rule.Resource
		}
		x := kmsg.NewDescribeACLsResponseResourceACL()
		x.Principal, x.Host, x.Operation, x.PermissionType = rule.Principal, rule.Host, operation, permission
		of := &r.Resources[len(r.Resources)-1]
		of.ACLs = append(of.ACLs, x)
	}
	return r
}

// ruleOf converts an entry of a CreateAcls request to a rule.
func ruleOf(x kmsg.CreateACLsRequestCreation) metadata.Rule {
	r := metadata.Rule{
		Kind: metadata.ResourceKind(strings.ToLower(x.ResourceType.String())),
		Name: x.ResourceName, Prefix: x.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
		Principal: x.Principal, Host: x.Host, Operation: metadata.Operation(strings.ToLower(x.Operation.String())),
		Deny: x.PermissionType == kmsg.ACLPermissionTypeDeny,
	}
	// A Rule cannot represent an invalid pattern type or permission type. Mark the rule as invalid by clearing r.Kind, so
	// that validation rejects it later.
	if x.ResourcePatternType != kmsg.ACLResourcePatternTypeLiteral && !r.Prefix || x.PermissionType != kmsg.ACLPermissionTypeAllow && !r.Deny {
		r.Kind = ""
	}
	return r
}

// authorizeACLChange returns 0 if the client may change ACLs, and otherwise an error code and message.
func (c *conn) authorizeACLChange() (int16, *string) {
	if !c.f.svc.Access().EnforcesACLs() {
		return kerr.SecurityDisabled.Code, errorMessage(service.ErrUnguarded)
	}
	return c.authorizeCluster(metadata.Alter), nil
}

func (c *conn) changeACLs(change controller.AccessChange) (int16, *string) {
	err := c.runAdmin("change_rules", change, func(done func(error)) { c.f.svc.ChangeAccess(change, done) })
	return adminErrorCode(err), errorMessage(err)
}

// handleCreateACLs serves CreateAcls (KIP-140). All valid entries are stored in one metadata change.
func (c *conn) handleCreateACLs(q *kmsg.CreateACLsRequest) *kmsg.CreateACLsResponse {
	r := q.ResponseKind().(*kmsg.CreateACLsResponse)
	code, reason := c.authorizeACLChange()
	var change controller.AccessChange
	for _, x := range q.Creations {
		rr := kmsg.NewCreateACLsResponseResult()
		rr.ErrorCode, rr.ErrorMessage = code, reason
		if rule := ruleOf(x); code == 0 {
			if err := rule.CheckNew(); err != nil {
				rr.ErrorCode, rr.ErrorMessage = kerr.InvalidRequest.Code, errorMessage(err)
			} else {
				change.Add = append(change.Add, rule)
			}
		}
		r.Results = append(r.Results, rr)
	}
	if len(change.Add) > 0 {
		code, reason = c.changeACLs(change)
	}
	for i := range r.Results {
		if rr := &r.Results[i]; rr.ErrorCode == 0 {
			rr.ErrorCode, rr.ErrorMessage = code, reason
		}
	}
	return r
}

// handleDeleteACLs serves DeleteAcls (KIP-140). All matching ACLs are removed in one metadata change.
func (c *conn) handleDeleteACLs(q *kmsg.DeleteACLsRequest) *kmsg.DeleteACLsResponse {
	r := q.ResponseKind().(*kmsg.DeleteACLsResponse)
	code, reason := c.authorizeACLChange()

	// The filters must see ACLs that were just created through another broker.
	var behind error
	if code == 0 {
		behind = c.catchUp()
	}

	rules := c.newACLFinder()
	var change controller.AccessChange
	for _, x := range q.Filters {
		rr := kmsg.NewDeleteACLsResponseResult()
		rr.ErrorCode, rr.ErrorMessage = code, reason
		if code == 0 {
			f := aclFilter{x.ResourceType, x.ResourceName, x.ResourcePatternType, x.Principal, x.Host, x.Operation, x.PermissionType}
			for _, rule := range rules.find(f) {
				change.Remove = append(change.Remove, rule)
				m := kmsg.NewDeleteACLsResponseResultMatchingACL()
				m.ResourceName, m.Principal, m.Host = rule.Name, rule.Principal, rule.Host
				m.ResourceType, m.ResourcePatternType, m.Operation, m.PermissionType = aclEnums(rule)
				rr.MatchingACLs = append(rr.MatchingACLs, m)
			}
		}
		r.Results = append(r.Results, rr)
	}

	switch {
	case behind != nil:
		c.logChange("change_rules", change, behind)
		code, reason = adminErrorCode(behind), errorMessage(behind)
	case len(change.Remove) > 0:
		code, reason = c.changeACLs(change)
	}
	if code != 0 {
		for i := range r.Results {
			rr := &r.Results[i]
			rr.ErrorCode, rr.ErrorMessage, rr.MatchingACLs = code, reason, nil
		}
	}
	return r
}
