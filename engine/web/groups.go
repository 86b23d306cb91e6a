package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
	"logbook/engine/metadata"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// groupSummary is a row in the group list.
type groupSummary struct {
	Name    string   `json:"name"`
	State   string   `json:"state" doc:"empty if the coordinator is unavailable"`
	Members int      `json:"members"`
	Topics  []string `json:"topics"`
	Lag     int64    `json:"lag" doc:"total lag over all partitions; -1: unknown"`
	// Behind is the partition in which the group lags the most.
	Behind *wire.GroupOffset `json:"behind,omitempty" doc:"the partition with the largest lag"`
	Beyond bool              `json:"beyond,omitempty" doc:"only the name is set, because the list has too many groups"`
}

// Limits on how many consumer groups the group list describes, and how many have their lag recorded for charts.
const (
	maxDescribedGroups = 5000
	maxSampledGroups   = 500
)

func summarize(name string, g wire.DescribeGroupReply) groupSummary {
	s := groupSummary{Name: name, State: g.State, Members: len(g.Members), Topics: []string{}}
	for _, o := range slices.Concat(g.Offsets, g.Uncommitted) {
		if !slices.Contains(s.Topics, o.Topic) {
			s.Topics = append(s.Topics, o.Topic)
		}
		if o.Lag < 0 {
			s.Lag = -1 // if one partition's lag is unknown (-1), so is the total
		} else if s.Lag >= 0 {
			s.Lag += o.Lag
		}
		if o.Lag > 0 && (s.Behind == nil || o.Lag > s.Behind.Lag) {
			s.Behind = &o
		}
	}
	if s.Members > 0 && len(s.Topics) == 0 {
		// The group has members but reports no partitions, so its lag is unknown (-1). This happens before the first
		// assignment.
		s.Lag = -1
	}
	return s
}

// groupSummaries lists the consumer groups that the caller may see. It fetches state and lag for at most limit groups,
// and returns only the names of the rest. The list is incomplete while a coordinator is unavailable.
func (a *api) groupSummaries(ctx context.Context, limit int, who access.Caller) (out []groupSummary, complete bool) {
	ctx, cancel := stall.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	names, err := groupNames(ctx, a.b)
	complete = err == nil
	names = slices.DeleteFunc(names, func(name string) bool {
		return !a.b.Service().Access().Authorize(who, metadata.Describe, metadata.GroupResource, name)
	})
	described := make([]chan wire.DescribeGroupReply, min(len(names), limit))
	for i := range described {
		described[i] = make(chan wire.DescribeGroupReply, 1)
		a.b.DescribeGroupFor(who, names[i], func(g wire.DescribeGroupReply, err error) {
			if err != nil {
				g = wire.DescribeGroupReply{}
			}
			described[i] <- g
		})
	}
	out = make([]groupSummary, len(names))
	for i, name := range names {
		out[i] = groupSummary{Name: name, Topics: []string{}, Lag: -1}
		if i >= len(described) {
			out[i].Beyond = true
			continue
		}
		select {
		case g := <-described[i]:
			if g.State != "" {
				out[i] = summarize(name, g)
			}
		case <-ctx.Done():
		}
	}
	return out, complete
}

// groupDetail is a group's description with the caller's permissions on it.
type groupDetail struct {
	wire.DescribeGroupReply
	MayReset  bool                      `json:"may_reset" doc:"the caller may set its offsets"`
	MayDelete bool                      `json:"may_delete"`
	Blocked   []browse.BlockedPartition `json:"blocked,omitempty" doc:"partitions in which an open transaction holds back read_committed members"`
}

type groupQuery struct {
	Name string `query:"name" required:"true" maxLength:"249"`
}

func (a *api) group(ctx context.Context, c *client.Client, q *groupQuery) (groupDetail, error) {
	if err := a.authorize(ctx, "describe_group", wire.DescribeGroup{Group: q.Name}); err != nil {
		return groupDetail{}, err
	}
	g, err := c.Group(ctx, q.Name)
	// If ACLs are enabled, repeat the lookup and filter the result on this broker. ACLs can depend on the HTTP caller's
	// IP address, which the other brokers do not see.
	if err == nil && a.b.Service().Access().EnforcesACLs() {
		g, err = describeGroup(ctx, a.b, q.Name)
	}
	if err != nil {
		return groupDetail{}, err
	}
	if g.Generation == 0 && len(g.Members)+len(g.Offsets) == 0 && !slices.Contains(a.listGroups(ctx), q.Name) {
		return groupDetail{}, huma.Error404NotFound(fmt.Sprintf("group %q does not exist", q.Name))
	}
	who := callerOf(ctx)
	return groupDetail{
		DescribeGroupReply: g, Blocked: a.blockedPartitions(ctx, c, g),
		MayReset: a.isAllowed(who, metadata.Read, metadata.GroupResource, q.Name), MayDelete: a.isAllowed(who, metadata.Delete, metadata.GroupResource, q.Name),
	}, nil
}

