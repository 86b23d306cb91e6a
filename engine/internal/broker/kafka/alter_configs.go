package kafka

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// configResource is something that has configs, such as a topic.
type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// alteration is a change of one resource's configs.
type alteration struct {
	configResource
	settings     map[string]*string // a nil value removes the setting
	edits        controller.ListEdits
	validateOnly bool
}

// handleAlterConfigs serves AlterConfigs (KIP-133), which replaces all configs of a resource.
func (c *conn) handleAlterConfigs(q *kmsg.AlterConfigsRequest) *kmsg.AlterConfigsResponse {
	r := q.ResponseKind().(*kmsg.AlterConfigsResponse)
	if slices.ContainsFunc(q.Resources, func(res kmsg.AlterConfigsRequestResource) bool {
		return c.needsCatchUp(res.ResourceType, res.ResourceName, !q.ValidateOnly)
	}) {
		_ = c.catchUp() // see needsCatchUp
	}

	var batch adminBatch
	started := map[configResource]bool{}
	r.Resources = make([]kmsg.AlterConfigsResponseResource, len(q.Resources))
	for i, res := range q.Resources {
		rr := &r.Resources[i]
		rr.ResourceType, rr.ResourceName = res.ResourceType, res.ResourceName
		resource := configResource{res.ResourceType, res.ResourceName}
		if started[resource] {
			batch.finish() // this entry replaces the result of an earlier one
		}
		started[resource] = true
		batch.add(c.startReplaceConfigs(res, q.ValidateOnly), &rr.ErrorCode, &rr.ErrorMessage)
	}
	batch.finish()
	return r
}

func (c *conn) startReplaceConfigs(res kmsg.AlterConfigsRequestResource, validateOnly bool) adminResult {
	a := newAlteration(res.ResourceType, res.ResourceName, validateOnly)
	for name := range c.currentOverrides(a.kind, a.name) {
		a.settings[name] = nil // settings that the request leaves out go back to their defaults
	}
	for _, x := range res.Configs {
		switch {
		case x.Value == nil:
			return invalidRequest(missingValueMessage(x.Name))
		case a.settings[x.Name] != nil:
			return invalidRequest(duplicateConfigMessage(x.Name))
		}
		a.settings[x.Name] = x.Value
	}
	return c.startAlteration(a)
}

// handleIncrementalAlterConfigs serves IncrementalAlterConfigs (KIP-339).
func (c *conn) handleIncrementalAlterConfigs(q *kmsg.IncrementalAlterConfigsRequest) *kmsg.IncrementalAlterConfigsResponse {
	r := q.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	if slices.ContainsFunc(q.Resources, func(res kmsg.IncrementalAlterConfigsRequestResource) bool {
		editsList := !q.ValidateOnly && slices.ContainsFunc(res.Configs, isListEdit)
		return c.needsCatchUp(res.ResourceType, res.ResourceName, editsList)
	}) {
		_ = c.catchUp() // see needsCatchUp
	}

	named := map[configResource]int{}
	for _, res := range q.Resources {
		named[configResource{res.ResourceType, res.ResourceName}]++
	}

	var batch adminBatch
	r.Resources = make([]kmsg.IncrementalAlterConfigsResponseResource, len(q.Resources))
	for i, res := range q.Resources {
		rr := &r.Resources[i]
		rr.ResourceType, rr.ResourceName = res.ResourceType, res.ResourceName
		result := invalidRequest("duplicate resource in request")
		if named[configResource{res.ResourceType, res.ResourceName}] == 1 {
			result = c.startEditConfigs(res, q.ValidateOnly)
		}
		batch.add(result, &rr.ErrorCode, &rr.ErrorMessage)
	}
	batch.finish()
	return r
}

