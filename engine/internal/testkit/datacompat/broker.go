package datacompat

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"logbook/engine/internal/broker/transaction"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// Broker dumps the cluster metadata that broker s holds, as text: users, ACLs, quotas, broker configs and group
// configs.
func Broker(w io.Writer, s *service.Service) {
	image := s.Image()
	for _, name := range image.Users() {
		fmt.Fprintf(w, "user %s %v\n", name, slices.Sorted(maps.Keys(image.User(name))))
	}
	for _, r := range image.Rules() {
		fmt.Fprintf(w, "rule %s prefix=%v %+v\n", r.Resource, r.Prefix, r.Grant)
	}
	for _, q := range image.Quotas() {
		fmt.Fprintf(w, "quota %s %v\n", q.Entity, q.Limits)
	}
	for _, id := range append([]replica.BrokerID{replica.None}, image.Brokers()...) {
		fmt.Fprintf(w, "broker %d%s\n", id, formatSettings(image.BrokerSettings(id)))
	}
	for _, name := range image.ConfiguredGroups() {
		fmt.Fprintf(w, "group %s%s\n", name, formatSettings(image.GroupSettings(name)))
	}
}

// Transactions returns a text dump of the given transactions, sorted by transactional ID.
func Transactions(all map[string]transaction.Transaction) string {
	var out strings.Builder
	for _, id := range slices.Sorted(maps.Keys(all)) {
		t := all[id]
		fmt.Fprintf(&out, "transaction %s of producer %d in epoch %d: %s %v %v\n", id, t.Producer.ID, t.Producer.Epoch, t.State, t.Partitions, t.Groups)
	}
	return out.String()
}
