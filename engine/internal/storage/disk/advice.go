package disk

// MetadataLossAdvice ends the errors about a metadata log that is missing or beyond repair. It
// replaces the whole data directory, because a broker that applies an older metadata log to newer
// partitions can delete their records.
const MetadataLossAdvice = "move the whole data directory aside, and keep it; " +
	`in a cluster, follow "Lost disk" in docs/runbooks.md; ` +
	"on a single broker, restore a whole backup, which lacks everything written since"

// journalLossAdvice introduces the step that starts a broker without its journal.
const journalLossAdvice = `in a cluster, follow "Lost disk" in docs/runbooks.md; ` +
	"on a single broker, to accept the loss, "
