package kafka

import (
	"cmp"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/topicconfig"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/topic"
)

// configTypes maps the kinds of settings to Kafka's config types.
var configTypes = map[string]kmsg.ConfigType{
	"boolean": kmsg.ConfigTypeBoolean, "string": kmsg.ConfigTypeString, "int": kmsg.ConfigTypeInt, "short": kmsg.ConfigTypeShort, "long": kmsg.ConfigTypeLong,
	"double": kmsg.ConfigTypeDouble, "list": kmsg.ConfigTypeList, "class": kmsg.ConfigTypeClass,
}

// synonym is the value of a config at one source, such as the topic or the broker. Synonyms are listed in order of precedence.
type synonym struct {
	name   string
	value  *string
	source kmsg.ConfigSource
}

// configEntry is a config as reported by DescribeConfigs.
type configEntry struct {
	name, kind, doc string
	readOnly        bool
	synonyms        []synonym
}

// handleDescribeConfigs serves DescribeConfigs (KIP-133). v1 adds synonyms (KIP-226), and v3 types and documentation (KIP-569).
func (c *conn) handleDescribeConfigs(q *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsResponse {
	r := q.ResponseKind().(*kmsg.DescribeConfigsResponse)
	for _, res := range q.Resources {
		rr := kmsg.NewDescribeConfigsResponseResource()
		rr.ResourceType, rr.ResourceName = res.ResourceType, res.ResourceName
		var all []configEntry
		if rr.ErrorCode = c.authorizeConfigs(metadata.DescribeConfigs, res.ResourceType, res.ResourceName); rr.ErrorCode == 0 {
			all, rr.ErrorCode = c.resourceConfigs(res.ResourceType, res.ResourceName)
		}
		for _, s := range all {
			if len(res.ConfigNames) > 0 && !slices.Contains(res.ConfigNames, s.name) {
				continue
			}
			rc := kmsg.NewDescribeConfigsResponseResourceConfig()
			rc.Name, rc.Value, rc.Source, rc.ConfigType, rc.ReadOnly = s.name, s.synonyms[0].value, s.synonyms[0].source, configTypes[s.kind], s.readOnly
			if q.IncludeDocumentation {
				rc.Documentation = &s.doc
			}
			for _, f := range s.synonyms {
				if q.IncludeSynonyms {
					rc.ConfigSynonyms = append(rc.ConfigSynonyms, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: f.name, Value: f.value, Source: f.source})
				}
			}
			rr.Configs = append(rr.Configs, rc)
		}
		r.Resources = append(r.Resources, rr)
	}
	return r
}

// resourceConfigs returns the configs of a resource, or an error code.
func (c *conn) resourceConfigs(kind kmsg.ConfigResourceType, name string) ([]configEntry, int16) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		t := c.lookupTopic(name)
		if t == nil && topic.CheckName("topic", name) != nil {
			return nil, kerr.InvalidTopicException.Code
		}
		if t == nil {
			return nil, kerr.UnknownTopicOrPartition.Code
		}
		return c.topicConfigs(t), 0
	case kmsg.ConfigResourceTypeBroker:
		if id, err := strconv.Atoi(name); name != "" && (err != nil || id != int(c.f.svc.ID())) {
			return nil, kerr.InvalidRequest.Code
		}
		return c.brokerConfigs(name == ""), 0
	case kmsg.ConfigResourceTypeClientMetrics:
		return c.metricsConfigs(name), 0
	case kmsg.ConfigResourceTypeBrokerLogger:
		if name != strconv.Itoa(int(c.f.svc.ID())) {
			return nil, kerr.InvalidRequest.Code
		}
		return c.loggerConfigs(), 0
	case kmsg.ConfigResourceTypeGroupConfig:
		if name == "" {
			return nil, kerr.InvalidRequest.Code
		}
		var out []configEntry
		set := c.f.svc.Image().GroupSettings(name)
		for _, s := range metadata.GroupSettings() {
			x := configEntry{name: s.Name, kind: s.Kind, doc: s.Doc}
			if v, ok := set[s.Name]; ok {
				x.synonyms = append(x.synonyms, synonym{s.Name, &v, kmsg.ConfigSourceGroupConfig})
			}
			x.synonyms = append(x.synonyms, synonym{"group." + s.Name, new(s.Value()), kmsg.ConfigSourceDefaultConfig})
			out = append(out, x)
		}
		return out, 0
	}
	return nil, kerr.InvalidRequest.Code
}

// loggerConfigs reports the level of the broker's only logger.
func (c *conn) loggerConfigs() []configEntry {
	level := "FATAL"
	for _, l := range []slog.Level{slog.LevelError, slog.LevelWarn, slog.LevelInfo, slog.LevelDebug} {
		if c.f.cfg.Logger.Enabled(c.f.ctx, l) {
			level = l.String()
		}
	}
	return []configEntry{{
		name: "root", kind: "string", doc: "minimum log level (LOGBOOK_LOG_LEVEL)", readOnly: true,
		synonyms: []synonym{{"root", &level, kmsg.ConfigSourceDynamicBrokerLoggerConfig}},
	}}
}

