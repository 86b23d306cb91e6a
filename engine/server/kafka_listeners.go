package server

import (
	"net"

	"logbook/engine/internal/broker/kafka"
	"logbook/engine/wire"
)

// listKafkaListeners returns the Kafka addresses that brokers advertise on this session's network, internal or external.
func (s *session) listKafkaListeners() (out []wire.KafkaListener) {
	name := kafka.EndpointName
	if s.listener != "" {
		name = kafka.ExternalEndpointName
	}
	for _, b := range s.b.service.Brokers() {
		host, port, err := net.SplitHostPort(s.b.service.Endpoint(b.ID, name))
		if err != nil {
			continue // the broker has no such listener
		}
		if b.ID == s.b.cfg.ID && net.ParseIP(host).IsUnspecified() { // replace a wildcard host with the address that this client connected to
			host, _, _ = net.SplitHostPort(s.net.LocalAddr().String())
		}
		out = append(out, wire.KafkaListener{Broker: wire.BrokerID(b.ID), Address: net.JoinHostPort(host, port), Cluster: s.b.service.ClusterID()})
	}
	return out
}
