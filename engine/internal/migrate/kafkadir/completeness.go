package kafkadir

import (
	"fmt"
	"slices"
)

const copyAdvice = "start the Kafka cluster and run: logbook copy kafka://HOST:PORT TO"

// HasMetadata reports whether the directory has a KRaft metadata log. Without one, nothing shows
// which topics and partitions the cluster has.
func (d *Directory) HasMetadata() bool { return d.kraft.hasLog }

// Absent returns the topics of the cluster that have no partition in the directory.
func (d *Directory) Absent() (absent []Topic) {
	present := map[string]bool{}
	for _, t := range d.Topics {
		present[t.Name] = true
	}
	for _, t := range d.kraft.topics {
		if !present[t.name] {
			absent = append(absent, Topic{Name: t.name, ID: t.id, Decided: len(t.epochs)})
		}
	}
	return absent
}

// CheckTopic returns a *LayoutError if the directory lacks a partition of t, or has a replica of
// one that is not in sync.
func (d *Directory) CheckTopic(t Topic) error {
	if id := t.Missing(); id >= 0 {
		return &LayoutError{Path: d.Path, Reason: fmt.Sprintf(
			"partition %d of %s is missing; list all of the broker's log.dirs, separated by commas, "+
				"or, if another broker has it, %s", id, t.Name, copyAdvice)}
	}

	known := d.kraft.topics[t.ID]
	if known == nil {
		return nil
	}
	for _, p := range t.Partitions {
		isr := known.inSync[int32(p.ID)]
		if slices.ContainsFunc(isr, d.isOtherBroker) && !slices.Contains(isr, int32(d.Node)) {
			return &LayoutError{Path: d.Path, Reason: fmt.Sprintf(
				"partition %d of %s may lack records, because broker %d is not among its in-sync "+
					"replicas %v; %s", p.ID, t.Name, d.Node, isr, copyAdvice)}
		}
	}
	return nil
}

// CheckGroups is CheckTopic for the topic that has the committed offsets.
func (d *Directory) CheckGroups() error { return d.checkInternal(offsetsTopic) }

// CheckShareGroups is CheckTopic for the topic that has the positions of share groups.
func (d *Directory) CheckShareGroups() error { return d.checkInternal(shareStateTopic) }

// CheckTransactions is CheckTopic for the topic that has the outcomes of transactions.
func (d *Directory) CheckTransactions() error { return d.checkInternal(transactionsTopic) }

func (d *Directory) checkInternal(name string) error {
	for _, t := range slices.Concat(d.Topics, d.Absent()) {
		if t.Name == name {
			return d.CheckTopic(t)
		}
	}
	return nil
}

// findOtherBroker returns another broker that has a partition in sync, and its topic.
func (d *Directory) findOtherBroker() (broker int32, name string, found bool) {
	for _, t := range d.kraft.topics {
		for _, isr := range t.inSync {
			if i := slices.IndexFunc(isr, d.isOtherBroker); i >= 0 {
				return isr[i], t.name, true
			}
		}
	}
	return 0, "", false
}

// isOtherBroker reports whether id is another Kafka broker of the cluster. A partition that Logbook
// has created may name Logbook's broker ID, which has never registered.
func (d *Directory) isOtherBroker(id int32) bool {
	return d.Node >= 0 && int(id) != d.Node && slices.Contains(d.kraft.brokers, id)
}
