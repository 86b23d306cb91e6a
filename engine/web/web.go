// Package web (teaching API) serves a broker's HTTP port, with the web UI, health checks, Prometheus metrics and a
// JSON API with OpenAPI documentation. All assets are embedded, so it works offline.
package web

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/swaggest/swgui"
	"github.com/swaggest/swgui/v5emb"

	"logbook/engine/internal/broker/access"
	"logbook/engine/internal/broker/daemon"
	"logbook/engine/internal/schedule"
	"logbook/engine/internal/stall"
	"logbook/engine/server"
	"logbook/engine/service"
	"logbook/engine/wire"
)

//go:embed page
var pageFiles embed.FS

// Handler returns the handler for the web UI at /, the health checks, the API with its documentation, and the metrics.
func Handler(b *server.Server, s server.Settings, logger *slog.Logger) http.Handler {
	return handler(newAPI(b, s, nil), logger)
}

func handler(a *api, logger *slog.Logger) http.Handler {
	b, s := a.b, a.settings
	var err error
	if a.decoder, err = openRegistry(s.SchemaRegistry); err != nil {
		logger.Error("the web UI cannot decode records", "setting", "LOGBOOK_SCHEMA_REGISTRY", "error", err)
	}
	mux := http.NewServeMux()
	mux.Handle("GET /api/health", b.Health(s))
	mux.Handle("GET /api/ready", b.Ready(s))
	cfg := huma.DefaultConfig("Logbook", "1")
	cfg.Info.Description = "The API behind the web UI: topics, records, groups and brokers. ACLs apply. For high throughput, use a Kafka or Logbook client."
	cfg.DocsPath = "" // disable the framework's built-in API docs page, which loads scripts from a CDN
	cfg.CreateHooks = nil
	cfg.Transformers = []huma.Transformer{joinValidationErrors}
	format := huma.DefaultJSONFormat
	format.Unmarshal = readJSON
	cfg.Formats = map[string]huma.Format{"application/json": format, "json": format}
	h := humago.New(mux, cfg)
	h.UseMiddleware(a.refuseIfStale(h), checkQueryParameters(h))
	routes(h, a)
	recordRoutes(h, a)
	downloadRoute(h, a)
	topicRoutes(h, a)
	groupRoutes(h, a)
	// Use relative URLs, so that a reverse proxy can serve the UI under a path prefix.
	docs := v5emb.NewWithConfig(swgui.Config{InternalBasePath: "/docs/"})("Logbook", "../openapi.json", ".")
	mux.HandleFunc("GET /docs", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "docs/")
		w.WriteHeader(http.StatusMovedPermanently)
	})
	mux.Handle("GET /docs/", docs)
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{
		b, &groupMetrics{coordinated: b.Service().Coordinator().Coordinated, logger: logger},
	}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	metrics := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if err := a.authorizeCluster(r.Context()); err != nil { // metrics need cluster permission, because their labels name every topic and group
			writeProblem(w, http.StatusForbidden, err.Error())
			return
		}
		metrics.ServeHTTP(w, r)
	})
	page, err := fs.Sub(pageFiles, "page")
	if err != nil {
		panic(err) // unreachable: the directory is embedded
	}
	files, err := fs.ReadDir(page, ".")
	if err != nil {
		panic(err)
	}
	mux.Handle("GET /{$}", http.FileServerFS(page))
	for _, f := range files {
		mux.Handle("GET /"+f.Name(), http.FileServerFS(page))
	}
	return logRequests(withSecurityHeaders(withCSRFProtection(withAuthentication(withStrictJSON(withAPIRouting(mux)), s, b.Service(), logger),
		s.WebReadOnly), s), logger)
}

type partitionPath struct {
	Topic     string `path:"topic" maxLength:"249"`
	Partition int    `path:"partition" minimum:"0"`
}

type namePath struct {
	Name string `path:"name" maxLength:"249"`
}

