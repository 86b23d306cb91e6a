package playground

import "logbook/engine/topic"

const kafkaWiki = "https://cwiki.apache.org/confluence/display/KAFKA/"

var firstWrite = Step{script: "produce:1:all wait:200", Text: "Broker 1 leads. Record a reaches every replica and is committed."}

var incidents = []*Scenario{
	{
		Name: "acks-1", Group: "Incidents", Title: "Failover with acks=1", brokers: 3, replicas: 3,
		Summary: "The leader acknowledges a record before any follower has it, and then fails.",
		Source:  "Jack Vanlightly, How to Lose Messages on a Kafka Cluster",
		URL:     "https://jack-vanlightly.com/blog/2018/9/14/how-to-lose-messages-on-a-kafka-cluster-part1",
		Note:    "The source measures losses under load; this follows one record. It is not a bug: Kafka and Logbook both behave this way today.",
		Unsafe:  Rule{Label: "acks=1", acks: "1"},
		Safe:    Rule{Label: "acks=all", acks: "all"},
		steps: []Step{firstWrite, {
			script:   "isolate:1 produce:1:ACKS wait:50",
			Text:     "Broker 1 is cut off from its followers. It appends b and acknowledges at once, with the only copy.",
			safeText: "Broker 1 is cut off from its followers. It appends b, but the acknowledgment waits for the whole ISR.",
		}, {
			script:   "kill:1 wait:1500",
			Text:     "Broker 1 dies. Broker 2 is in the ISR, so its election is clean, but it never saw b.",
			safeText: "Broker 1 dies and broker 2 takes over. The producer sees a failure, so it knows to send b again.",
		}, {
			script:   "produce:2:all wait:200 reconnect:1 start:1 wait:1200",
			Text:     "Record c reuses offset 1. Broker 1 returns and truncates the last copy of b. The producer is never told.",
			safeText: "Record c takes offset 1. Broker 1 returns and truncates b, which was never acknowledged.",
		}},
	},
	{
		Name: "isolated-leader", Group: "Incidents", Title: "Jepsen 2013: the isolated leader", brokers: 5, replicas: 3,
		Summary: "acks=all means all in-sync replicas, and the ISR can shrink to the leader alone.",
		Source:  "Kyle Kingsbury, Jepsen: Kafka", URL: "https://aphyr.com/posts/293-jepsen-kafka",
		Note: "Jepsen tested a prerelease of Kafka 0.8, which had no minimum ISR and always allowed unclean elections. " +
			"Unclean election is on under both rules here, and brokers 4 and 5 keep the controller available in place of ZooKeeper.",
		Unsafe: Rule{Label: "min.insync.replicas=1", settings: topic.Settings{minISR: "1", uncleanElection: "true"}},
		Safe:   Rule{Label: "min.insync.replicas=2", settings: topic.Settings{minISR: "2", uncleanElection: "true"}},
		steps: []Step{firstWrite, {
			script: "isolate:2 isolate:3 wait:1800",
			Text:   "Broker 1 loses both followers but still reaches the controller. The ISR shrinks to broker 1 alone.",
		}, {
			script:   "produce:1:all wait:100",
			Text:     "Record b is sent with acks=all. The whole ISR has it, so it is acknowledged and consumed, with one copy.",
			safeText: "Record b is sent with acks=all. The ISR is below the minimum, so the write is rejected.",
		}, {
			script:   "isolate:1 reconnect:2 reconnect:3 wait:2500",
			Text:     "Now broker 1 loses the controller too, which promotes a stale follower. Broker 1 still believes it leads.",
			safeText: "Now broker 1 loses the controller too, which promotes a follower. That follower has every acknowledged record.",
		}, {
			script:   "produce:0:all wait:200 reconnect:1 wait:1200",
			Text:     "Record c reuses offset 1. The network heals, and broker 1 truncates b to match the new leader.",
			safeText: "Record c takes offset 1 and the network heals. The price of safety was one rejected write.",
		}},
	},
	{
		Name: "kip-101", Group: "Incidents", Title: "KIP-101: truncating to the high watermark", brokers: 3, replicas: 2,
		Summary: "A follower learns the high watermark one fetch late. Before Kafka 0.11 it truncated to that stale value when it restarted.",
		Source:  "KIP-101, scenario 1",
		URL:     kafkaWiki + "KIP-101+-+Alter+Replication+Protocol+to+use+Leader+Epoch+rather+than+High+Watermark+for+Truncation",
		Note: "In the KIP the restarted follower is still in the ISR. Logbook's controller removes it, " +
			"but keeps it as an eligible leader replica (ELR), so the election is clean here too.",
		Unsafe: Rule{Label: "truncate to the high watermark", design: "TruncateToHighWatermark"},
		Safe:   Rule{Label: "truncate by leader epoch"},
		steps: []Step{{
			script: "produce:1:all wait:5500",
			Text:   "Broker 1 leads and broker 2 follows. Record a is committed, and both checkpoint high watermark 1.",
		}, {
			script: "produce:1:all await:1:2:FetchResponse:0 wait:40",
			Text:   "Both have b, so it is acknowledged and consumed. But broker 2's high watermark is still 1.",
		}, {
			script:   "kill:2 wait:50 start:2 await:2:1:Fetch:0",
			Text:     "Broker 2 restarts and truncates to its high watermark. It drops b, expecting to fetch it again.",
			safeText: "Broker 2 restarts and keeps its log. Its fetch carries its last epoch, so the leader can say whether to truncate.",
		}, {
			script:   "kill:1 wait:2000",
			Text:     "Broker 1 dies before it can respond. Broker 2 becomes leader without b.",
			safeText: "Broker 1 dies before it can respond. Broker 2 becomes leader, and still has b.",
		}, {
			script:   "start:1 wait:1000 produce:0:all wait:200",
			Text:     "Broker 1 returns as a follower and truncates the last copy of b. Record c reuses its offset.",
			safeText: "Broker 1 returns as a follower. The epochs match, nothing is truncated, and c follows b.",
		}},
	},
	{
		Name: "kip-279", Group: "Incidents", Title: "KIP-279: two fast failovers", brokers: 5, replicas: 3,
		Summary: "Before Kafka 2.0 a follower asked where its last epoch ends, and the leader replied with an offset even for an epoch it never had.",
		Source:  "KAFKA-6361, the fix for KIP-279", URL: "https://github.com/apache/kafka/pull/4882",
		Note: "Kafka asked in a separate OffsetsForLeaderEpoch request; here the fetch asks, and the offset is sent only if there is something to truncate. " +
			"The fix's own test uses unclean elections. This script needs only clean ones.",
		Unsafe: Rule{Label: "reply with an offset", design: "TruncateToEpochEndOffset"},
		Safe:   Rule{Label: "reply with epoch and offset"},
		steps: []Step{firstWrite, {
			script: "produce:1:all await:1:2:FetchResponse:0 drop:1:2:FetchResponse:0 kill:1 wait:20",
			Text:   "Broker 1 appends b in epoch 0 and dies. Only broker 3 receives it.",
		}, {
			script: "await:2:3:NewLeader:0 isolate:2 produce:2:all wait:20",
			Text:   "Broker 2 leads epoch 1 and appends c at the same offset. It is cut off before broker 3 can reconcile with it.",
		}, {
			script: "wait:2000",
			Text:   "Broker 3 leads epoch 2, from offset 2. It has no record of epoch 1.",
		}, {
			script:   "reconnect:2 wait:1200",
			Text:     "Broker 2 asks where epoch 1 ends. The answer is offset 2, its own log end, so it keeps c and rejoins the ISR.",
			safeText: "Broker 2 asks where epoch 1 ends. The answer is about epoch 0, so it truncates its epoch 1 and fetches b.",
		}, {
			script:   "produce:3:all wait:200",
			Text:     "Replication continues and nothing reports an error. What a consumer reads at offset 1 depends on who leads.",
			safeText: "Replication continues on identical logs. Record c is gone, but it was never acknowledged.",
		}},
	},
	{
		Name: "unclean-election", Group: "Incidents", Title: "Unclean leader election", brokers: 5, replicas: 3,
		Summary: "Every in-sync replica is down. The partition can wait for one, or take a stale replica as the truth.",
		Source:  "Kafka's design documentation", URL: "https://kafka.apache.org/documentation/#design_uncleanleader",
		Note:   "This is a setting, not a bug. It has been off by default since Kafka 0.11, and is off in Logbook.",
		Unsafe: Rule{Label: "elect any replica", settings: topic.Settings{uncleanElection: "true"}},
		Safe:   Rule{Label: "wait for the ISR"},
		steps: []Step{firstWrite, {
			script: "kill:3 wait:1500 produce:1:all wait:200",
			Text:   "Broker 3 dies and leaves the ISR. Record b is committed on brokers 1 and 2.",
		}, {
			script:   "kill:1 kill:2 start:3 wait:3000",
			Text:     "Brokers 1 and 2 die, and broker 3 returns. It is elected although it lacks b.",
			safeText: "Brokers 1 and 2 die, and broker 3 returns. It is not in the ISR, so the partition stays offline.",
		}, {
			script:   "start:1 start:2 wait:1500 produce:0:all wait:200",
			Text:     "Brokers 1 and 2 return and truncate b. The consumer has now read two different records at offset 1.",
			safeText: "Brokers 1 and 2 return and one of them leads. The price of keeping b was downtime.",
		}},
	},
	{
		Name: "kip-966", Group: "Incidents", Title: "KIP-966: the last replica standing", brokers: 5, replicas: 3,
		Summary: "Without fsync, one power failure on the last in-sync replica can erase a committed record from all three.",
		Source:  "KIP-966, Eligible Leader Replicas", URL: kafkaWiki + "KIP-966%3A+Eligible+Leader+Replicas",
		Note: "The topic acknowledges before fsync, as Kafka does by default and Logbook does not. " +
			"Kafka now lets the ISR become empty; Logbook keeps the last member listed but does not elect it unchecked.",
		Unsafe: Rule{Label: "reelect the last ISR member", design: "ElectLastReplicaStanding", settings: topic.Settings{flushMessages: neverFlush}},
		Safe:   Rule{Label: "eligible leader replicas", settings: topic.Settings{flushMessages: neverFlush}},
		steps: []Step{{
			script: "produce:1:all wait:200",
			Text:   "Record a is committed on all three replicas, but only in their page caches.",
		}, {
			script:   "isolate:3 wait:1300 isolate:2 wait:1300",
			Text:     "Both followers are cut off, one after the other. Broker 1 is the last replica in the ISR.",
			safeText: "Both followers are cut off. Broker 2's exit takes the ISR below the minimum, so it stays eligible to lead (ELR).",
		}, {
			script:   "poweroff:1 wait:200 start:1 wait:2500",
			Text:     "Broker 1 loses power and restarts with an empty log. As the last member of the ISR, it is reelected.",
			safeText: "Broker 1 loses power and restarts with an empty log. The controller no longer trusts it, and waits.",
		}, {
			script:   "reconnect:2 reconnect:3 wait:1500",
			Text:     "The followers return with two good copies, and truncate both to match the leader.",
			safeText: "The followers return. Broker 2 is elected from the ELR, and broker 1 fetches the record again.",
		}},
	},
}
