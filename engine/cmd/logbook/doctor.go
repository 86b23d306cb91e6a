package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/quantity"
	"logbook/engine/opener"
	"logbook/engine/wire"
)

// finding is the result of one connection check.
type finding struct {
	Step   string `json:"step"` // for example name, port, TLS, protocol, user or advertised address
	Target string `json:"target"`
	OK     bool   `json:"ok"`
	Detail string `json:"said"`
	err    error
}

func doctorCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "doctor", Short: "Diagnose connection problems step by step", Args: checkArgs(cobra.NoArgs), SuggestFor: []string{"ping", "diagnose", "connect"},
		Long: `Doctor connects as a client would: name lookup, port, TLS, protocol and authentication, and then each
address that the brokers advertise, including their Kafka listeners. It reports each step, and what
to do about a failure. With --broker kafka://host:port it checks that listener, of Logbook or Kafka.`,
		Example: "  logbook doctor --broker 10.0.0.1:9400\n  logbook doctor --broker kafka://10.0.0.1:9092",
		RunE: func(cmd *cobra.Command, _ []string) error {
			d := doctor{o: o, lookupHost: net.DefaultResolver.LookupHost}
			d.runChecks(cmd.Context())
			if err := cmd.Context().Err(); err != nil {
				return err // the steps that it cut short would look like failures
			}

			for _, f := range d.found {
				if err := o.print(cmd.OutOrStdout(), f, func(w io.Writer) {
					mark := "ok  "
					if !f.OK {
						mark = "FAIL"
					}
					fmt.Fprintf(w, "%s  %-18s  %s: %s\n", mark, f.Step, f.Target, f.Detail)
				}); err != nil {
					return err
				}
			}
			for _, f := range d.found {
				if !f.OK {
					return fmt.Errorf("checking the connection to %s: step %q failed: %w", f.Target, f.Step, f.err)
				}
			}
			return nil
		},
	}, rules{connects: toAnyLog, onInterrupt: noVerdict})
}

// doctor runs the connection checks and collects their results.
type doctor struct {
	o          *globalFlags
	tls        *tls.Config
	found      []finding
	lookupHost func(ctx context.Context, host string) ([]string, error)
}

// recordStep records the result of a step and reports whether it succeeded.
func (d *doctor) recordStep(step, target, detail string, err error) bool {
	if err != nil {
		detail = err.Error()
	}
	d.found = append(d.found, finding{Step: step, Target: target, OK: err == nil, Detail: detail, err: err})
	return err == nil
}

func (d *doctor) runChecks(ctx context.Context) {
	if d.o.targetKind() == opener.Kafka {
		d.runKafkaChecks(ctx)
		return
	}
	if d.o.tls {
		var err error
		if d.tls, err = d.o.clientTLS(); !d.recordStep("TLS files", "this command", "loaded", err) {
			return
		}
	}
	addresses, err := d.o.addresses()
	if err != nil {
		d.recordStep("address", redactPassword(d.o.brokers), "", err)
		return
	}
	reached := map[string]bool{}
	for _, a := range addresses {
		reached[a] = d.checkDial(ctx, a, "name", "port") && d.checkHandshake(ctx, a)
	}
	var first string
	for _, a := range addresses {
		if reached[a] && first == "" {
			first = a
		}
	}
	if first != "" {
		d.checkCluster(ctx, first, reached)
	}
}

// checkDial resolves the address and opens a TCP connection to it.
func (d *doctor) checkDial(ctx context.Context, address, nameStep, portStep string) bool {
	host, port, _ := net.SplitHostPort(address)
	ctx, cancel := context.WithTimeout(ctx, d.o.timeout)
	defer cancel()
	if net.ParseIP(host) == nil {
		ips, err := d.lookupHost(ctx, host)
		if err != nil {
			err = fmt.Errorf("%w; check the host name in DNS or /etc/hosts, or use an IP address", err)
		}
		if !d.recordStep(nameStep, host, "resolves to "+strings.Join(ips, ", "), err) {
			return false
		}
	}
	began := time.Now()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		advice := "check that the broker is running and that this is its LOGBOOK_BROKER_PORT (9400 by default)"
		if ctx.Err() != nil {
			advice = "check the address and any firewall in between"
		}
		err = fmt.Errorf("%w; %s", err, advice)
	} else {
		conn.Close()
	}
	return d.recordStep(portStep, address, fmt.Sprintf("connected to port %s in %v", port, time.Since(began).Round(10*time.Microsecond)), err)
}