// metricsConfigs returns the configs of a client metrics subscription, or the defaults if it does not exist.
func (c *conn) metricsConfigs(name string) (out []configEntry) {
	set := c.f.svc.Image().ClientMetrics(name)
	for _, s := range metadata.ClientMetricsSettings() {
		if v, ok := set[s.Name]; ok {
			out = append(out, configEntry{name: s.Name, kind: s.Kind, doc: s.Doc, synonyms: []synonym{{s.Name, &v, kmsg.ConfigSourceClientMetricsConfig}}})
		} else {
			out = append(out, configEntry{name: s.Name, kind: s.Kind, doc: s.Doc, synonyms: []synonym{{s.Name, s.Default, kmsg.ConfigSourceDefaultConfig}}})
		}
	}
	return out
}

var configSources = map[string]kmsg.ConfigSource{
	topic.SourceTopic:   kmsg.ConfigSourceDynamicTopicConfig,
	topic.SourceBroker:  kmsg.ConfigSourceDynamicBrokerConfig,
	topic.SourceCluster: kmsg.ConfigSourceDynamicDefaultBrokerConfig,
	topic.SourceStartup: kmsg.ConfigSourceStaticBrokerConfig,
	topic.SourceDefault: kmsg.ConfigSourceDefaultConfig,
}

// topicConfigs lists a topic's effective settings, each followed by the values that it overrides.
func (c *conn) topicConfigs(t *metadata.Topic) (out []configEntry) {
	for _, s := range c.f.svc.EffectiveSettingsOf(t) {
		d, _ := topic.SettingByName(s.Name)
		values := c.inheritedValues(d)
		if s.Source == topic.SourceTopic {
			if s.Name == "min.insync.replicas" {
				// Like Kafka, report the topic's min.insync.replicas as configured, even if it exceeds the replica count. A capped
				// value would look like configuration drift to Terraform, and mirroring tools would copy it to larger clusters.
				s.Value = t.Settings[s.Name]
			}
			if typed, ok := t.Typed[s.Name]; ok && s.Value == t.Settings[s.Name] {
				s.Value = typed // like Kafka, return the value exactly as the client wrote it
			}
			values = slices.Insert(values, 0, synonym{name: s.Name, source: kmsg.ConfigSourceDynamicTopicConfig})
		}
		values[0].value = &s.Value
		if s.Name != "min.insync.replicas" {
			values[0].source = configSources[s.Source]
		}
		out = append(out, configEntry{name: s.Name, kind: d.Kind, doc: d.Doc, synonyms: values})
	}
	return out
}

// inheritedValues lists the broker-level values of a topic setting in order of precedence.
func (c *conn) inheritedValues(d topic.Setting) (out []synonym) {
	if topicconfig.InheritsFromBroker(d) {
		out = c.dynamicValues(d.Broker)
	}
	value, started := c.f.svc.TopicDefault(d)
	source := kmsg.ConfigSourceDefaultConfig
	// Report a value set at startup as a static broker config. min.insync.replicas is always set at startup, even if the
	// operator did not configure it, so report it as a default. Otherwise mirroring tools would copy it.
	if started && d.Name != "min.insync.replicas" {
		source = kmsg.ConfigSourceStaticBrokerConfig
	}
	return append(out, synonym{cmp.Or(d.Broker, d.Name), &value, source})
}

// dynamicValues returns the per-broker and cluster-wide dynamic values of a broker config.
func (c *conn) dynamicValues(name string) (out []synonym) {
	image := c.f.svc.Image()
	if v, ok := image.BrokerSettings(c.f.svc.ID())[name]; ok {
		out = append(out, synonym{name, &v, kmsg.ConfigSourceDynamicBrokerConfig})
	}
	if v, ok := image.BrokerSettings(replica.None)[name]; ok {
		out = append(out, synonym{name, &v, kmsg.ConfigSourceDynamicDefaultBrokerConfig})
	}
	return out
}

