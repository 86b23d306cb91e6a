package kafka

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/internal/schedule"
	"logbook/engine/metadata"
	"logbook/engine/service"
)

// Client quotas (KIP-13). A client that exceeds its quota gets a response with a throttle time, during which the broker
// reads no further requests from the connection (KIP-219).

// maxThrottle caps a single throttle time.
const maxThrottle = 10 * time.Second

// meters tracks the usage of each quota entity.
type meters struct {
	mu       sync.Mutex
	byEntity map[string]*meter
}

// meter is a leaky bucket that drains at the quota rate. It allows a burst of one second's quota.
type meter struct {
	level   float64
	updated time.Time
}

// maxMeters is how many quota entities are tracked before the idle ones are dropped.
const maxMeters = 10_000

// record adds n to an entity's usage and returns the throttle time.
func (m *meters) record(who string, n, limit float64, now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byEntity == nil {
		m.byEntity = map[string]*meter{}
	}
	x := m.byEntity[who]
	if x == nil {
		if len(m.byEntity) >= maxMeters {
			maps.DeleteFunc(m.byEntity, func(_ string, x *meter) bool { return now.Sub(x.updated) > time.Minute })
		}
		x = &meter{updated: now}
		m.byEntity[who] = x
	}
	x.level = max(0, x.level-limit*max(0, now.Sub(x.updated).Seconds())) + n
	x.updated = now
	return min(maxThrottle, time.Duration(max(0, x.level-limit)/limit*float64(time.Second)))
}

// chargeQuota charges amount to the named quota, if the client has one. If the quota is exceeded, it throttles the
// connection and returns the throttle time in milliseconds.
func (c *conn) chargeQuota(limit string, amount float64) int32 {
	maximum, of := c.f.svc.Image().Limit(limit, c.caller.User, c.clientID)
	if maximum == 0 {
		return 0
	}
	pause := c.f.meters.record(limit+of, amount, maximum, time.Now())
	if until := time.Now().Add(pause); pause > 0 && until.After(c.throttledUntil) {
		c.throttledUntil = until
	}
	return int32(pause.Milliseconds())
}

// chargeRequestTime charges processing time to the request quota (KIP-124). Long-polling requests are exempt.
func (c *conn) chargeRequestTime(key int16, took time.Duration, resp kmsg.Response) {
	switch kmsg.Key(key) {
	case kmsg.Fetch, kmsg.ShareFetch, kmsg.JoinGroup, kmsg.SyncGroup:
		return
	}
	t, ok := resp.(kmsg.SetThrottleResponse)
	if pause := c.chargeQuota(metadata.RequestPercentage, 100*took.Seconds()); ok && pause > 0 {
		t.SetThrottle(pause)
	}
}

// throttleNewConn delays a new connection if its IP address exceeds the connection rate quota (KIP-612).
func (c *conn) throttleNewConn(host string) {
	rate := c.f.svc.Image().ConnectionRate(host)
	if rate == 0 {
		return
	}
	now := time.Now()
	c.throttledUntil = now.Add(c.f.meters.record("connections of "+host, 1, rate, now))
	c.waitThrottle()
}

// waitThrottle blocks until the throttle time has passed or the server begins to shut down.
func (c *conn) waitThrottle() {
	if left := time.Until(c.throttledUntil); left > 0 {
		_ = schedule.Sleep(c.f.drain, left)
	}
}

// Quota entity types, as named in requests.
const (
	quotaUser    = "user"
	quotaClient  = "client-id"
	quotaAddress = "ip"
)

var quotaKinds = []string{quotaUser, quotaClient, quotaAddress}

// entityName returns the user, client ID or IP address of a quota entity, as selected by kind, or nil if the entity
// has none.
func entityName(e metadata.QuotaEntity, kind string) *string {
	switch kind {
	case quotaUser:
		return e.User
	case quotaClient:
		return e.Client
	case quotaAddress:
		return e.Address
	}
	return nil
}

// handleDescribeClientQuotas serves DescribeClientQuotas (KIP-546).
func (c *conn) handleDescribeClientQuotas(q *kmsg.DescribeClientQuotasRequest) *kmsg.DescribeClientQuotasResponse {
	r := q.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
	r.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	if r.ErrorCode = c.authorizeCluster(metadata.DescribeConfigs); r.ErrorCode != 0 {
		return r
	}
	if i := slices.IndexFunc(q.Components, func(f kmsg.DescribeClientQuotasRequestComponent) bool {
		return f.EntityType != "" && !slices.Contains(quotaKinds, f.EntityType)
	}); i >= 0 {
		r.ErrorCode, r.ErrorMessage, r.Entries = kerr.UnsupportedVersion.Code, new("unsupported quota entity type "+q.Components[i].EntityType), nil
		return r
	}
	if reason := validateQuotaFilter(q.Components); reason != "" {
		r.ErrorCode, r.ErrorMessage, r.Entries = kerr.InvalidRequest.Code, &reason, nil
		return r
	}
	for _, quota := range c.f.svc.Image().Quotas() {
		if !matchesQuotaFilter(q, quota.Entity) {
			continue
		}
		x := kmsg.NewDescribeClientQuotasResponseEntry()
		for _, kind := range quotaKinds {
			if name := entityName(quota.Entity, kind); name != nil {
				p := kmsg.NewDescribeClientQuotasResponseEntryEntity()
				p.Type = kind
				if *name != "" {
					p.Name = name
				}
				x.Entity = append(x.Entity, p)
			}
		}
		for _, limit := range slices.Sorted(maps.Keys(quota.Limits)) {
			v := kmsg.NewDescribeClientQuotasResponseEntryValue()
			v.Key, v.Value = limit, quota.Limits[limit]
			x.Values = append(x.Values, v)
		}
		r.Entries = append(r.Entries, x)
	}
	return r
}

