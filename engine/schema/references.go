package schema

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// source is the text of a schema, and the name by which other schemas refer to it.
type source struct{ name, text string }

// fetchReferences returns the schemas that s depends on, nearest first.
func (r *registry) fetchReferences(ctx context.Context, ref schemaRef, s sr.Schema) (sources []source, err error) {
	if len(s.References) == 0 {
		return nil, nil
	}
	prefix, err := r.findContext(ctx, ref)
	if err != nil {
		return nil, err
	}
	ctx = sr.WithParams(ctx, sr.ShowDeleted) // old records still need a version that was soft-deleted
	seen := map[sr.SchemaReference]bool{}
	size := 0
	for queue := inContext(prefix, s.References); len(queue) > 0; queue = queue[1:] {
		next := queue[0]
		if seen[next] {
			continue
		}
		seen[next] = true
		if len(seen) > maxReferences {
			return nil, fmt.Errorf("%v has more than %d references", ref, maxReferences)
		}
		found, err := r.client.SchemaByVersion(ctx, next.Subject, next.Version)
		if isNotFound(err) {
			return nil, fmt.Errorf("%v refers to version %d of subject %q, which the schema registry does not have", ref, next.Version, next.Subject)
		}
		if err != nil {
			return nil, r.unusable(err)
		}

		size += len(found.Schema.Schema)
		if size > maxSchemaBytes {
			return nil, fmt.Errorf("the references of %v exceed the limit of %d MiB", ref, maxSchemaBytes>>20)
		}
		sources = append(sources, source{next.Name, found.Schema.Schema})
		queue = append(queue, inContext(contextPrefix.FindString(next.Subject), found.References)...)
	}
	return sources, nil
}

// contextPrefix matches the schema context at the start of a subject, as in ":.staging:orders-value".
var contextPrefix = regexp.MustCompile(`^:\.[^:]*:`)

// inContext adds the context prefix of the referring schema to the subjects that have none. A registry returns references
// as they were registered, and another context may have an unrelated subject of the same name.
func inContext(prefix string, references []sr.SchemaReference) []sr.SchemaReference {
	references = slices.Clone(references)
	for i, reference := range references {
		if !contextPrefix.MatchString(reference.Subject) {
			references[i].Subject = prefix + reference.Subject
		}
	}
	return references
}

// findContext returns the context prefix of a schema, or "" if it is in the context that the address selects. Only a GUID
// can name a schema outside it.
func (r *registry) findContext(ctx context.Context, ref schemaRef) (string, error) {
	if ref.guid == "" {
		return "", nil
	}
	ids, err := r.client.SchemaIDsByGUID(ctx, ref.guid)
	if isWithheld(err) {
		return "", nil
	}
	if err != nil {
		return "", r.unusable(err)
	}
	_, selected, _ := strings.Cut(r.address, "/contexts/")
	isSelected := func(id sr.ContextID) bool { return strings.Trim(id.Context, ":.") == strings.Trim(selected, ":./") }
	if len(ids) == 0 || slices.ContainsFunc(ids, isSelected) {
		return "", nil
	}
	return ":" + ids[0].Context + ":", nil
}
