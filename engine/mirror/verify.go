package mirror

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"

	"logbook/engine/failure"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// The remedies that errors offer. A copy refuses a topic that clients have written to, so no remedy
// asks for one after they have.
const (
	// resumeAdvice is for a copy that did not finish.
	resumeAdvice = "run the copy again before any client writes to the target"
	// startOverAdvice is for a target that running the copy again cannot repair.
	startOverAdvice = "for an exact copy, copy to a new target; " +
		"deleting the topic in this one loses the records and committed offsets that only it has"
	// deletedAdvice is for a target that has deleted old records which the source still has. Kafka
	// keeps expired records until their whole segment has expired.
	deletedAdvice = "if the records that it lacks have expired, and every group has read them, " +
		"nothing needs to be copied again; otherwise, set retention.ms and retention.bytes " +
		"to -1 in the source; then, " + startOverAdvice
	// mismatchAdvice is for a difference that may be either.
	mismatchAdvice = "if clients have written only to the source meanwhile, " +
		"stop them and run the copy again; otherwise, " + startOverAdvice
)

// Verify checks that every committed record up to the source's high watermark is in the target, in the same order, and
// that the target's settings keep records at least as long as the source's. The target may also have older records,
// which the source has deleted. Compacted topics must have the same keys, each with the same latest record.
//
// Without names it checks all of the source's topics. The error names each partition that fails, with cause and remedy.
func Verify(ctx context.Context, from, to *stream.Client, names ...string) error {
	if err := checkComplete(from, names); err != nil {
		return err
	}
	names, err := resolveTopics(ctx, from, names)
	if err != nil {
		return err
	}
	problems := &errorCollector{logs: []*stream.Client{from, to}}
	for _, name := range names {
		partitions, compacted, err := verifyTopic(ctx, from, to, name)
		if err != nil && problems.addError(ctx, fmt.Errorf("topic %q is not verified: %w", name, err)) {
			break
		}
		for id := range partitions {
			p := stream.Partition{Topic: name, ID: id}
			err := verifyPartition(ctx, from.Transport(), to.Transport(), p, compacted)
			if err != nil && problems.addError(ctx, fmt.Errorf("%s is not verified: %w", p, err)) {
				return problems.err()
			}
		}
	}
	return problems.err()
}

// verifyTopic compares partition counts and retention. It returns how many partitions can be compared.
func verifyTopic(ctx context.Context, from, to *stream.Client, name string) (partitions int, compacted bool, err error) {
	source, err := from.Topic(ctx, name)
	if err != nil {
		return 0, false, err
	}
	target, err := to.Topic(ctx, name)
	if err != nil {
		return 0, false, fmt.Errorf("cannot look up the topic in the target: %w", err)
	}
	if source.Partitions() != target.Partitions() {
		return 0, false, fmt.Errorf("the topic has %d partitions in the source and %d in the target; %s",
			source.Partitions(), target.Partitions(), mismatchAdvice)
	}
	config, err := from.TopicConfig(ctx, name)
	// If the client is not authorized to read the source topic's config, continue and assume unlimited retention.
	if err != nil && !hasCode(err, failure.Unauthorized) {
		return 0, false, err
	}
	settings := sourceSettings(config)
	if config, err = targetConfig(ctx, to, name); err == nil {
		err = checkRetention(settings, config.Effective)
	}
	return source.Partitions(), settings.Compacts(), err
}

func verifyPartition(ctx context.Context, from, to stream.Transport, p stream.Partition, compacted bool) error {
	end, err := highWatermark(ctx, from, p)
	if err != nil {
		return err
	}
	stable, err := from.Offset(ctx, p, stream.Latest, noTime)
	if err != nil {
		return err
	}
	if stable < end {
		return openTransactionError(stable, end)
	}
	source, err := digestPartition(ctx, from, p, 0)
	if err != nil {
		return err
	}
	target, err := digestPartition(ctx, to, p, 0)
	switch {
	case err != nil || source == target:
		return err
	case compacted:
		return verifyKeys(ctx, from, to, p)
	case source.Records > target.Records:
		return missingRecordsError(ctx, from, to, p, source, target)
	}
	start, err := from.Offset(ctx, p, stream.Earliest, noTime)
	if err != nil {
		return err
	}
	if older := target.Records - source.Records; older > 0 && older <= start {
		if rest, err := digestPartition(ctx, to, p, older); err != nil || rest == source {
			return err
		}
	}
	return fmt.Errorf("the partition's contents differ between the source (%d records) and the target (%d records); %s",
		source.Records, target.Records, mismatchAdvice)
}

// missingRecordsError explains why the target has fewer records than the source.
func missingRecordsError(
	ctx context.Context, from, to stream.Transport, p stream.Partition, source, target Digest,
) error {
	start, err := to.Offset(ctx, p, stream.Earliest, noTime)
	if err != nil {
		return err
	}

	if missing := source.Records - target.Records; missing <= start {
		newest, err := digestPartition(ctx, from, p, missing)
		if err != nil {
			return err
		}
		if newest == target {
			return fmt.Errorf("the target has %d of %d records from the source, "+
				"and has deleted those below offset %d; %s",
				target.Records, source.Records, start, deletedAdvice)
		}
	}
	return fmt.Errorf("the target has %d of %d records from the source, so the copy is incomplete; %s",
		target.Records, source.Records, mismatchAdvice)
}

// verifyKeys compares the latest record of each key in both partitions.
func verifyKeys(ctx context.Context, from, to stream.Transport, p stream.Partition) error {
	source, err := latestByKey(ctx, from, p)
	if err != nil {
		return err
	}
	target, err := latestByKey(ctx, to, p)
	if err != nil {
		return err
	}
	keys := len(source)
	maps.DeleteFunc(source, func(key, value digest) bool { return target[key] == value })
	switch {
	case len(source) > 0:
		return fmt.Errorf("the target is missing the latest value for %d of the source's %d keys; %s",
			len(source), keys, mismatchAdvice)
	case len(target) > keys:
		return staleKeysError(len(target) - keys)
	}
	return nil
}

// latestByKey returns the digest of each live key's last record, which is what compaction retains.
func latestByKey(ctx context.Context, log stream.Transport, p stream.Partition) (map[digest]digest, error) {
	out := map[digest]digest{}
	_, err := scan(ctx, log, p, logStart, logEnd, func(r record.Record) error {
		key := sha256.Sum256(r.Key)
		k := digest(key[:len(digest{})])
		out[k] = (&partitionCopy{}).digest(r)
		if r.Value == nil {
			delete(out, k)
		}
		return nil
	})
	return out, err
}
