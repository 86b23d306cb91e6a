package controller

import (
	"maps"
	"slices"

	"logbook/engine/metadata"
)

// AccessChange adds and removes ACL entries. Adding an existing entry or removing a missing one has no effect.
type AccessChange struct {
	Add    []metadata.Rule `json:"add,omitempty"`
	Remove []metadata.Rule `json:"remove,omitempty"`
}

// Records returns the metadata records that apply the ACL change.
func (c AccessChange) Records(image *metadata.Image) (out []metadata.Record, err error) {
	var changed []metadata.Resource
	grants := map[metadata.Resource][]metadata.Grant{}
	of := func(r metadata.Resource) []metadata.Grant {
		if _, ok := grants[r]; !ok {
			changed = append(changed, r)
			grants[r] = slices.Clone(image.Grants(r))
		}
		return grants[r]
	}
	for _, r := range c.Remove {
		grants[r.Resource] = slices.DeleteFunc(of(r.Resource), func(g metadata.Grant) bool { return g == r.Grant })
	}
	for _, r := range c.Add {
		if now := of(r.Resource); !slices.Contains(now, r.Grant) {
			grants[r.Resource] = append(now, r.Grant)
		}
	}
	for _, r := range changed {
		if !slices.Equal(grants[r], image.Grants(r)) {
			out = append(out, metadata.Record{Access: &metadata.AccessRecord{Resource: r, Grants: grants[r]}})
		}
	}
	return out, nil
}

// QuotaChange alters the quotas of one entity. A nil value removes that quota.
type QuotaChange struct {
	Entity metadata.QuotaEntity `json:"of"`
	Limits map[string]*float64  `json:"limits"`
}

// Records returns the metadata records for the change. Image.Apply validates them.
func (c QuotaChange) Records(image *metadata.Image) ([]metadata.Record, error) {
	old := image.Quota(c.Entity)
	r := &metadata.QuotaRecord{Entity: c.Entity, Limits: map[string]float64{}}
	maps.Copy(r.Limits, old)
	for name, limit := range c.Limits {
		if limit == nil {
			delete(r.Limits, name)
		} else {
			r.Limits[name] = *limit
		}
	}
	if maps.Equal(r.Limits, old) {
		return nil, nil
	}
	return []metadata.Record{{Quota: r}}, nil
}
