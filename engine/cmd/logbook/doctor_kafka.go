package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/wire"
)

// runKafkaChecks checks a kafka:// address, and then each broker that it advertises.
func (d *doctor) runKafkaChecks(ctx context.Context) {
	opt, err := d.o.kafkaOptions()
	if err != nil {
		d.recordStep("address", "--broker", "", err)
		return
	}
	options := franzSecurity(opt.TLS, opt.SASL)
	checked := map[string]bool{}
	for _, seed := range opt.Brokers {
		m, err := d.fetchKafkaMetadata(ctx, seed, options)
		if !d.recordStep("Kafka bootstrap", seed, "metadata received", err) {
			continue
		}
		for _, b := range m.Brokers {
			if address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))); !checked[address] {
				checked[address] = true
				d.checkKafkaListener(ctx, seed, b.NodeID, address, m.ClusterID, options)
			}
		}
	}
}

// checkKafkaListeners checks the Kafka addresses that Logbook's brokers advertise.
func (d *doctor) checkKafkaListeners(ctx context.Context, from string, listeners []wire.KafkaListener) {
	if len(listeners) == 0 {
		d.recordStep("Kafka listener", from, "none is reported, so none was checked; to check one, use --broker kafka://host:port", nil)
	}
	options := franzSecurity(d.tls, saslPlain(normalizeUser(d.o.user), d.o.token))
	for _, l := range listeners {
		d.checkKafkaListener(ctx, from, int32(l.Broker), l.Address, &l.Cluster, options)
	}
}

func (d *doctor) checkKafkaListener(ctx context.Context, from string, id int32, address string, cluster *string, options []kgo.Opt) {
	var m *kmsg.MetadataResponse
	var err error
	if isLoopbackAddress(address) && !isLoopbackAddress(from) {
		err = errors.New("remote clients cannot reach a loopback address")
	} else if m, err = d.fetchKafkaMetadata(ctx, address, options); err == nil && cluster != nil && m.ClusterID != nil && *m.ClusterID != *cluster {
		err = fmt.Errorf("the address belongs to a different cluster (%s instead of %s)", *m.ClusterID, *cluster)
	}
	if err != nil {
		err = fmt.Errorf("advertised address %s: %w; check LOGBOOK_KAFKA_ADVERTISE or LOGBOOK_KAFKA_EXTERNAL_ADVERTISE (advertised.listeners in Kafka)", address, err)
	}
	d.recordStep("Kafka listener", fmt.Sprintf("broker %d", id), "it advertises "+address+", which works", err)
}

func isLoopbackAddress(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// fetchKafkaMetadata sends one Metadata request to address, without retrying on other brokers.
func (d *doctor) fetchKafkaMetadata(ctx context.Context, address string, options []kgo.Opt) (*kmsg.MetadataResponse, error) {
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(address), kgo.ClientID("logbook-doctor")}, options...)...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, d.o.timeout)
	defer cancel()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{}
	return q.RequestWith(ctx, c.SeedBrokers()[0])
}