// blockedPartitions lists the open transactions that hold a group back. It checks the ACLs again, for the HTTP caller's IP address.
func (a *api) blockedPartitions(ctx context.Context, c *client.Client, g wire.DescribeGroupReply) (out []browse.BlockedPartition) {
	who := callerOf(ctx)
	for _, end := range browse.GroupBlocked(ctx, c.Stream().Transport(), g) {
		switch t := end.Transaction; {
		case t == nil:
		case !a.isAllowed(who, metadata.Read, metadata.TopicResource, end.Partition.Topic):
			end.Transaction = nil
		case !a.isAllowed(who, metadata.Describe, metadata.TransactionResource, t.TransactionalID):
			end.Transaction = &stream.OpenTransaction{ProducerID: t.ProducerID}
		}
		out = append(out, end.Report(time.Now()))
	}
	return out
}

func (a *api) listGroups(ctx context.Context) []string {
	names, _ := groupNames(ctx, a.b)
	return names
}

type planQuery struct {
	Group     string `query:"group" required:"true" maxLength:"249"`
	Topic     string `query:"topic" maxLength:"249" doc:"default: every topic with a committed offset"`
	Partition int    `query:"partition" default:"-1" minimum:"-1" doc:"a single partition of topic; -1: all"`
	To        string `query:"to" maxLength:"64" doc:"earliest (default), latest, an offset, -N from the end, an RFC 3339 time or an age (90m, 7d)"`
	Shift     int64  `query:"shift" doc:"relative change of the committed offset; excludes to"`

	hasShift, emptyShift bool // whether the URL has a "shift" parameter, and whether its value is empty
}

// Resolve implements huma.Resolver. It records whether the "shift" query parameter is present, since 0 is a valid
// value.
func (q *planQuery) Resolve(ctx huma.Context) []error {
	u := ctx.URL()
	given := u.Query()
	q.hasShift = given.Has("shift")
	q.emptyShift = q.hasShift && given.Get("shift") == ""
	return nil
}

// plannedOffset is a partition's committed offset before and after a reset.
type plannedOffset struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Before    int64  `json:"before" doc:"current committed offset; -1 if none"`
	Offset    int64  `json:"offset" doc:"new committed offset"`
	Lag       int64  `json:"lag,omitempty" doc:"lag after the reset; ignored in requests"`
}

// planReset previews an offset reset, clamping each offset to its partition's range.
func (a *api) planReset(ctx context.Context, c *client.Client, q *planQuery) ([]plannedOffset, error) {
	if err := a.authorize(ctx, "describe_group", wire.DescribeGroup{Group: q.Group}); err != nil {
		return nil, err
	}
	switch {
	case q.emptyShift:
		return nil, huma.Error400BadRequest("shift is empty; give the number of offsets to move by")
	case q.hasShift && q.To != "":
		return nil, huma.Error400BadRequest("to and shift are mutually exclusive; give one of them")
	case q.Topic == "" && q.Partition >= 0:
		return nil, huma.Error400BadRequest("the partition parameter requires topic")
	}
	to, err := parsePosition(cmp.Or(q.To, "earliest"))
	if err != nil {
		return nil, err
	}
	committed, err := c.Committed(ctx, q.Group)
	if err != nil {
		return nil, err
	}
	before := map[wire.TopicPartition]int64{}
	partitions := []wire.TopicPartition{}
	var topics []string
	for _, x := range committed {
		p := wire.TopicPartition{Topic: x.Topic, Partition: x.Partition}
		before[p] = x.Offset
		topics = append(topics, x.Topic)
	}
	slices.Sort(topics)
	topics = a.visibility(ctx).Topics(slices.Compact(topics))
	if q.Topic != "" {
		topics = []string{q.Topic}
	}
	for _, name := range topics {
		t, err := c.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		if q.Partition >= len(t.Partitions) {
			return nil, huma.Error404NotFound(fmt.Sprintf("topic %q has partitions 0 to %d, and no partition %d", q.Topic, len(t.Partitions)-1, q.Partition))
		}
		for i := range t.Partitions {
			if q.Partition < 0 || i == q.Partition {
				partitions = append(partitions, wire.TopicPartition{Topic: name, Partition: i})
			}
		}
	}
	if q.hasShift {
		partitions = slices.DeleteFunc(partitions, func(p wire.TopicPartition) bool {
			_, ok := before[p]
			return !ok // skip partitions that have no committed offset to shift from
		})
	}
	out := make([]plannedOffset, len(partitions))
	return out, schedule.Each(len(out), maxConcurrentRequests, func(i int) error {
		p := partitions[i]
		if err := a.authorize(ctx, "list_offsets", wire.ListOffsets{Topic: p.Topic}); err != nil {
			return err
		}
		x := plannedOffset{Topic: p.Topic, Partition: p.Partition, Before: -1}
		if offset, ok := before[p]; ok {
			x.Before = offset
		}
		first, err := c.Earliest(ctx, p.Topic, p.Partition)
		if err != nil {
			return err
		}
		end, err := c.Latest(ctx, p.Topic, p.Partition)
		if err != nil {
			return err
		}
		x.Offset = x.Before + q.Shift
		if !q.hasShift {
			if x.Offset, err = resolveOffset(ctx, c, to, p.Topic, p.Partition, first, end); err != nil {
				return err
			}
		} else if q.Shift > 0 && x.Offset < x.Before {
			x.Offset = end // adding the shift overflowed int64, so clamp to the log end
		}
		x.Offset = min(max(x.Offset, first), end)
		x.Lag = end - x.Offset
		out[i] = x
		return nil
	})
}

