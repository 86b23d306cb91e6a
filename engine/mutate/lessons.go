package main

// lessonBugs are deliberate bugs that the tutorials' tests must catch. In each entry, claim names the test that must
// fail.
var lessonBugs = []mutant{
	{claim: "TestL01_OurBatchMatchesTheEnginesByteForByte", change: change{"lesson-no-zigzag", "writes record lengths without zigzag encoding",
		"record/format_v2_records.go", "binary.AppendVarint(dst, int64(size))", "binary.AppendUvarint(dst, uint64(size))"}},
	{claim: "TestL02_TheIndexIsRebuiltFromTheLog", change: change{"lesson-index-required", "does not rebuild a missing index", "commitlog/tail_recovery.go",
		"x, err := l.loadIndex(s, s.allocated)", "x, err := l.loadIndex(s, s.allocated)\n\tif err != nil && s.allocated > 0 {\n\t\treturn err\n\t}"}},
	{claim: "TestL04_ASegmentExpiresWithItsNewestRecord", change: change{"lesson-oldest-expires", "expires a segment by its oldest record",
		"commitlog/retention.go", "return newest < deadline, nil", "oldest, err := l.Read(s.base)\nreturn oldest.Timestamp.UnixNano() < deadline, err"}},
	{claim: "TestL05_CorruptTopicMetadataIsReportedNotRewritten", change: change{"lesson-count-unchecked", "trusts a wrong partition count",
		"foreign/directory.go", "err == nil && len(logs) != meta.Partitions", "false"}},
	{claim: "TestL08_AnOversizedFrameIsRejectedBeforeItsBodyArrives", change: change{"lesson-unbounded-request", "accepts requests of any size",
		"kafka/conn.go", "n < 8 || n > c.f.cfg.MaxRequest", "n < 8"}},
	{claim: "TestL11_TheOldLeaderConvergesOnTheNewLog", change: change{"lesson-no-divergence", "never detects a divergent follower",
		"replica/leader.go", "return epoch, end, epoch == m.LastEpoch && end >= m.Offset", "return epoch, end, true"}},
	{claim: "TestL11_TruncationIsAtomic", change: change{"lesson-no-intent", "truncates without first recording the intent",
		"commitlog/truncate.go", "l.writeCheckpoint(&to)", "l.writeCheckpoint(nil)"}},
	{claim: "TestL19_ASecondCopyResumes", change: change{"lesson-no-resume", "copies from the start although the target has records",
		"mirror/resume.go", "c.targetEnd = c.initialEnd", "if c.targetEnd = c.initialEnd; true {\nreturn nil\n}"}},
	{claim: "TestL25_ABadRowStoresNothing", change: change{"lesson-load-unchecked", "starts loading a file that failed validation",
		"workbench/load.go", "err != nil || target != nil", "target != nil"}},
}