func routes(h huma.API, a *api) {
	b := a.b
	// Add the health check to the OpenAPI document. Its handler is registered separately, on the mux.
	h.OpenAPI().AddOperation(&huma.Operation{
		OperationID: "health", Method: http.MethodGet, Path: "/api/health", Summary: "Liveness check",
		Responses: map[string]*huma.Response{"200": {Description: "The process is running", Content: map[string]*huma.MediaType{
			"application/json": {Schema: huma.SchemaFromType(h.OpenAPI().Components.Schemas, reflect.TypeFor[server.Health]())},
		}}},
	})
	registerLocal(h, "start", apiPath+"start", "Returns the caller's identity and the web UI's configuration",
		func(ctx context.Context, _ *none) (start, error) { return a.start(ctx), nil })
	registerLocal(h, "brokers", apiPath+"brokers", "Lists the brokers known to this broker", func(ctx context.Context, _ *none) ([]wire.Broker, error) {
		return b.Brokers(), a.authorizeCluster(ctx)
	})
	registerLocal(h, "problems", apiPath+"problems", "Lists this broker's health problems, with their errors",
		func(ctx context.Context, _ *none) ([]string, error) {
			return append([]string{}, b.Problems()...), a.authorizeCluster(ctx)
		})
	registerLocal(h, "cluster", apiPath+"cluster", "Describes the active controller, the brokers, and leaderless or under-replicated partitions",
		func(ctx context.Context, _ *none) (wire.ClusterReply, error) {
			if err := a.authorizeCluster(ctx); err != nil {
				return wire.ClusterReply{}, err
			}
			return describeCluster(ctx, b), nil
		})
	registerLocal(h, "topics", apiPath+"topics", "Lists the topics with their partitions and leaders", func(ctx context.Context, _ *none) ([]wire.Topic, error) {
		m, err := b.Metadata()
		return access.KeepVisible(a.visibility(ctx), m.Topics, func(t wire.Topic) string { return t.Name }), cmp.Or(a.authorizeCluster(ctx), a.httpError(err))
	})
	registerLocal(h, "topic", apiPath+"topics/{name}", "Describes a topic", func(ctx context.Context, q *namePath) (wire.Topic, error) {
		if err := a.authorize(ctx, "metadata", wire.Metadata{Topics: []string{q.Name}}); err != nil {
			return wire.Topic{}, err
		}
		m, err := b.Metadata(q.Name)
		if err != nil {
			return wire.Topic{}, a.httpError(err)
		}
		return m.Topics[0], nil
	})
	registerLocal(h, "partition", apiPath+"topics/{topic}/partitions/{partition}", "Describes a partition's replicas and their lag",
		func(ctx context.Context, q *partitionPath) (wire.StatusReply, error) {
			if err := a.authorize(ctx, "status", wire.PartitionRequest{Topic: q.Topic, Partition: q.Partition}); err != nil {
				return wire.StatusReply{}, err
			}
			st, err := partitionStatus(ctx, b, q.Topic, q.Partition)
			return st, a.httpError(err)
		})
	registerLocal(h, "groups", apiPath+"groups", "Lists the consumer groups", func(ctx context.Context, _ *none) ([]string, error) {
		if err := a.authorizeCluster(ctx); err != nil {
			return nil, err
		}
		names, err := groupNames(ctx, b)
		return names, a.httpError(err)
	})
	registerLocal(h, "group", apiPath+"groups/{name}", "Describes a group: members, partitions, committed offsets, lag",
		func(ctx context.Context, q *namePath) (wire.DescribeGroupReply, error) {
			if err := a.authorize(ctx, "describe_group", wire.DescribeGroup{Group: q.Name}); err != nil {
				return wire.DescribeGroupReply{}, err
			}
			g, err := describeGroup(ctx, b, q.Name)
			return g, a.httpError(err)
		})
	registerLocal(h, "overview", apiPath+"overview", "Describes brokers, partitions and groups in one response",
		func(ctx context.Context, _ *none) (Overview, error) {
			if err := a.authorizeCluster(ctx); err != nil {
				return Overview{}, err
			}
			return overview(ctx, b, a.settings.AppName), nil
		})
	registerLocal(h, "history", apiPath+"history", "Returns the produce rate or a group's lag over the last two hours", a.queryHistory)
	registerWithClient(h, a, http.MethodGet, "summary", apiPath+"summary", "Lists the topics and groups visible to the caller, with sizes and lag", a.summary)
}

func partitionStatus(ctx context.Context, b *server.Server, topic string, partition int) (wire.StatusReply, error) {
	return schedule.Await(ctx, func(done func(wire.StatusReply, error)) {
		b.Status(service.Partition{Topic: topic, ID: partition}, done)
	})
}

// groupNames returns the names that could be listed, and an error if those may not be all.
func groupNames(ctx context.Context, b *server.Server) ([]string, error) {
	return schedule.Await(ctx, func(done func([]string, error)) {
		b.Service().Coordinator().Groups(func(names []string, err error) { done(append([]string{}, names...), err) })
	})
}

func describeGroup(ctx context.Context, b *server.Server, name string) (wire.DescribeGroupReply, error) {
	return schedule.Await(ctx, func(done func(wire.DescribeGroupReply, error)) { b.DescribeGroupFor(callerOf(ctx).Caller, name, done) })
}