// maxCountedRecords limits the cost of a reset to the last N records. Offsets can have gaps, so finding exactly N
// records requires reading them. For N above this limit, the reset goes to the end offset minus N.
const maxCountedRecords = 10_000

// resolveOffset converts a position that the user gave, such as "earliest" or a time, to an offset in a partition with
// the range [start, end).
func resolveOffset(ctx context.Context, c *client.Client, p quantity.Position, topic string, partition int, start, end int64) (int64, error) {
	if p.Kind == "last" && p.Offset > maxCountedRecords {
		return max(start, end-min(p.Offset, end)), nil
	}
	bounds := browse.Range{Partition: stream.Partition{Topic: topic, ID: partition}, Start: start, End: end}
	return query.Resolve(ctx, c.Stream().Transport(), p, bounds)
}

// maxConcurrentRequests limits how many partitions are queried in parallel.
const maxConcurrentRequests = 32

type resetQuery struct {
	Body struct {
		Group   string          `json:"group" maxLength:"249"`
		Offsets []plannedOffset `json:"offsets" minItems:"1" doc:"the preview; the reset fails if any before value is out of date"`
	}
}

func (a *api) reset(ctx context.Context, c *client.Client, q *resetQuery) (none, error) {
	change := wire.CommitOffsets{Group: q.Body.Group, Reset: true}
	given := map[wire.TopicPartition]bool{}
	for _, x := range q.Body.Offsets {
		p := wire.TopicPartition{Topic: x.Topic, Partition: x.Partition}
		if given[p] {
			return none{}, huma.Error400BadRequest(fmt.Sprintf("%s/%d is listed twice; give each partition once", x.Topic, x.Partition))
		}
		given[p] = true
		change.Offsets = append(change.Offsets, wire.CommitOffset{Topic: x.Topic, Partition: x.Partition, Offset: x.Offset})
	}
	if err := a.authorize(ctx, "commit_offsets", change); err != nil {
		return none{}, err
	}
	if _, busy := a.resets.LoadOrStore(change.Group, true); busy {
		return none{}, huma.Error409Conflict(fmt.Sprintf("another reset of group %q is in progress; preview again when it has finished", change.Group))
	}
	defer a.resets.Delete(change.Group)
	committed, err := c.Committed(ctx, change.Group)
	if err != nil {
		return none{}, err
	}
	at := map[wire.TopicPartition]int64{}
	for _, x := range committed {
		at[wire.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = x.Offset
	}
	for _, x := range q.Body.Offsets {
		now, ok := at[wire.TopicPartition{Topic: x.Topic, Partition: x.Partition}]
		if !ok {
			now = -1
		}
		if now != x.Before {
			return none{}, huma.Error409Conflict(fmt.Sprintf("the group has committed offset %d in %s/%d since the preview, which showed %d; "+
				"nothing was changed, so preview again", now, x.Topic, x.Partition, x.Before))
		}
	}
	return none{}, c.ResetOffsets(ctx, change.Group, change.Offsets...)
}

func groupRoutes(h huma.API, a *api) {
	registerWithClient(h, a, http.MethodGet, "group-details", apiPath+"group", "Describes a group and the caller's permissions on it", a.group)
	registerWithClient(h, a, http.MethodDelete, "delete-group", apiPath+"group", "Deletes a group that has no members, with its committed offsets",
		func(ctx context.Context, c *client.Client, q *groupQuery) (none, error) {
			if err := a.authorize(ctx, "delete_group", wire.DeleteGroup{Group: q.Name}); err != nil {
				return none{}, err
			}
			err := c.DeleteGroup(ctx, q.Name)
			if we, ok := errors.AsType[*wire.Error](err); ok && we.Code == wire.BadRequest && !slices.Contains(a.listGroups(ctx), q.Name) {
				return none{}, huma.Error404NotFound(fmt.Sprintf("group %q does not exist", q.Name))
			}
			return none{}, err
		})
	registerWithClient(h, a, http.MethodGet, "plan-offsets", apiPath+"offsets", "Previews an offset reset", a.planReset)
	registerWithClient(h, a, http.MethodPost, "reset-offsets", apiPath+"offsets", "Applies a previewed offset reset to a group that has no members", a.reset)
}