func (c *conn) startEditConfigs(res kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) adminResult {
	a := newAlteration(res.ResourceType, res.ResourceName, validateOnly)
	for _, x := range res.Configs {
		_, named := a.settings[x.Name]
		switch {
		case named:
			return invalidRequest(duplicateConfigMessage(x.Name))
		case x.Op < kmsg.IncrementalAlterConfigOpSet || x.Op > kmsg.IncrementalAlterConfigOpSubtract:
			return invalidRequest(fmt.Sprintf(
				"config %q has unknown operation %d; use 0 (set), 1 (delete), 2 (append) or 3 (subtract)", x.Name, x.Op))
		case x.Op == kmsg.IncrementalAlterConfigOpDelete:
			a.settings[x.Name] = nil
		case x.Value == nil:
			return invalidRequest(missingValueMessage(x.Name))
		default:
			a.settings[x.Name] = x.Value
		}
		if isListEdit(x) {
			subtract := x.Op == kmsg.IncrementalAlterConfigOpSubtract
			a.edits[x.Name] = controller.ListEdit{Elements: *x.Value, Subtract: subtract}
		}
	}
	return c.startAlteration(a)
}

func newAlteration(kind kmsg.ConfigResourceType, name string, validateOnly bool) alteration {
	return alteration{configResource{kind, name}, map[string]*string{}, controller.ListEdits{}, validateOnly}
}

func isListEdit(x kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
	return x.Op == kmsg.IncrementalAlterConfigOpAppend || x.Op == kmsg.IncrementalAlterConfigOpSubtract
}

func missingValueMessage(name string) string {
	return fmt.Sprintf("config %q has no value", name)
}

func duplicateConfigMessage(name string) string {
	return fmt.Sprintf("config %q appears more than once in the request", name)
}

// currentOverrides returns the configs that are explicitly set on a resource.
func (c *conn) currentOverrides(kind kmsg.ConfigResourceType, name string) topic.Settings {
	image := c.f.svc.Image()
	switch kind {
	case kmsg.ConfigResourceTypeBroker:
		id, _ := strconv.Atoi(name) // an empty resource name parses as broker ID 0, which stands for the cluster-wide defaults
		return image.BrokerSettings(service.BrokerID(id))
	case kmsg.ConfigResourceTypeGroupConfig:
		return image.GroupSettings(name)
	case kmsg.ConfigResourceTypeClientMetrics:
		return image.ClientMetrics(name)
	}
	if t := image.Topic(name); t != nil {
		return t.Settings
	}
	return nil
}

// inheritedList returns the value that a list config has on a resource that does not set it. It
// returns false if the resource has no such list.
func (c *conn) inheritedList(of configResource, name string) (list string, ok bool) {
	var declared []metadata.BrokerSetting
	switch of.kind {
	case kmsg.ConfigResourceTypeTopic:
		s, _ := topic.SettingByName(name)
		return *c.inheritedValues(s)[0].value, s.Kind == "list"
	case kmsg.ConfigResourceTypeBroker:
		declared = metadata.BrokerSettings()
	case kmsg.ConfigResourceTypeClientMetrics:
		declared = metadata.ClientMetricsSettings()
	}

	i := slices.IndexFunc(declared, func(s metadata.BrokerSetting) bool { return s.Name == name })
	if i < 0 || declared[i].Kind != "list" {
		return "", false
	}
	clusterWide, set := c.f.svc.Image().BrokerSettings(replica.None)[name]
	if set && of.kind == kmsg.ConfigResourceTypeBroker && of.name != "" {
		return clusterWide, true
	}
	return orEmpty(declared[i].Default), true
}