// validateQuotaFilter returns the reason why a filter is invalid, or "" if it is valid.
func validateQuotaFilter(all []kmsg.DescribeClientQuotasRequestComponent) string {
	kinds := countByName(all, func(f kmsg.DescribeClientQuotasRequestComponent) string { return f.EntityType })
	for _, f := range all {
		switch {
		case f.EntityType == "":
			return "a quota filter component has no entity type"
		case kinds[f.EntityType] > 1:
			return "the quota filter has two components of type " + f.EntityType
		case f.MatchType < kmsg.QuotasMatchTypeExact || f.MatchType > kmsg.QuotasMatchTypeAny:
			return fmt.Sprintf("unknown match type %d; use 0 (exact), 1 (default) or 2 (any)", f.MatchType)
		}
	}
	if kinds[quotaAddress] > 0 && len(all) > 1 {
		return "an ip quota filter cannot be combined with user or client-id"
	}
	return ""
}

// matchesQuotaFilter reports whether e matches the request's filter.
func matchesQuotaFilter(q *kmsg.DescribeClientQuotasRequest, e metadata.QuotaEntity) bool {
	asked := map[string]bool{}
	for _, f := range q.Components {
		asked[f.EntityType] = true
		name := entityName(e, f.EntityType)
		if name == nil {
			return false
		}
		switch f.MatchType {
		case kmsg.QuotasMatchTypeExact:
			if *name == "" || *name != orEmpty(f.Match) {
				return false
			}
		case kmsg.QuotasMatchTypeDefault:
			if *name != "" {
				return false
			}
		}
	}
	return !q.Strict || !slices.ContainsFunc(quotaKinds, func(kind string) bool { return entityName(e, kind) != nil && !asked[kind] })
}

// handleAlterClientQuotas serves AlterClientQuotas (KIP-546). Each entry succeeds or fails independently.
func (c *conn) handleAlterClientQuotas(q *kmsg.AlterClientQuotasRequest) *kmsg.AlterClientQuotasResponse {
	r := q.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	entity := func(x kmsg.AlterClientQuotasRequestEntry) (key string) {
		for _, e := range x.Entity {
			key += fmt.Sprintf("%q %t %q ", e.Type, e.Name != nil, orEmpty(e.Name))
		}
		return key
	}
	named := countByName(q.Entries, entity)
	for _, entry := range q.Entries {
		if named[entity(entry)] == 0 {
			continue // this entity is a duplicate, and the response already has an error for it
		}
		x := kmsg.NewAlterClientQuotasResponseEntry()
		change := controller.QuotaChange{Limits: map[string]*float64{}}
		unknown, refused := "", ""
		for _, e := range entry.Entity {
			p := kmsg.NewAlterClientQuotasResponseEntryEntity()
			p.Type, p.Name = e.Type, e.Name
			x.Entity = append(x.Entity, p)
			if e.Name != nil && *e.Name == "" {
				refused = "the " + e.Type + " name is empty; use null for the default quota"
			}
			name := orEmpty(e.Name)
			switch e.Type {
			case quotaUser:
				change.Entity.User = &name
			case quotaClient:
				change.Entity.Client = &name
			case quotaAddress:
				change.Entity.Address = &name
			default:
				unknown = e.Type
			}
		}
		for _, op := range entry.Ops {
			change.Limits[op.Key] = &op.Value
			if op.Remove {
				change.Limits[op.Key] = nil
			}
		}
		if named[entity(entry)] > 1 {
			named[entity(entry)], refused = 0, "duplicate quota entity in request"
		}
		err := service.CheckQuota(change)
		switch {
		case c.authorizeCluster(metadata.AlterConfigs) != 0:
			x.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		case unknown != "":
			x.ErrorCode, x.ErrorMessage = kerr.InvalidRequest.Code, new("the quota entity type must be user, client-id or ip, not "+unknown)
		case refused != "":
			x.ErrorCode, x.ErrorMessage = kerr.InvalidRequest.Code, &refused
		case err == nil && !q.ValidateOnly:
			err = c.runAdmin("set_quota", change, func(done func(error)) { c.f.svc.ChangeQuota(change, done) })
			fallthrough
		default:
			x.ErrorCode, x.ErrorMessage = adminErrorCode(err), errorMessage(err)
		}
		r.Entries = append(r.Entries, x)
	}
	return r
}
