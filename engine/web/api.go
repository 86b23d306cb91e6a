package web

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/client"
	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/release"
	"logbook/engine/metadata"
	"logbook/engine/server"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// api implements the HTTP API behind the web UI. It reaches the brokers over Logbook's own protocol with the caller's
// credentials, so the same ACLs apply.
//
// The names of the request and response types become schema names in openapi.json, so they must not change.
type api struct {
	b          *server.Server
	settings   server.Settings
	history    *history
	scans      limiter
	downloads  limiter
	shutdown   <-chan struct{} // closed on shutdown, to end long polls and downloads
	decoder    query.Decoder   // nil without a schema registry
	produced   produceHistory
	resets     sync.Map                 // groups with an offset reset in progress
	roundRobin topic.RoundRobinCounters // round-robin state for records without a key
}

func newAPI(b *server.Server, s server.Settings, shutdown <-chan struct{}) *api {
	return &api{
		b: b, settings: s, history: &history{}, shutdown: shutdown,
		scans: newLimiter(maxScans, "searches"), downloads: newLimiter(maxDownloads, "downloads"),
	}
}

// retryTimeout is how long a request retries transient errors, such as a leaderless partition.
const retryTimeout = 5 * time.Second

// clientFor returns a cluster client with the credentials of c. The client must be closed.
func (a *api) clientFor(c caller) (*client.Client, error) {
	return client.New(client.Options{
		Brokers: []string{a.b.InsideAddress()}, Name: "logbook page", User: c.name, Token: c.secret, Dial: a.b.Inside(c.remote), Patience: retryTimeout,
	})
}

// isAllowed reports whether the ACLs allow the caller to perform the operation on the resource.
func (a *api) isAllowed(c caller, op metadata.Operation, kind metadata.ResourceKind, name string) bool {
	return a.b.Service().Access().Authorize(c.Caller, op, kind, name)
}

func (a *api) mayDescribeCluster(ctx context.Context) bool {
	return a.isAllowed(callerOf(ctx), metadata.Describe, metadata.ClusterResource, metadata.ClusterName)
}

func (a *api) visibility(ctx context.Context) access.Visibility {
	return a.b.Service().Access().VisibleTo(callerOf(ctx).Caller)
}

// authorizeCluster returns an error unless the caller may describe the cluster.
func (a *api) authorizeCluster(ctx context.Context) error {
	return a.authorize(ctx, "describe_cluster", wire.Empty{})
}

// authorize returns an error unless the caller may send the request. The check happens here because a broker that
// receives the forwarded request cannot see the caller's address, which ACLs may depend on.
func (a *api) authorize(ctx context.Context, kind string, q any) error {
	return a.httpError(a.b.Refuse(callerOf(ctx).Caller, kind, q))
}

// httpError turns an error into a problem document (RFC 9457).
func (a *api) httpError(err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[huma.StatusError](err); ok {
		return err
	}
	if errors.Is(err, stream.ErrTopicRecreated) {
		return huma.Error503ServiceUnavailable("the topic was deleted and recreated during the request; try again")
	}
	if e, ok := errors.AsType[*browse.BlockedError](err); ok {
		return huma.Error503ServiceUnavailable(e.Error())
	}
	if e, ok := errors.AsType[*query.DecoderError](err); ok {
		return huma.Error503ServiceUnavailable(e.Message)
	}
	if _, ok := errors.AsType[*wire.Error](err); !ok &&
		(errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, wire.ErrConnClosed) || isNetwork(err)) {
		return huma.Error503ServiceUnavailable(fmt.Sprintf(
			"a broker did not respond, so it may be down or frozen, or its disk may hang (%v); try again", err))
	}
	we := a.b.WireError(err)
	status := http.StatusInternalServerError
	switch we.Code {
	case wire.UnknownTopic, wire.UnknownPartition:
		status = http.StatusNotFound
	case wire.BadRequest, wire.OutOfRange, wire.Regression:
		status = http.StatusBadRequest
	case wire.Unauthorized:
		status = http.StatusForbidden
	case wire.TopicExists:
		status = http.StatusConflict
	case wire.TooLarge:
		status = http.StatusRequestEntityTooLarge
	case wire.Unavailable, wire.NotCoordinator, wire.NotLeader, wire.NotEnough, wire.Replication, wire.Rejoin, wire.Undecided:
		status = http.StatusServiceUnavailable
	}
	return huma.NewError(status, we.Message)
}