// Overview is the response of GET /api/v1/overview.
type Overview struct {
	Service    string                    `json:"service"`
	Broker     wire.BrokerID             `json:"broker" doc:"ID of the responding broker"`
	Controller string                    `json:"controller"`
	Cluster    wire.ClusterReply         `json:"cluster"`
	Brokers    []wire.Broker             `json:"brokers"`
	Topics     []TopicOverview           `json:"topics"`
	Groups     []wire.DescribeGroupReply `json:"groups"`
	Complete   bool                      `json:"complete" doc:"false if partitions or groups are left out, in an outage or beyond 200 partitions"`
}

// TopicOverview is a topic with the status of each partition.
type TopicOverview struct {
	Name        string             `json:"name"`
	Internal    bool               `json:"internal"`
	Partitioner string             `json:"router"`
	Partitions  []wire.StatusReply `json:"partitions"`
}

// overviewLimit is the maximum number of partitions whose status is fetched for one HTTP request.
const overviewLimit = 200

func overview(ctx context.Context, b *server.Server, app string) Overview {
	ctx, cancel := stall.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	o := Overview{
		Service: app, Broker: wire.BrokerID(b.ID()), Controller: b.Service().Controller(), Brokers: b.Brokers(), Topics: []TopicOverview{},
		Groups: []wire.DescribeGroupReply{},
	}
	o.Cluster = describeCluster(ctx, b)
	m, err := b.Metadata()
	if err != nil {
		return o
	}
	o.Complete = true
	left := overviewLimit
	for _, t := range m.Topics {
		if t.Internal || !b.Service().Access().VisibleTo(callerOf(ctx).Caller).Topic(t.Name) {
			continue
		}
		to := TopicOverview{Name: t.Name, Partitioner: t.Partitioner, Partitions: []wire.StatusReply{}}
		for i := range t.Partitions {
			left--
			if left < 0 {
				break
			}
			if s, err := partitionStatus(ctx, b, t.Name, i); err == nil {
				to.Partitions = append(to.Partitions, s)
			}
		}
		o.Topics = append(o.Topics, to)
		o.Complete = o.Complete && len(to.Partitions) == len(t.Partitions)
	}

	names, err := groupNames(ctx, b)
	for _, name := range names {
		if g, err := describeGroup(ctx, b, name); err == nil {
			o.Groups = append(o.Groups, g)
		}
	}
	o.Complete = o.Complete && err == nil && len(o.Groups) == len(names)
	return o
}

// describeCluster returns the cluster status, or the zero value if ctx is done first. It hides the names of topics
// that the caller may not describe.
func describeCluster(ctx context.Context, b *server.Server) wire.ClusterReply {
	r, _ := schedule.Await(ctx, func(done func(wire.ClusterReply, error)) {
		b.ClusterFor(callerOf(ctx).Caller, wire.DescribeCluster{}, func(r wire.ClusterReply) { done(r, nil) })
	})
	return r
}

func logRequests(next http.Handler, logger *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sw := &statusWriter{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(sw, r)
		logger.Debug("request", "method", r.Method, "path", r.URL.Path, "status", sw.status)
	})
}

type statusWriter struct {
	http.ResponseWriter
	status int
}

func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets an http.ResponseController reach the connection.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// shutdownGrace is how long in-flight requests may take to finish during shutdown.
const shutdownGrace = 10 * time.Second

// Run runs a broker process, with both client protocols and HTTP, until ctx is done or a server fails.
func Run(ctx context.Context, s server.Settings, logger *slog.Logger) error {
	return daemon.Run(ctx, s, logger, Serve)
}

// Serve serves HTTP on ln until ctx is done, then drains in-flight requests. It closes ln.
func Serve(ctx context.Context, ln net.Listener, b *server.Server, s server.Settings, logger *slog.Logger) error {
	ending := make(chan struct{})
	a := newAPI(b, s, ending)
	srv := &http.Server{
		Handler:           handler(a, logger),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      30 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
	}
	base := "http://" + ln.Addr().String()
	if s.TLSCert != "" && !s.TLSExternalOnly {
		base = "https://" + ln.Addr().String()
	}
	logger.Info("serving", "address", ln.Addr().String(), "health", base+"/api/health", "page", base+"/")
	srv.RegisterOnShutdown(func() { close(ending) })
	sampling, stop := context.WithCancel(ctx)
	var sampler sync.WaitGroup
	sampler.Go(func() { a.runSampler(sampling) })
	defer sampler.Wait()
	defer stop()
	failed := make(chan error, 1)
	go func() { failed <- srv.Serve(ln) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	logger.Info("shutting down")
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
	defer cancel()
	err := srv.Shutdown(grace)
	if serr := <-failed; err == nil && !errors.Is(serr, http.ErrServerClosed) {
		err = serr
	}
	return err
}