// brokerConfigs returns this broker's configs or, if clusterWide is set, the dynamic cluster-wide defaults.
func (c *conn) brokerConfigs(clusterWide bool) (out []configEntry) {
	started := map[string]string{}
	for _, s := range c.f.svc.BrokerSettings() {
		started[s.Name] = strconv.FormatInt(s.Started, 10)
	}
	for _, s := range topic.AllSettings() {
		if v, own := c.f.svc.TopicDefault(s); own && s.Broker != "" && s.Name != "min.insync.replicas" {
			started[s.Broker] = v
		}
	}
	for _, name := range []string{"log.retention", "log.roll"} {
		const hour = 3_600_000
		if ms, _ := strconv.ParseInt(started[name+".ms"], 10, 64); ms > 0 && ms%hour == 0 && ms/hour <= math.MaxInt32 {
			started[name+".hours"] = strconv.FormatInt(ms/hour, 10)
		}
	}
	for _, s := range metadata.BrokerSettings() {
		x := configEntry{name: s.Name, kind: s.Kind, doc: s.Doc, readOnly: !s.Dynamic, synonyms: c.dynamicValues(s.Name)}
		if clusterWide {
			x.synonyms = slices.DeleteFunc(x.synonyms, func(f synonym) bool { return f.source != kmsg.ConfigSourceDynamicDefaultBrokerConfig })
			if len(x.synonyms) > 0 {
				out = append(out, x)
			}
			continue
		}
		if v, ok := started[s.Name]; ok {
			x.synonyms = append(x.synonyms, synonym{s.Name, &v, kmsg.ConfigSourceStaticBrokerConfig})
		} else {
			x.synonyms = append(x.synonyms, synonym{s.Name, s.Default, kmsg.ConfigSourceDefaultConfig})
		}
		out = append(out, x)
	}
	if clusterWide {
		return out
	}
	for _, x := range [][4]string{
		{"broker.id", strconv.Itoa(int(c.f.svc.ID())), "int", "broker ID (LOGBOOK_BROKER_ID)"},
		{"node.id", strconv.Itoa(int(c.f.svc.ID())), "int", "broker ID (LOGBOOK_BROKER_ID)"},
		{"auto.create.topics.enable", strconv.FormatBool(c.f.cfg.AutoCreate), "boolean", "create topics on first use (LOGBOOK_AUTO_CREATE)"},
		{"num.partitions", strconv.Itoa(c.f.cfg.Partitions), "int", "default partition count (LOGBOOK_PARTITIONS)"},
		{
			"default.replication.factor", strconv.Itoa(c.f.svc.DefaultReplication()), "int",
			"default replication factor: the number of brokers up to 3, or 1 with LOGBOOK_DEFAULTS=kafka",
		},
		{"min.insync.replicas", strconv.Itoa(c.f.svc.MinInSync()), "int", "minimum ISR size for writes with acks=all (LOGBOOK_MIN_IN_SYNC)"},
		{"unclean.leader.election.enable", "false", "boolean", "allow an out-of-sync replica to become leader; can be enabled per topic"},
		{"log.dirs", c.f.svc.Dir(), "string", "data directory (LOGBOOK_DATA)"},
	} {
		out = append(out, configEntry{name: x[0], kind: x[2], doc: x[3], readOnly: true, synonyms: []synonym{{x[0], &x[1], kmsg.ConfigSourceStaticBrokerConfig}}})
	}
	slices.SortFunc(out, func(a, b configEntry) int { return strings.Compare(a.name, b.name) })
	return out
}

// authorizeConfigs checks access to a resource's configs and returns 0 or an error code.
func (c *conn) authorizeConfigs(op metadata.Operation, kind kmsg.ConfigResourceType, name string) int16 {
	guard := aclResourceOf(kind, name)
	return c.authorize(op, guard.Kind, guard.Name)
}

// aclResourceOf returns the resource whose ACLs guard a set of configs.
func aclResourceOf(kind kmsg.ConfigResourceType, name string) metadata.Resource {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return metadata.Resource{Kind: metadata.TopicResource, Name: name}
	case kmsg.ConfigResourceTypeGroupConfig:
		return metadata.Resource{Kind: metadata.GroupResource, Name: name}
	}
	return metadata.Resource{Kind: metadata.ClusterResource, Name: metadata.ClusterName}
}

// listedResources are the resource types that have configs.
var listedResources = []kmsg.ConfigResourceType{
	kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
	kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
}

// handleListConfigResources serves ListConfigResources (KIP-1142). v0 lists only client metrics subscriptions (KIP-1000).
func (c *conn) handleListConfigResources(q *kmsg.ListConfigResourcesRequest) *kmsg.ListConfigResourcesResponse {
	r := q.ResponseKind().(*kmsg.ListConfigResourcesResponse)
	if r.ErrorCode = c.authorizeCluster(metadata.DescribeConfigs); r.ErrorCode != 0 {
		return r
	}
	for _, kind := range q.ResourceTypes {
		if !slices.Contains(listedResources, kmsg.ConfigResourceType(kind)) {
			r.ErrorCode = kerr.UnsupportedVersion.Code
			return r
		}
	}
	list := func(kind kmsg.ConfigResourceType, name string) {
		if len(q.ResourceTypes) == 0 || slices.Contains(q.ResourceTypes, int8(kind)) {
			x := kmsg.NewListConfigResourcesResponseConfigResource()
			x.Name, x.Type = name, int8(kind)
			r.ConfigResources = append(r.ConfigResources, x)
		}
	}
	for _, name := range c.f.svc.Image().AllClientMetrics() {
		list(kmsg.ConfigResourceTypeClientMetrics, name)
	}
	if q.Version == 0 {
		return r
	}
	for _, name := range c.f.svc.Image().Topics() {
		list(kmsg.ConfigResourceTypeTopic, externalName(name))
	}
	for _, b := range c.f.svc.Brokers() {
		list(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.ID)))
	}
	for _, name := range c.f.svc.Image().ConfiguredGroups() {
		list(kmsg.ConfigResourceTypeGroupConfig, name)
	}
	return r
}
