package kafka

import (
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/coordinator"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// clusterID returns the cluster ID, or nil if it is not known yet.
func (c *conn) clusterID() *string {
	if id := c.f.svc.ClusterID(); id != "" {
		return &id
	}
	return nil
}

// lookupTopic finds a topic by the name that Kafka clients use.
func (c *conn) lookupTopic(name string) *metadata.Topic { return findTopic(c.f.svc.Image(), name) }

func findTopic(image *metadata.Image, name string) *metadata.Topic {
	return image.Topic(storedName(name))
}

// externalName converts a stored topic name to the name that Kafka clients use.
func externalName(name string) string {
	if name == coordinator.GroupsTopic {
		return coordinator.OffsetsTopic
	}
	return name
}

// endpoint returns the address that a broker advertises for this connection's listener.
func (c *conn) endpoint(id service.BrokerID) (host string, port int32, ok bool) {
	address := c.f.svc.Endpoint(id, c.listener)
	host, p, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() && id == c.f.svc.ID() {
		host, _, _ = net.SplitHostPort(c.net.LocalAddr().String()) // replace the wildcard with the address that the client connected to
	}
	n, perr := strconv.ParseInt(p, 10, 32)
	return host, int32(n), err == nil && perr == nil
}

// controllerID returns the broker that clients should send admin requests to, normally the active controller. If the
// active controller does not serve clients, it returns this broker, which forwards the requests.
func (f *Server) controllerID() int32 {
	id := f.svc.ControllerID()
	if slices.ContainsFunc(f.svc.Brokers(), func(b service.BrokerStatus) bool { return b.ID == id }) {
		return int32(id)
	}
	return int32(f.svc.ID())
}

// advertisedBrokers returns the brokers to list in responses. It omits dead brokers, because Java's admin client
// contacts every listed broker and fails if one is down. If this broker may be cut off by a network partition, it
// lists every broker, so that its clients can find the rest of the cluster.
func (c *conn) advertisedBrokers() []service.BrokerStatus {
	all := c.f.svc.Brokers()
	if c.f.svc.CutOff() {
		return all
	}
	return slices.DeleteFunc(all, func(b service.BrokerStatus) bool { return !b.Alive })
}

func toNodeIDs(all []replica.BrokerID) []int32 {
	out := make([]int32, len(all))
	for i, id := range all {
		out[i] = int32(id)
	}
	return out
}

// brokerEndpoints is the endpoint type of brokers in DescribeCluster. Type 2 is controllers.
const brokerEndpoints = 1

// handleDescribeCluster serves DescribeCluster (KIP-700). v1 adds the endpoint type (KIP-919) and v2 fenced brokers (KIP-1073).
func (c *conn) handleDescribeCluster(q *kmsg.DescribeClusterRequest) *kmsg.DescribeClusterResponse {
	r := q.ResponseKind().(*kmsg.DescribeClusterResponse)
	if q.Version >= 1 && q.EndpointType != brokerEndpoints {
		r.ErrorCode = kerr.MismatchedEndpointType.Code
		if q.EndpointType != 2 {
			r.ErrorCode = kerr.UnsupportedEndpointType.Code
		}
		return r
	}
	if q.IncludeClusterAuthorizedOperations {
		r.ClusterAuthorizedOperations = c.authorizedOperations(metadata.ClusterResource, metadata.ClusterName)
	}
	r.ClusterID, r.ControllerID = c.f.svc.ClusterID(), c.f.controllerID()
	brokers := c.advertisedBrokers()
	if q.IncludeFencedBrokers {
		brokers = c.f.svc.Brokers()
	}
	for _, b := range brokers {
		if host, port, ok := c.endpoint(b.ID); ok {
			rb := kmsg.NewDescribeClusterResponseBroker()
			rb.NodeID, rb.Host, rb.Port, rb.Rack, rb.IsFenced = int32(b.ID), host, port, brokerRack(b), !b.Alive
			r.Brokers = append(r.Brokers, rb)
		}
	}
	return r
}

// brokerRack returns the broker's rack, or nil if it has none.
func brokerRack(b service.BrokerStatus) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}
