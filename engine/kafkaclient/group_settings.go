package kafkaclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/failure"
	"logbook/engine/topic"
)

func (t *transport) GroupSettings(ctx context.Context) (map[string]topic.Settings, error) {
	names, err := t.configurableGroups(ctx)
	if err != nil || len(names) == 0 {
		return nil, err
	}

	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name,
		})
	}
	return retry(ctx, t, func(ctx context.Context) (map[string]topic.Settings, error) {
		r, err := q.RequestWith(ctx, t.c)
		if err != nil {
			return nil, convertError(err)
		}
		return decodeGroupSettings(r)
	})
}

// configurableGroups lists the groups that may have settings.
func (t *transport) configurableGroups(ctx context.Context) ([]string, error) {
	// Groups got settings with the consumer protocol of KIP-848.
	if ok, err := t.supports(ctx, kmsg.ConsumerGroupHeartbeat); !ok {
		return nil, err
	}
	groups, err := t.listGroups(ctx)
	if err != nil {
		return nil, err
	}
	names := groups.Groups()

	// This adds the groups that have not started yet. It needs Kafka 4.1, and a permission on the
	// cluster that a user of some groups may lack.
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	if r, err := q.RequestWith(ctx, interruptibleClient{t.c}); err == nil && r.Version > 0 {
		for _, resource := range r.ConfigResources {
			names = append(names, resource.Name)
		}
	}

	slices.Sort(names)
	return slices.Compact(names), nil
}

func decodeGroupSettings(r *kmsg.DescribeConfigsResponse) (map[string]topic.Settings, error) {
	all := map[string]topic.Settings{}
	var denied error
	for _, group := range r.Resources {
		err := withDetail(kerr.ErrorForCode(group.ErrorCode), fmt.Sprintf("DescribeConfigs of group %q", group.ResourceName))
		switch {
		case hasCode(err, failure.BadRequest): // before Kafka 4, or a group without a name
			continue
		case hasCode(err, failure.Unauthorized):
			denied = err
			continue
		case err != nil:
			return nil, err
		}

		settings := topic.Settings{}
		for _, c := range group.Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
				settings[c.Name] = *c.Value
			}
		}
		all[group.ResourceName] = settings
	}
	return all, denied
}

func (t *transport) SetGroupSettings(ctx context.Context, group string, settings topic.Settings) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
	}
	for name, value := range settings {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value,
		})
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, resource)

	_, err := retry(ctx, t, func(ctx context.Context) (struct{}, error) {
		r, err := q.RequestWith(ctx, t.c)
		if err != nil || len(r.Resources) == 0 {
			return struct{}{}, convertError(cmp.Or(err, errNoResult))
		}
		result := r.Resources[0]
		if err = kerr.ErrorForCode(result.ErrorCode); err != nil && result.ErrorMessage != nil {
			err = withDetail(err, *result.ErrorMessage)
		}
		return struct{}{}, convertError(err)
	})
	return err
}

// supports reports whether the cluster serves a request.
func (t *transport) supports(ctx context.Context, key kmsg.Key) (bool, error) {
	return retry(ctx, t, func(ctx context.Context) (bool, error) {
		r, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, t.c)
		if err != nil {
			return false, convertError(err)
		}
		return slices.ContainsFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == key.Int16()
		}), nil
	})
}