// checkHandshake performs the TLS handshake and sends the hello request, which negotiates the protocol version and
// authenticates.
func (d *doctor) checkHandshake(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, d.o.timeout)
	defer cancel()
	dialer := wire.Dialer{TLS: d.tls, Silent: true}
	if d.tls != nil {
		conn, err := dialer.Connect(ctx, address)
		if err == nil {
			conn.Close()
		}
		if !d.recordStep("TLS", address, "the certificate is trusted", err) {
			return false
		}
	}
	dialer.Silent, dialer.Hello = false, wire.Hello{Client: "logbook doctor", User: normalizeUser(d.o.user), Token: d.o.token}
	conn, err := dialer.Connect(ctx, address)
	refused, answered := errors.AsType[*wire.Error](err)
	switch {
	case err == nil:
		defer conn.Close()
		d.recordStep("protocol", address, fmt.Sprintf("broker %d, protocol version %d", conn.Server.Broker, conn.Server.Version), nil)
	case answered:
		d.recordStep("protocol", address, "a Logbook broker responded", nil)
		if refused.Code != wire.Unauthorized {
			return d.recordStep("hello", address, "", err)
		}
		return d.recordStep("user", address, "", fmt.Errorf("%w; pass --user with the password in --token, or the cluster token alone in --token", err))
	default:
		return d.recordStep("protocol", address, "", err)
	}
	detail := "no authentication required"
	switch {
	case d.o.user != "":
		detail = normalizeUser(d.o.user) + " is authenticated"
	case d.o.token != "":
		detail = "the token was accepted"
	}
	return d.recordStep("user", address, detail, nil)
}

// checkCluster checks the addresses that the brokers advertise, which clients use after bootstrapping.
func (d *doctor) checkCluster(ctx context.Context, from string, reached map[string]bool) {
	c, err := client.New(client.Options{
		Brokers: []string{from}, User: normalizeUser(d.o.user), Token: d.o.token, TLS: d.tls, Name: "logbook doctor", Patience: d.o.timeout, Timeout: d.o.timeout,
	})
	if err != nil {
		d.recordStep("cluster", from, "", err)
		return
	}
	defer c.Close()
	m, err := c.Metadata(ctx)
	if !d.recordStep("cluster", from, fmt.Sprintf("%s, %s visible to this user",
		quantity.Count(int64(len(m.Brokers)), "broker"), quantity.Count(int64(len(m.Topics)), "topic")), err) {
		// A broker without a controller still knows its peers, whose addresses may be the cause.
		status, err := c.Cluster(ctx)
		if err != nil {
			return
		}
		for _, b := range status.Brokers {
			m.Brokers = append(m.Brokers, wire.Broker{ID: b.ID, Address: b.Address, Alive: b.Alive})
		}
	}
	const step = "advertised address"
	for _, b := range m.Brokers {
		host, _, err := net.SplitHostPort(b.Address)
		here, _, _ := net.SplitHostPort(from)
		broker := fmt.Sprintf("broker %d", b.ID)
		ip, asked := net.ParseIP(host), net.ParseIP(here)
		local := func(name string, ip net.IP) bool { return name == "localhost" || ip.IsLoopback() }
		switch {
		case reached[b.Address]:
			d.recordStep(step, broker, "it advertises "+b.Address+", which works", nil)
		case err != nil || ip.IsUnspecified():
			d.recordStep(step, broker, "", fmt.Errorf("the advertised address %q is not usable; set LOGBOOK_ADVERTISE to a host and port that clients can reach",
				b.Address))
		case local(host, ip) && !local(here, asked):
			d.recordStep(step, broker, "", fmt.Errorf("the advertised address %s is a loopback address; "+
				"set LOGBOOK_ADVERTISE to a host and port that clients can reach", b.Address))
		case !b.Alive:
			d.recordStep(step, broker, "", fmt.Errorf("the other brokers cannot reach %s; check that the broker is running", b.Address))
		case d.checkDial(ctx, b.Address, step, step):
			d.checkHandshake(ctx, b.Address)
		}
	}
	d.checkKafkaListeners(ctx, from, m.Kafka)
}
