package metadata_test

import (
	"encoding/json"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/metadata"
)

func rule(kind metadata.ResourceKind, name string, prefix bool, principal, host string, op metadata.Operation, deny bool) metadata.Rule {
	return metadata.Rule{
		Kind: kind, Name: name, Prefix: prefix,
		Principal: principal, Host: host, Operation: op, Deny: deny,
	}
}

// withRules applies ACL entries one at a time.
func withRules(t *testing.T, image *metadata.Image, rules ...metadata.Rule) *metadata.Image {
	t.Helper()
	for _, r := range rules {
		require.NoError(t, r.Check())
		next, err := image.Apply(metadata.Record{Access: &metadata.AccessRecord{
			Resource: r.Resource, Grants: slices.Concat(image.Grants(r.Resource), []metadata.Grant{r.Grant}),
		}})
		require.NoError(t, err)
		image = next
	}
	return image
}

// Authorization follows the rules of Kafka's authorizer.
func TestACLsMatchKafka(t *testing.T) {
	const topic, group, cluster = metadata.TopicResource, metadata.GroupResource, metadata.ClusterResource
	image := withRules(t, new(metadata.Image),
		rule(topic, "orders", false, "User:alice", "*", metadata.Write, false),
		rule(topic, "orders", false, "User:bob", "10.0.0.7", metadata.Read, false),
		rule(topic, "audit-", true, "User:*", "*", metadata.Read, false),
		rule(topic, "audit-secret", false, "User:bob", "*", metadata.AllOperations, true),
		rule(topic, "*", false, "User:root", "*", metadata.AllOperations, false),
		rule(group, "audit-", false, "User:carol", "*", metadata.Read, false),
		rule(cluster, metadata.ClusterName, false, "User:operator", "*", metadata.AlterConfigs, false))
	for _, c := range []struct {
		principal, host string
		op              metadata.Operation
		kind            metadata.ResourceKind
		name            string
		allowed, ruled  bool
	}{
		{"User:alice", "1.2.3.4", metadata.Write, topic, "orders", true, true},
		{"User:alice", "1.2.3.4", metadata.Describe, topic, "orders", true, true}, // Write implies Describe
		{"User:alice", "1.2.3.4", metadata.Read, topic, "orders", false, true},
		{"User:bob", "10.0.0.7", metadata.Read, topic, "orders", true, true},
		{"User:bob", "10.0.0.8", metadata.Read, topic, "orders", false, true},
		{"User:eve", "1.2.3.4", metadata.Read, topic, "audit-2026", true, true},
		{"User:eve", "1.2.3.4", metadata.Read, topic, "audi", false, true}, // "audi" lacks the prefix "audit-", so only root's ACL on "*" matches
		{"User:bob", "1.2.3.4", metadata.Read, topic, "audit-secret", false, true},
		{"User:bob", "1.2.3.4", metadata.Describe, topic, "audit-secret", false, true},
		{"User:alice", "1.2.3.4", metadata.Read, topic, "audit-secret", true, true},
		{"User:root", "1.2.3.4", metadata.Delete, topic, "anything", true, true},
		{"User:carol", "1.2.3.4", metadata.Read, group, "audit-", true, true},
		{"User:carol", "1.2.3.4", metadata.Read, group, "audit-1", false, false}, // carol's ACL covers only the exact name "audit-"
		{"User:operator", "1.2.3.4", metadata.DescribeConfigs, cluster, metadata.ClusterName, true, true},
		{"User:operator", "1.2.3.4", metadata.Alter, cluster, metadata.ClusterName, false, true},
	} {
		allowed, ruled := image.AllowsAny([]string{c.principal}, c.host, c.op, c.kind, c.name)
		assert.Equal(t, []bool{c.allowed, c.ruled}, []bool{allowed, ruled}, "%+v", c)
	}
	allowed, ruled := new(metadata.Image).AllowsAny([]string{"User:alice"}, "", metadata.Read, topic, "orders")
	assert.False(t, allowed || ruled)
}

func TestInvalidACLs(t *testing.T) {
	good := rule(metadata.TopicResource, "orders", false, "User:alice", "*", metadata.Read, false)
	require.NoError(t, good.Check())
	for name, edit := range map[string]func(*metadata.Rule){
		"kind":            func(r *metadata.Rule) { r.Kind = "table" },
		"no name":         func(r *metadata.Rule) { r.Name = "" },
		"long name":       func(r *metadata.Rule) { r.Name = string(make([]byte, 250)) },
		"no user":         func(r *metadata.Rule) { r.Principal = "alice" },
		"empty user":      func(r *metadata.Rule) { r.Principal = "User:" },
		"no host":         func(r *metadata.Rule) { r.Host = "" },
		"operation":       func(r *metadata.Rule) { r.Operation = "drop" },
		"another cluster": func(r *metadata.Rule) { r.Kind = metadata.ClusterResource },
	} {
		r := good
		edit(&r)
		assert.Error(t, r.Check(), name)
		_, err := new(metadata.Image).Apply(metadata.Record{Access: &metadata.AccessRecord{Resource: r.Resource, Grants: []metadata.Grant{r.Grant}}})
		assert.Error(t, err, name)
	}
}

