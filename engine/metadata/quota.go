package metadata

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Quota names, as in Kafka. Each broker enforces them separately.
const (
	ProducerByteRate       = "producer_byte_rate"       // bytes produced per second
	ConsumerByteRate       = "consumer_byte_rate"       // bytes fetched per second
	RequestPercentage      = "request_percentage"       // percent of one thread's time spent on requests
	ControllerMutationRate = "controller_mutation_rate" // partitions created or deleted per second
	ConnectionCreationRate = "connection_creation_rate" // new connections per second from one IP address
)

// Limits lists the quotas that apply to users and client ids.
var Limits = []string{ProducerByteRate, ConsumerByteRate, RequestPercentage, ControllerMutationRate}

// baseLimits lists the quotas that every Logbook release accepts. Newer quotas go in a separate JSON field of the
// metadata record, which older brokers ignore.
var baseLimits = []string{ProducerByteRate, ConsumerByteRate}

// QuotaEntity identifies the user, client id or IP address that a quota applies to. A nil field is not part of the
// entity, and an empty string is Kafka's <default>.
type QuotaEntity struct {
	User    *string `json:"user,omitempty"`
	Client  *string `json:"client,omitempty"`
	Address *string `json:"address,omitempty"` // an IP address; its only limit is ConnectionCreationRate
}

// String returns a unique key for the entity.
func (e QuotaEntity) String() string {
	var text strings.Builder
	for _, part := range []struct {
		kind string
		name *string
	}{{"user", e.User}, {"client", e.Client}, {"address", e.Address}} {
		switch {
		case part.name == nil:
		case *part.name == "":
			text.WriteString("/" + part.kind)
		default:
			text.WriteString("/" + part.kind + "=" + strconv.Quote(*part.name))
		}
	}
	return text.String()
}

// QuotaRecord sets the limits of an entity; without limits it removes them.
type QuotaRecord struct {
	Entity QuotaEntity        `json:"of"`
	Limits map[string]float64 `json:"limits,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (r QuotaRecord) MarshalJSON() ([]byte, error) {
	type plain QuotaRecord
	out := struct {
		plain
		Later map[string]float64 `json:"later_limits,omitempty"`
	}{plain: plain(r)}
	out.Limits, out.Later = splitByVersion(r.Limits, baseLimits)
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *QuotaRecord) UnmarshalJSON(data []byte) error {
	type plain QuotaRecord
	in := struct {
		*plain
		Later map[string]float64 `json:"later_limits"`
	}{plain: (*plain)(r)}
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	r.Limits = mergeSettings(r.Limits, in.Later)
	return nil
}

// Check returns an error if the entity or a quota is invalid.
func (r *QuotaRecord) Check() error {
	if r.Entity == (QuotaEntity{}) {
		return fmt.Errorf("invalid quota entity: a quota needs a user, a client id or an IP address")
	}
	limits := Limits
	if at := r.Entity.Address; at != nil {
		limits = []string{ConnectionCreationRate}
		if r.Entity.User != nil || r.Entity.Client != nil {
			return fmt.Errorf("a quota cannot combine an IP address with a user or client id")
		}
		if *at != "" && net.ParseIP(*at) == nil {
			return fmt.Errorf("invalid quota address %q: must be an IP address", *at)
		}
	}
	for _, name := range []*string{r.Entity.User, r.Entity.Client} {
		if name != nil && len(*name) > MaxUserName {
			return fmt.Errorf("quota entity name of %d bytes exceeds the limit of %d", len(*name), MaxUserName)
		}
	}
	for name, v := range r.Limits {
		if !slices.Contains(limits, name) {
			return fmt.Errorf("unknown quota %q; use one of %v", name, limits)
		}
		if !(v > 0) || math.IsInf(v, 0) {
			return fmt.Errorf("invalid quota %s=%v: must be a finite number above 0", name, v)
		}
	}
	return nil
}

// Quotas returns all quotas, sorted by entity.
func (i *Image) Quotas() []*QuotaRecord {
	var out []*QuotaRecord
	for _, key := range slices.Sorted(maps.Keys(i.quotas)) {
		if r := i.quotas[key]; len(r.Limits) > 0 {
			out = append(out, r)
		}
	}
	return out
}

// Quota returns the quotas set for exactly this entity, without defaults.
func (i *Image) Quota(e QuotaEntity) map[string]float64 {
	if r := i.quotas[e.String()]; r != nil {
		return r.Limits
	}
	return nil
}

// Limit returns the named quota for a user and client id, or 0 if unlimited, and a key that identifies the clients
// that share it. The most specific quota applies, with users taking precedence over client ids (KIP-55).
func (i *Image) Limit(name, user, client string) (limit float64, of string) {
	if len(i.quotas) == 0 {
		return 0, ""
	}
	dflt := new(string)
	for _, of := range [][2]*string{
		{&user, &client}, {&user, dflt}, {&user, nil},
		{dflt, &client}, {dflt, dflt}, {dflt, nil},
		{nil, &client}, {nil, dflt},
	} {
		e := QuotaEntity{User: of[0], Client: of[1]}
		if limit := i.Quota(e)[name]; limit > 0 {
			shared := e
			if e.User != nil {
				shared.User = &user
			}
			if e.Client != nil {
				shared.Client = &client
			}
			return limit, shared.String()
		}
	}
	return 0, ""
}

// ConnectionRate returns the allowed new connections per second from an address, or 0 if unlimited.
func (i *Image) ConnectionRate(address string) float64 {
	if len(i.quotas) == 0 {
		return 0
	}
	if limit := i.Quota(QuotaEntity{Address: &address})[ConnectionCreationRate]; limit > 0 {
		return limit
	}
	return i.Quota(QuotaEntity{Address: new(string)})[ConnectionCreationRate]
}