func isNetwork(err error) bool {
	_, ok := errors.AsType[net.Error](err)
	return ok
}

// reply wraps a response body in the struct that the huma HTTP framework expects.
type reply[T any] struct{ Body T }

// none is an empty request or response.
type none struct{}

// registerLocal registers a GET route whose handler calls this broker directly instead of through a client connection.
func registerLocal[Q, T any](h huma.API, id, path, summary string, f func(context.Context, *Q) (T, error)) {
	op := huma.Operation{OperationID: id, Method: http.MethodGet, Path: path, Summary: summary}
	huma.Register(h, op, func(ctx context.Context, q *Q) (*reply[T], error) {
		out, err := f(ctx, q)
		if err != nil {
			return nil, err
		}
		return &reply[T]{Body: out}, nil
	})
}

// maxBody is the maximum size of an HTTP request body in bytes. Larger records must be produced with a Kafka or
// Logbook client.
const maxBody = 4 << 20

// registerWithClient registers an HTTP route whose handler gets a Logbook client, authenticated with the HTTP caller's
// credentials.
func registerWithClient[Q, T any](h huma.API, a *api, method, id, path, summary string, f func(context.Context, *client.Client, *Q) (T, error)) {
	op := huma.Operation{OperationID: id, Method: method, Path: path, Summary: summary, MaxBodyBytes: maxBody}
	huma.Register(h, op, func(ctx context.Context, q *Q) (*reply[T], error) {
		c, err := a.clientFor(callerOf(ctx))
		if err != nil {
			return nil, a.httpError(err)
		}
		defer c.Close()
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		out, err := f(ctx, c, q)
		if err != nil {
			return nil, a.httpError(err)
		}
		return &reply[T]{Body: out}, nil
	})
}

// requestTimeout bounds a whole request. It is shorter than the HTTP server's write timeout.
const requestTimeout = 25 * time.Second

// start is the response that the web UI fetches when it starts. It describes the broker, the user and the user's
// permissions.
type start struct {
	Service  string         `json:"service"`
	Version  string         `json:"version"`
	Broker   wire.BrokerID  `json:"broker" doc:"ID of the responding broker"`
	User     string         `json:"user" doc:"authenticated user; empty if authentication is off"`
	ReadOnly bool           `json:"read_only" doc:"the broker rejects changes over HTTP"`
	Create   bool           `json:"may_create" doc:"the caller may create topics with any name"`
	Look     bool           `json:"may_look" doc:"the caller may describe the cluster"`
	Settings []topicSetting `json:"topic_settings" doc:"all supported topic settings"`
}

// topicSetting describes a supported topic setting.
type topicSetting struct {
	Name    string `json:"name"`
	Default string `json:"default"`
	Want    string `json:"want" doc:"valid values"`
	Doc     string `json:"doc"`
}

func (a *api) start(ctx context.Context) start {
	c := callerOf(ctx)
	out := start{
		Service: a.settings.AppName, Version: release.Current(), Broker: wire.BrokerID(a.b.ID()), User: a.user(c), ReadOnly: a.settings.WebReadOnly,
		Create: a.isAllowed(c, metadata.Create, metadata.ClusterResource, metadata.ClusterName), Look: a.mayDescribeCluster(ctx),
	}
	for _, s := range topic.AllSettings() {
		if !s.Former {
			out.Settings = append(out.Settings, topicSetting{s.Name, s.Default, s.Want, s.Doc})
		}
	}
	return out
}

// summary holds the topic and group lists of the web UI.
type summary struct {
	Topics []topicSummary `json:"topics"`
	Groups []groupSummary `json:"groups"`

	GroupsIncomplete bool `json:"groups_incomplete,omitempty" doc:"groups may be missing, because a coordinator is unavailable"`
}

func (a *api) summary(ctx context.Context, c *client.Client, _ *none) (summary, error) {
	who := callerOf(ctx)
	groups, complete := a.groupSummaries(ctx, maxDescribedGroups, who.Caller)
	return summary{Topics: a.topicSummaries(ctx, c), Groups: groups, GroupsIncomplete: !complete}, nil
}

func (a *api) user(c caller) string {
	switch {
	case c.Root:
		return "the token"
	case c.User == access.Anonymous:
		return ""
	}
	return c.User
}
