package playground

import (
	"time"

	"logbook/engine/lab/stage"
)

const billingTime = 300 * time.Millisecond

var idempotent = stage.ProducerOptions{Idempotent: true}

// appIncidents are mistakes in an application: a producer sends orders, and a group of consumers bills them.
var appIncidents = []*Scenario{
	{
		Name: "billed-twice", Group: applicationMistakes, Title: "A retry bills an order twice", Lesson: "26-billed-twice",
		App: true, brokers: 3, replicas: 3, partitions: 1,
		Summary: "A producer that hears nothing back sends its record again. But what if the first attempt did arrive?",
		Fix:     "The fix is idempotence: the producer now numbers its records, so the broker can recognize a repeat. The same acknowledgment gets lost.",
		Source:  "Kafka's design documentation", URL: "https://kafka.apache.org/documentation/#semantics",
		Note: "The request timeout is 500 ms here, and 30 s in Kafka's Java producer. Idempotence covers the producer's own retries, " +
			"not an application that sends the same order again.",
		Unsafe: Rule{Label: "enable.idempotence=false", group: stage.GroupOptions{ProcessingTime: billingTime}},
		Safe:   Rule{Label: "enable.idempotence=true", producer: idempotent, group: stage.GroupOptions{ProcessingTime: billingTime}},
		steps: []Step{{
			script: "launch:1 order await-work:1 wait:500",
			Text:   "A shop sends order a. Kafka stores it and acknowledges it, and the consumer bills the customer.",
		}, {
			script: "lose-ack order wait:100",
			Text:   "Kafka stores order b too, but the network loses the acknowledgment. The producer cannot tell whether b arrived.",
		}, {
			script:   "wait:600",
			Text:     "The producer gives up waiting and sends b again. The broker takes it for a new order, and stores a second copy.",
			safeText: "The producer sends b again, with the same sequence number. The broker recognizes it, and only repeats the acknowledgment.",
		}, {
			script:   "wait:500",
			Text:     "The consumer bills every record that it reads, so the customer pays for b twice.",
			safeText: "There is only one copy of b to read, so the customer pays once.",
		}},
	},
	{
		Name: "vanished-orders", Group: applicationMistakes, Title: "A commit before the work", Lesson: "27-vanished-orders",
		App: true, brokers: 3, replicas: 3, partitions: 1,
		Summary: "A consumer commits an offset, a bookmark that says \"done up to here\". What if it does that before the work, and then crashes?",
		Fix:     "The fix is to swap two steps: the consumer now bills the orders first, and commits its offset afterwards. The same crash follows.",
		Source:  "Kafka's design documentation", URL: "https://kafka.apache.org/documentation/#semantics",
		Note: "Automatic commits have the same effect if records are handed to another thread. " +
			"Committing after the work can repeat an order instead, so the work should be safe to repeat.",
		Unsafe: Rule{Label: "commit before the work", producer: idempotent, group: stage.GroupOptions{CommitFirst: true, ProcessingTime: billingTime}},
		Safe:   Rule{Label: "commit after the work", producer: idempotent, group: stage.GroupOptions{ProcessingTime: billingTime}},
		steps: []Step{{
			script: "order order order wait:300",
			Text:   "Three orders are stored in Kafka, waiting to be billed.",
		}, {
			script:   "launch:1 await-work:1 wait:20",
			Text:     "Consumer 1 reads all three and commits at once. Its bookmark, the committed offset, says that they are done, but none is billed.",
			safeText: "Consumer 1 reads all three and starts billing. It leaves its bookmark where it is until it has finished.",
		}, {
			script:   "wait:350 crash:1 wait:50",
			Text:     "It bills a, and crashes before it gets to b and c.",
			safeText: "It bills a, and crashes. The bookmark still says that all three are waiting.",
		}, {
			script:   "launch:2 wait:2500",
			Text:     "Consumer 2 takes over at the bookmark and finds nothing to do. The lag is 0, and b and c are never billed.",
			safeText: "Consumer 2 takes over at the bookmark and bills all three. Nothing is skipped; the price is that a is repeated.",
		}},
	},
	{
		Name: "endless-rebalance", Group: applicationMistakes, Title: "A slow batch is repeated forever", Lesson: "28-endless-rebalance",
		App: true, brokers: 3, replicas: 3, partitions: 2,
		Summary: "Consumers share the work, and each must come back for more within a time limit: 1 s here. Billing one order takes 0.3 s.",
		Fix:     "The fix is max.poll.records=2: a consumer now takes only as many orders as it can bill within the time limit. The same orders arrive.",
		Source:  "Kafka's consumer settings", URL: "https://kafka.apache.org/documentation/#consumerconfigs",
		Note: "The limit is max.poll.interval.ms, 5 minutes by default. Kafka's Java consumer reports the rejected commit as a CommitFailedException.",
		Unsafe: Rule{Label: "max.poll.records=500", producer: idempotent,
			group: stage.GroupOptions{MaxPollRecords: 500, MaxPollInterval: time.Second, ProcessingTime: billingTime}},
		Safe: Rule{Label: "max.poll.records=2", producer: idempotent,
			group: stage.GroupOptions{MaxPollRecords: 2, MaxPollInterval: time.Second, ProcessingTime: billingTime}},
		steps: []Step{{
			script: "order:0 order:0 order:0 order:0 order:0 order:1 wait:300",
			Text:   "Six orders are waiting in two partitions: separate logs, so that two consumers can share the work.",
		}, {
			script:   "launch:1 wait:80 launch:2 await-work:1 wait:20",
			Text:     "Each consumer gets one partition. Consumer 1 takes all five of its orders at once: 1.5 s of work.",
			safeText: "Each consumer gets one partition. Consumer 1 takes only two orders at a time: 0.6 s of work.",
		}, {
			script:   "wait:1080",
			Text:     "After 1 s, consumer 1 counts as stuck and loses its partition. It has billed three orders, but committed none.",
			safeText: "Consumer 1 finishes in time, commits its progress and takes the next two.",
		}, {
			script:   "wait:800",
			Text:     "Its late commit is rejected. A rebalance gives the partition to consumer 2, which starts again from a.",
			safeText: "It commits after every batch. Both consumers keep their partitions, and the lag is 0.",
		}, {
			script:   "wait:1200",
			Text:     "Consumer 2 runs out of time too, and consumer 1 starts again from a. The lag never falls, and the bills keep coming.",
			safeText: "No rebalance follows, so no order is read a second time.",
		}},
	},
}
