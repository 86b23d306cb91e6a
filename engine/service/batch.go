package service

import (
	"cmp"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// NewBatch encodes records into a batch, enforcing the broker's default size limits. To enforce a topic's limits, use
// [Service.Encode].
//
// Errors: TooLarge, BadRequest.
func (s *Service) NewBatch(records []record.Record) (*commitlog.Batch, error) {
	return s.Encode(Produce{}, records)
}

// Encode encodes records into a batch for a produce request. It enforces the topic's size limit, unless the records
// are mirrored from another log.
//
// Errors: TooLarge, BadRequest.
func (s *Service) Encode(q Produce, records []record.Record) (*commitlog.Batch, error) {
	format := s.cfg.Log.Format
	if format == nil {
		format = record.V2
	}
	encoding := record.Encoding{Timestamp: s.now(), Compression: s.cfg.Log.Compression}
	if format == record.V2 {
		encoding.Producer = q.Producer
	}
	b, err := commitlog.NewBatch(format, records, encoding, s.sizeLimits(q))
	return b, s.wrapError(err)
}

// Take builds a Batch from frames, which holds v2 record batches encoded by a client, and takes ownership of that
// slice. It validates the records and enforces the same size limits as [Service.Encode]. If stamp is true and the log
// uses format v2, it applies LogAppendTime.
//
// Errors: TooLarge, BadRequest.
func (s *Service) Take(q Produce, frames []byte, stamp bool) (*commitlog.Batch, error) {
	if f := s.cfg.Log.Format; f != nil && f != record.V2 {
		return s.reencode(q, frames)
	}
	b, err := commitlog.ParseBatch(record.V2, frames, s.sizeLimits(q))
	if err == nil && stamp {
		b.Stamp(s.now())
	}
	if err == nil && s.cfg.Log.Compression != record.None {
		err = b.Compress(s.cfg.Log.Compression)
	}
	return b, s.wrapError(err)
}

// reencode converts batches from Kafka's record format v2 to the format that the log is configured to use.
func (s *Service) reencode(q Produce, frames []byte) (*commitlog.Batch, error) {
	all, err := record.ParseAll(record.V2, frames)
	if err != nil {
		return nil, s.wrapError(err)
	}
	var records []record.Record
	for _, f := range all {
		some, err := f.Records()
		if err != nil {
			return nil, s.wrapError(err)
		}
		records = append(records, some...)
	}
	return s.Encode(q, records)
}

// sizeLimits returns the broker's size limits, raised if the topic's max.message.bytes is higher or the records are mirrored from another log.
func (s *Service) sizeLimits(q Produce) (l commitlog.Limits) {
	defer func() { l.MaxBatchBytes = max(cmp.Or(l.MaxBatchBytes, maxNativeBatchBytes), l.MaxRecordBytes+1<<10) }()
	l = commitlog.Limits{MaxRecordBytes: s.cfg.Log.MaxRecordBytes, MaxKeyBytes: s.cfg.Log.MaxKeyBytes, MaxBatchBytes: s.cfg.Log.MaxBatchBytes}
	if q.Copied {
		l.MaxRecordBytes, l.MaxKeyBytes = record.MaxDecompressedBytes, record.MaxDecompressedBytes
		return l
	}
	if t := s.Image().Topic(q.Topic); t != nil {
		if n := s.topicConfig(t).MaxMessageBytes; n > builtinConfig.MaxMessageBytes {
			l.MaxRecordBytes = int(min(n, record.MaxDecompressedBytes))
		}
	}
	return l
}

// maxNativeBatchBytes is the default batch size limit for clients that do not use the Kafka protocol.
const maxNativeBatchBytes = 32 << 20

// ParseBatch validates a Kafka client's encoded batch for the named topic. The result takes ownership of frames.
//
// Errors: UnknownTopic, TooLarge, BadRequest.
func (s *Service) ParseBatch(name string, frames []byte) (*commitlog.Batch, error) {
	t := s.Image().Topic(name)
	if t == nil {
		return nil, s.wrapError(&topic.UnknownError{Name: name})
	}
	set := s.topicConfig(t)
	limit := set.MaxMessageBytes
	if int64(len(frames)) > limit {
		return nil, s.wrapError(&commitlog.TooLargeError{What: "batch", Size: len(frames), Limit: int(limit)})
	}
	// max.message.bytes limits only the compressed batch, so individual records may be larger once decompressed.
	limits := commitlog.Limits{MaxRecordBytes: record.MaxDecompressedBytes, MaxKeyBytes: record.MaxDecompressedBytes, MaxBatchBytes: int(limit)}
	b, err := commitlog.ParseBatch(record.V2, frames, limits)
	if err == nil && !set.LogAppendTime {
		err = s.checkTimes(b, set.MaxBehind, set.KafkaMaxAhead)
	}
	return b, s.wrapError(err)
}