// Applying the result of Diff to an empty or older image reproduces the ACLs and quotas.
func TestDiffIncludesACLsAndQuotas(t *testing.T) {
	alice, limits := "alice", map[string]float64{metadata.ProducerByteRate: 1000}
	early := withRules(t, new(metadata.Image),
		rule(metadata.GroupResource, "a*", false, "User:alice", "*", metadata.Read, false), // the "*" is part of a literal group name here, not a prefix pattern
		rule(metadata.GroupResource, "a", true, "User:bob", "*", metadata.Read, false))
	late, err := early.Apply(
		metadata.Record{Access: &metadata.AccessRecord{Resource: metadata.Resource{Kind: metadata.GroupResource, Name: "a", Prefix: true}}},
		metadata.Record{Quota: &metadata.QuotaRecord{Entity: metadata.QuotaEntity{User: &alice}, Limits: limits}})
	require.NoError(t, err)
	require.Len(t, early.Rules(), 2)
	require.Len(t, late.Rules(), 1)
	for _, from := range []*metadata.Image{new(metadata.Image), early, late} {
		records := from.Diff(late)
		data, err := json.Marshal(records)
		require.NoError(t, err)
		records = nil
		require.NoError(t, json.Unmarshal(data, &records))
		reached, err := from.Apply(records...)
		require.NoError(t, err)
		assert.Equal(t, late.Rules(), reached.Rules())
		assert.Equal(t, late.Quotas(), reached.Quotas())
	}
}

// The most specific quota applies (KIP-55). A default quota is tracked separately for each user and client id.
func TestQuotaPrecedence(t *testing.T) {
	image := new(metadata.Image)
	set := func(user, client *string, rate float64) {
		next, err := image.Apply(metadata.Record{Quota: &metadata.QuotaRecord{
			Entity: metadata.QuotaEntity{User: user, Client: client}, Limits: map[string]float64{metadata.ConsumerByteRate: rate},
		}})
		require.NoError(t, err)
		image = next
	}
	name := func(s string) *string { return &s }
	limit := func(user, client string) float64 {
		n, _ := image.Limit(metadata.ConsumerByteRate, user, client)
		return n
	}
	assert.Zero(t, limit("alice", "app"))
	for i, e := range [][2]*string{ // pairs of user and client id, from the lowest quota precedence to the highest
		{nil, name("")}, {nil, name("app")}, {name(""), nil}, {name(""), name("")}, {name(""), name("app")}, {name("alice"), nil},
		{name("alice"), name("")}, {name("alice"), name("app")},
	} {
		set(e[0], e[1], float64(i+1))
		assert.Equal(t, float64(i+1), limit("alice", "app"))
	}
	assert.Equal(t, 7.0, limit("alice", "other"))
	assert.Equal(t, 5.0, limit("bob", "app"))
	assert.Equal(t, 4.0, limit("bob", "other"))
	_, one := image.Limit(metadata.ConsumerByteRate, "bob", "other")
	_, two := image.Limit(metadata.ConsumerByteRate, "carol", "other")
	assert.NotEqual(t, one, two, "each has its own")
	n, _ := image.Limit(metadata.ProducerByteRate, "alice", "app")
	assert.Zero(t, n)

	for _, bad := range []metadata.QuotaRecord{
		{Limits: map[string]float64{metadata.ConsumerByteRate: 1}},
		{Entity: metadata.QuotaEntity{User: name("a")}, Limits: map[string]float64{"requests": 1}},
		{Entity: metadata.QuotaEntity{User: name("a")}, Limits: map[string]float64{metadata.ConsumerByteRate: -1}},
		{Entity: metadata.QuotaEntity{User: name("a")}, Limits: map[string]float64{metadata.ConsumerByteRate: math.NaN()}},
		{Entity: metadata.QuotaEntity{User: name("a")}, Limits: map[string]float64{metadata.ConsumerByteRate: math.Inf(1)}},
		{Entity: metadata.QuotaEntity{User: name(string(make([]byte, 250)))}},
	} {
		assert.Error(t, bad.Check())
	}
}

// GrantsTo returns one user's entries from an ACL with thousands of users.
func TestGrantsOfOneOfManyUsers(t *testing.T) {
	orders := metadata.Resource{Kind: metadata.TopicResource, Name: "orders"}
	r := &metadata.AccessRecord{Resource: orders}
	for i := range 10_000 {
		r.Grants = append(r.Grants, metadata.Grant{Principal: fmt.Sprintf("User:%d", i), Host: "*", Operation: metadata.Write})
	}
	image, err := new(metadata.Image).Apply(metadata.Record{Access: r})
	require.NoError(t, err)
	assert.Equal(t, r.Grants[42:43], image.GrantsTo(orders, "User:42"))
	assert.Empty(t, image.GrantsTo(orders, "User:*"))
	assert.Equal(t, r.Grants, image.Grants(orders))
}

// Apply is linear in the number of records: it copies each map once, not once per record.
func TestThousandsOfRecordsAtOnce(t *testing.T) {
	allocated := func(n int) float64 {
		var records []metadata.Record
		for i := range n {
			name := strconv.Itoa(i)
			records = append(records,
				metadata.Record{Access: &metadata.AccessRecord{Resource: metadata.Resource{Kind: metadata.TopicResource, Name: name}}},
				metadata.Record{User: &metadata.UserRecord{Name: name}},
				metadata.Record{Quota: &metadata.QuotaRecord{Entity: metadata.QuotaEntity{User: &name}}})
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := new(metadata.Image).Apply(records...)
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	assert.Less(t, allocated(4000)/allocated(1000), 8.0, "four times the records")
}
