package schema

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// isKeySchema reports whether a schema was registered for the keys of the topic that a record was written to. A record
// does not name that topic, and may have been copied since, so the subjects of its value's schema stand for it. valueID
// is 0 if the value has none.
func (r *registry) isKeySchema(ctx context.Context, keyID, valueID int) (bool, error) {
	keyTopics, err := r.topicsOf(ctx, keyID, "-key")
	if err != nil || len(keyTopics) == 0 || valueID == 0 {
		return len(keyTopics) > 0, err
	}
	if _, err := r.codec(ctx, schemaRef{id: valueID}, false); err != nil { // it limits the lookups of IDs that do not exist
		return true, unavailable(ctx, err)
	}
	valueTopics, err := r.topicsOf(ctx, valueID, "-value")
	return len(valueTopics) == 0 || slices.ContainsFunc(keyTopics, func(t string) bool { return slices.Contains(valueTopics, t) }), err
}

// topicsOf returns the topics whose subject with a suffix has the schema.
func (r *registry) topicsOf(ctx context.Context, id int, suffix string) (topics []string, err error) {
	subjects, err := r.subjectsOf(ctx, id)
	for _, subject := range subjects {
		if topic, ok := strings.CutSuffix(subject, suffix); ok {
			topics = append(topics, topic)
		}
	}
	return topics, err
}

// subjectsOf returns the subjects of a schema, or none if the registry does not tell this user.
func (r *registry) subjectsOf(ctx context.Context, id int) ([]string, error) {
	r.mu.Lock()
	r.expire()
	subjects, ok := r.subjects[id]
	r.mu.Unlock()
	if ok {
		return subjects, nil
	}
	subjects, err := r.client.SubjectsByID(sr.WithParams(ctx, sr.ShowDeleted), id)
	if isWithheld(err) {
		subjects, err = nil, nil
	}
	if err != nil {
		return nil, cmp.Or(ctx.Err(), r.unusable(err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.subjects[id] = subjects
	return subjects, nil
}
