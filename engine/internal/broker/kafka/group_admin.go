package kafka

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
)

// stateName returns Kafka's name for the state of a group.
func stateName(g coordinator.ClassicGroup) string {
	if !g.Known {
		return "Dead"
	}
	if g.State == group.Preparing {
		return "PreparingRebalance"
	}
	return string(g.State)
}

// groupNotFoundVersion is the first DescribeGroups version that returns GROUP_ID_NOT_FOUND for a missing group
// (KIP-1043). Earlier versions report the state Dead.
const groupNotFoundVersion = 6

// handleDescribeGroups serves DescribeGroups for classic groups. v3 adds authorized operations (KIP-430).
func (c *conn) handleDescribeGroups(q *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse {
	r := q.ResponseKind().(*kmsg.DescribeGroupsResponse)
	for _, name := range q.Groups {
		rg := kmsg.NewDescribeGroupsResponseGroup()
		rg.Group = name
		if q.IncludeAuthorizedOperations {
			rg.AuthorizedOperations = c.authorizedOperations(metadata.GroupResource, name)
		}
		if rg.ErrorCode = c.authorizeGroup(metadata.Describe, name); rg.ErrorCode != 0 {
			r.Groups = append(r.Groups, rg)
			continue
		}
		d, err := awaitErr(func(done func(coordinator.ClassicGroup, error)) { c.f.svc.Coordinator().DescribeClassic(name, done) })
		if err == nil && (!d.Known || d.Type != "classic") { // DescribeGroups treats consumer-protocol and share groups as nonexistent
			d = (coordinator.ClassicGroup{})
			if q.Version >= groupNotFoundVersion {
				err, rg.State = coordinator.ErrNoGroup, stateName(d)
			}
		}
		rg.ErrorCode = coordinatorErrorCode(err)
		if err == nil {
			rg.State, rg.ProtocolType, rg.Protocol = stateName(d), d.ProtocolType, d.Protocol
			if d.Known && d.ProtocolType == "" {
				rg.ProtocolType = "consumer" // a group that only stores committed offsets is reported as a consumer group
			}
			if d.State == group.Preparing || d.State == group.Completing { // protocol and metadata are not final during a rebalance
				rg.Protocol = ""
				for i := range d.Members {
					d.Members[i].Metadata = nil
				}
			}
		}
		for _, m := range d.Members {
			rm := kmsg.NewDescribeGroupsResponseGroupMember()
			rm.MemberID, rm.ClientID, rm.ClientHost = m.ID, m.ClientID, m.ClientHost
			rm.ProtocolMetadata, rm.MemberAssignment = m.Metadata, m.Assignment
			if m.Instance != "" {
				rm.InstanceID = &m.Instance
			}
			rg.Members = append(rg.Members, rm)
		}
		r.Groups = append(r.Groups, rg)
	}
	return r
}

// handleListGroups serves ListGroups. v4 filters by state (KIP-518) and v5 by group type (KIP-848).
func (c *conn) handleListGroups(q *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse {
	r := q.ResponseKind().(*kmsg.ListGroupsResponse)
	groups, err := awaitErr(c.f.svc.Coordinator().ClassicGroups)
	if r.ErrorCode = listErrorCode(err); r.ErrorCode != 0 {
		return r
	}

	for _, g := range groups {
		if !c.isAllowedOnCluster(metadata.Describe) && !c.isAllowed(metadata.Describe, metadata.GroupResource, g.Name) {
			continue
		}
		state := stateName(g)
		if len(q.StatesFilter) > 0 && !slices.ContainsFunc(q.StatesFilter, func(s string) bool { return strings.EqualFold(s, state) }) {
			continue
		}
		if len(q.TypesFilter) > 0 && !slices.ContainsFunc(q.TypesFilter, func(s string) bool { return strings.EqualFold(s, g.Type) }) {
			continue
		}
		rg := kmsg.NewListGroupsResponseGroup()
		rg.GroupType = g.Type
		rg.Group, rg.ProtocolType, rg.GroupState = g.Name, g.ProtocolType, state
		rg.ProtocolType = cmp.Or(rg.ProtocolType, "consumer")
		r.Groups = append(r.Groups, rg)
	}
	return r
}

// listErrorCode returns the error code for an incomplete list of groups or transactions. Clients
// ask the same broker again after it.
func listErrorCode(err error) int16 {
	if err != nil {
		return kerr.CoordinatorLoadInProgress.Code
	}
	return 0
}

// handleDeleteGroups serves DeleteGroups (KIP-229).
func (c *conn) handleDeleteGroups(q *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse {
	r := q.ResponseKind().(*kmsg.DeleteGroupsResponse)
	for i, name := range q.Groups {
		if slices.Contains(q.Groups[:i], name) {
			continue // the request lists this group twice
		}
		rg := kmsg.NewDeleteGroupsResponseGroup()
		rg.Group = name
		if rg.ErrorCode = c.authorizeGroup(metadata.Delete, name); rg.ErrorCode == 0 {
			rg.ErrorCode = coordinatorErrorCode(c.runAdmin("delete_group", name, func(done func(error)) { c.f.svc.Coordinator().DeleteGroup(name, done) }))
		}
		r.Groups = append(r.Groups, rg)
	}
	return r
}