// startAlteration authorizes and validates a change of configs, and submits it to the controller.
func (c *conn) startAlteration(a alteration) adminResult {
	if code := c.authorizeConfigs(metadata.AlterConfigs, a.kind, a.name); code != 0 {
		return finished(code, nil)
	}

	for name, edit := range a.edits {
		var isList bool
		if edit.Inherited, isList = c.inheritedList(a.configResource, name); !isList {
			err := fmt.Errorf("cannot append to or subtract from config %q, since no list has that name; "+
				"check the name, or set its value instead", name)
			return finished(kerr.InvalidConfig.Code, err)
		}
		a.edits[name] = edit
	}
	a.settings = a.edits.Resolve(c.currentOverrides(a.kind, a.name), a.settings)

	switch a.kind {
	case kmsg.ConfigResourceTypeTopic:
		return c.startAlterTopic(a)
	case kmsg.ConfigResourceTypeBroker:
		id, err := strconv.Atoi(a.name) // an empty name stands for the cluster-wide defaults
		if a.name != "" && (err != nil || id <= 0) {
			return invalidRequest(fmt.Sprintf("invalid broker ID %q; it must be a positive integer", a.name))
		}
		return c.startAlterBroker(a, controller.BrokerSettingsChange{Broker: service.BrokerID(id)})
	case kmsg.ConfigResourceTypeGroupConfig:
		return c.startAlterGroup(a)
	case kmsg.ConfigResourceTypeClientMetrics:
		if a.name == "" {
			return invalidRequest("the name of a client metrics subscription must not be empty")
		}
		return c.startAlterBroker(a, controller.BrokerSettingsChange{Metrics: a.name})
	case kmsg.ConfigResourceTypeBrokerLogger:
		return invalidRequest("the log level cannot be changed at run time; set LOGBOOK_LOG_LEVEL and restart the broker")
	default:
		return invalidRequest("unsupported resource type; only topics, brokers, groups and client metrics have configs")
	}
}

func (c *conn) startAlterTopic(a alteration) adminResult {
	for name, value := range a.settings {
		// Setting an unknown config is an error. As in Kafka, deleting one (a nil value) is allowed.
		if _, err := topic.SettingByName(name); err != nil && value != nil {
			return finished(kerr.InvalidConfig.Code, err)
		}
	}

	t := c.f.svc.Image().Topic(a.name)
	if t == nil {
		return finished(kerr.UnknownTopicOrPartition.Code, nil)
	}
	if a.validateOnly {
		err := t.Settings.With(a.settings).Check()
		return finished(adminErrorCode(err), err)
	}
	return c.startChangeTopic(controller.TopicChange{Name: a.name, Settings: a.settings, Edits: a.edits})
}

// startAlterBroker alters the broker or the client metrics subscription that change names.
func (c *conn) startAlterBroker(a alteration, change controller.BrokerSettingsChange) adminResult {
	change.Settings, change.Edits = a.settings, a.edits
	if _, err := change.Record(c.f.svc.Image()); err != nil || a.validateOnly {
		return finished(errorCode(err), err)
	}
	return c.startAdmin("alter_broker", change, errorCode, func(done func(error)) { c.f.svc.ChangeBroker(change, done) })
}

func (c *conn) startAlterGroup(a alteration) adminResult {
	if a.name == "" {
		return invalidRequest("the group name must not be empty")
	}

	change := controller.GroupSettingsChange{Group: a.name, Settings: a.settings}
	r, err := change.Record(c.f.svc.Image())
	if err == nil {
		err = checkHeartbeatInterval(r)
	}
	if err != nil || a.validateOnly {
		return finished(errorCode(err), err)
	}
	return c.startAdmin("alter_group", change, errorCode, func(done func(error)) { c.f.svc.ChangeGroup(change, done) })
}

// checkHeartbeatInterval returns an error if a group's heartbeat interval is not shorter than its session timeout,
// because members would time out between heartbeats.
func checkHeartbeatInterval(r *metadata.GroupSettingsRecord) error {
	for _, x := range [][2]string{{metadata.ConsumerHeartbeats, metadata.ConsumerSession}, {metadata.ShareHeartbeats, metadata.ShareSession}} {
		session, own := r.Settings.Number(x[1])
		for _, s := range metadata.GroupSettings() {
			if s.Name == x[1] && !own {
				session = s.Default
			}
		}
		if beats, set := r.Settings.Number(x[0]); set && beats >= session {
			return &topic.SettingError{Name: x[0], Value: r.Settings[x[0]], Want: fmt.Sprintf("less than %s, which is %d", x[1], session)}
		}
	}
	return nil
}
