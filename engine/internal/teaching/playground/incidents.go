package playground

import (
	"slices"

	"logbook/engine/topic"
)

const kafkaWiki = "https://cwiki.apache.org/confluence/display/KAFKA/"

// The groups of incidents in the menu.
const (
	applicationMistakes = "Application mistakes"
	clusterSettings     = "Cluster settings"
	fixedBugs           = "Bugs that Kafka fixed"
)

var firstWrite = Step{script: "produce:1:all wait:200", Text: "Broker 1 leads. Record a is copied to both followers, acknowledged and read."}

// incidents lists the scenarios that have an unsafe and a safe rule. The application's mistakes follow acks=1, which
// ends with a producer that must retry.
var incidents = slices.Concat(replicationIncidents[:1], appIncidents, replicationIncidents[1:])

var replicationIncidents = []*Scenario{
	{
		Name: "acks-1", Group: applicationMistakes, Title: "Acknowledged too early (acks=1)", brokers: 3, replicas: 3,
		Summary: "With acks=1, the leader tells the producer that a record is safe before anyone has copied it. What if the leader then crashes?",
		Fix:     "The fix is acks=all: the leader now waits for its followers' copies before it says that a record is safe. The same crash follows.",
		Source:  "Jack Vanlightly, How to Lose Messages on a Kafka Cluster",
		URL:     "https://jack-vanlightly.com/blog/2018/9/14/how-to-lose-messages-on-a-kafka-cluster-part1",
		Note:    "The source measures losses under load; this follows one record. It is not a bug: Kafka and Logbook both behave this way today.",
		Unsafe:  Rule{Label: "acks=1", Acks: "1"},
		Safe:    Rule{Label: "acks=all", Acks: "all"},
		steps: []Step{firstWrite, {
			script:   "isolate:1 produce:1:ACKS wait:50",
			Text:     "Broker 1 is cut off from the others. It stores b and tells the producer that b is safe, although it has the only copy.",
			safeText: "Broker 1 is cut off from the others. It stores b, but does not acknowledge it until the followers have copies.",
		}, {
			script:   "kill:1 wait:1500",
			Text:     "Broker 1 crashes, and broker 2 takes over. It never got b.",
			safeText: "Broker 1 crashes, and broker 2 takes over. The producer gets an error, so it knows that it must send b again.",
		}, {
			script:     "produce:2:all wait:200 reconnect:1 start:1 wait:1200",
			Text:       "Broker 1 returns and deletes the only copy of b, to match the new leader. No error ever reaches the producer.",
			safeScript: "resend:2 wait:200 produce:2:all wait:200 reconnect:1 start:1 wait:1200",
			safeText:   "The producer sends b again, and then c. Broker 1 returns and copies the new leader's log, so all three have b.",
		}},
	},
	{
		Name: "unclean-election", Group: clusterSettings, Title: "An outdated broker takes over", brokers: 5, replicas: 3,
		Summary: "Every broker with an up-to-date copy is down. The cluster can wait for one, or let an outdated broker lead: an unclean election.",
		Fix:     "The fix is to turn unclean elections off: only a broker with an up-to-date copy may now lead. The same crashes follow.",
		Source:  "Kafka's design documentation", URL: "https://kafka.apache.org/documentation/#design_uncleanleader",
		Note:   "This is a setting, not a bug. It has been off by default since Kafka 0.11, and is off in Logbook.",
		Unsafe: Rule{Label: "elect any replica", settings: topic.Settings{uncleanElection: "true"}},
		Safe:   Rule{Label: "wait for the ISR"},
		steps: []Step{firstWrite, {
			script: "kill:3 wait:1500 produce:1:all wait:200",
			Text:   "Broker 3 crashes. Record b is stored on brokers 1 and 2, acknowledged and read.",
		}, {
			script:   "kill:1 kill:2 start:3 wait:3000",
			Text:     "Brokers 1 and 2 crash, and broker 3 returns. It is made leader, although it never got b.",
			safeText: "Brokers 1 and 2 crash, and broker 3 returns. It is out of date, so it may not lead. Nobody can write or read.",
		}, {
			script:   "start:1 start:2 wait:1500 produce:0:all wait:200",
			Text:     "Brokers 1 and 2 return and delete b to match the new leader. Record c takes its place.",
			safeText: "Brokers 1 and 2 return, and one of them leads. Record b is safe; the price was the downtime.",
		}},
	},
	{
		Name: "isolated-leader", Group: clusterSettings, Title: "acks=all with only one copy", brokers: 5, replicas: 3,
		Summary: "acks=all waits only for the brokers that are keeping up: the in-sync replicas (ISR). That can be the leader alone.",
		Fix:     "The fix is min.insync.replicas=2: the leader now refuses a write unless two brokers can store it. The same faults follow.",
		Source:  "Kyle Kingsbury, Jepsen: Kafka", URL: "https://aphyr.com/posts/293-jepsen-kafka",
		Note: "Jepsen tested a prerelease of Kafka 0.8, which had no minimum ISR and always allowed unclean elections. " +
			"Unclean election is on under both rules here, and brokers 4 and 5 keep the controller available in place of ZooKeeper.",
		Unsafe: Rule{Label: "min.insync.replicas=1", settings: topic.Settings{minISR: "1", uncleanElection: "true"}},
		Safe:   Rule{Label: "min.insync.replicas=2", settings: topic.Settings{minISR: "2", uncleanElection: "true"}},
		steps: []Step{firstWrite, {
			script: "isolate:2 isolate:3 wait:1800",
			Text:   "Both followers are cut off, so the leader stops waiting for them. It is now the only in-sync replica.",
		}, {
			script:   "produce:1:all wait:100",
			Text:     "Record b is sent with acks=all. \"All\" now means broker 1 alone, so b is acknowledged with a single copy.",
			safeText: "Record b is sent with acks=all. Two copies are required, so the leader refuses it with NOT_ENOUGH_REPLICAS.",
		}, {
			script:   "isolate:1 reconnect:2 reconnect:3 wait:2500",
			Text:     "Now broker 1 is cut off, and the others return. One of them is made leader, although it never got b.",
			safeText: "Now broker 1 is cut off, and the others return. One of them is made leader, and has every acknowledged record.",
		}, {
			script:   "produce:0:all wait:200 reconnect:1 wait:1200",
			Text:     "Broker 1 reconnects and deletes the only copy of b, to match the new leader. Record c takes its place.",
			safeText: "Broker 1 reconnects, and all three store c. The price of safety was one refused write.",
		}},
	},
	{
		Name: "kip-101", Group: fixedBugs, Title: "KIP-101: a restart deletes too much", brokers: 3, replicas: 2,
		Summary: "Before Kafka 0.11, a restarted follower deleted every record that it did not know to be committed. But followers learn that late.",
		Fix:     "With the fix, a restarted follower first asks the leader where their logs differ, and deletes only from there. The same crashes follow.",
		Source:  "KIP-101, scenario 1",
		URL:     kafkaWiki + "KIP-101+-+Alter+Replication+Protocol+to+use+Leader+Epoch+rather+than+High+Watermark+for+Truncation",
		Note: "In the KIP the restarted follower is still in the ISR. Logbook's controller removes it, " +
			"but keeps it as an eligible leader replica (ELR), so the election is clean here too.",
		Unsafe: Rule{Label: "truncate to the high watermark", design: "TruncateToHighWatermark"},
		Safe:   Rule{Label: "truncate by leader epoch"},
		steps: []Step{{
			script: "produce:1:all wait:5500",
			Text:   "Broker 1 leads and broker 2 follows. Both have a, and both know that it is committed: stored on every in-sync replica.",
		}, {
			script: "produce:1:all await:1:2:FetchResponse:0 wait:40",
			Text:   "Both store b, so it is acknowledged. But broker 2 has not heard that yet: its high watermark is still before b.",
		}, {
			script:   "kill:2 wait:50 start:2 await:2:1:Fetch:0",
			Text:     "Broker 2 restarts and deletes everything past its high watermark. It expects to copy b from the leader again.",
			safeText: "Broker 2 restarts and keeps b. It will delete a record only if the leader says that their logs differ.",
		}, {
			script:   "kill:1 wait:2000",
			Text:     "Broker 1 crashes before it can send b again. Broker 2 becomes leader without b.",
			safeText: "Broker 1 crashes before it can answer. Broker 2 becomes leader, and still has b.",
		}, {
			script:   "start:1 wait:1000 produce:0:all wait:200",
			Text:     "Broker 1 returns and deletes the last copy of b, to match the new leader. Record c takes its place.",
			safeText: "Broker 1 returns. The logs match, so nothing is deleted, and c follows b.",
		}},
	},
	{
		Name: "kip-279", Group: fixedBugs, Title: "KIP-279: copies that disagree", brokers: 5, replicas: 3,
		Summary: "Before Kafka 2.0, two quick changes of leader could leave brokers with different records at the same position, unnoticed.",
		Fix:     "With the fix, a leader that tells a follower how much to keep also says which epoch that part ends in. The same faults follow.",
		Source:  "KAFKA-6361, the fix for KIP-279", URL: "https://github.com/apache/kafka/pull/4882",
		Note: "Kafka asked in a separate OffsetsForLeaderEpoch request; here the fetch asks, and the offset is sent only if there is something to truncate. " +
			"The fix's own test uses unclean elections. This script needs only clean ones.",
		Unsafe: Rule{Label: "reply with an offset", design: "TruncateToEpochEndOffset"},
		Safe:   Rule{Label: "reply with epoch and offset"},
		steps: []Step{firstWrite, {
			script: "produce:1:all await:1:2:FetchResponse:0 drop:1:2:FetchResponse:0 kill:1 wait:20",
			Text:   "Broker 1 stores b and crashes. Only broker 3 gets a copy.",
		}, {
			script: "await:2:3:NewLeader:0 isolate:2 produce:2:all wait:20",
			Text:   "Broker 2 takes over without b, and stores c in the same position. It is cut off before anyone copies c.",
		}, {
			script: "wait:2000",
			Text:   "Broker 3 takes over. It has b where broker 2 has c.",
		}, {
			script:   "reconnect:2 wait:1200",
			Text:     "Broker 2 returns and asks how much of its log to keep. The answer is only a length, which matches, so it keeps c.",
			safeText: "Broker 2 returns and asks how much to keep. The answer also names the epoch, so it sees that c is wrong and copies b.",
		}, {
			script:   "produce:3:all wait:200",
			Text:     "Writes continue, and nothing reports an error. Whether a consumer reads b or c depends on which broker leads.",
			safeText: "Writes continue on identical logs. Record c is gone, but it was never acknowledged.",
		}},
	},
	{
		Name: "kip-966", Group: fixedBugs, Title: "KIP-966: the last replica standing", brokers: 5, replicas: 3,
		Summary: "Kafka acknowledges records that are still only in memory. One power failure on the wrong broker could erase a record from all three.",
		Fix:     "With the fix, the cluster remembers which brokers have every committed record, and prefers them to one that lost power. The same faults follow.",
		Source:  "KIP-966, Eligible Leader Replicas", URL: kafkaWiki + "KIP-966%3A+Eligible+Leader+Replicas",
		Note: "The topic acknowledges before fsync, as Kafka does by default and Logbook does not. " +
			"Kafka now lets the ISR become empty; Logbook keeps the last member listed but does not elect it unchecked.",
		Unsafe: Rule{Label: "reelect the last ISR member", design: "ElectLastReplicaStanding", settings: topic.Settings{flushMessages: neverFlush}},
		Safe:   Rule{Label: "eligible leader replicas", settings: topic.Settings{flushMessages: neverFlush}},
		steps: []Step{{
			script: "produce:1:all wait:200",
			Text:   "Record a is acknowledged. All three brokers have it, but only in memory: it is not on their disks yet.",
		}, {
			script:   "isolate:3 wait:1300 isolate:2 wait:1300",
			Text:     "Both followers are cut off, one after the other. Broker 1 is the last in-sync replica.",
			safeText: "Both followers are cut off. The cluster notes that broker 2 has every committed record, so it stays eligible to lead (ELR).",
		}, {
			script:   "poweroff:1 wait:200 start:1 wait:2500",
			Text:     "Broker 1 loses power and restarts with an empty log. It was the last in-sync replica, so it is made leader again.",
			safeText: "Broker 1 loses power and restarts with an empty log. It may have lost records, so it is not made leader.",
		}, {
			script:   "reconnect:2 reconnect:3 wait:1500",
			Text:     "The followers return with two good copies of a, and delete both to match the empty leader.",
			safeText: "The followers return. Broker 2 becomes leader, and broker 1 copies a from it.",
		}},
	},
}

// formerGuides holds the guides that have changed since a release, by the link that the release made for them.
var formerGuides = map[string]*Scenario{"v1/acks-1/safe/guide/1e89e4d7": acks1WithoutResend()}

// retimedGuides lists earlier releases' links to guides that have the same steps and outcome now, but
// another checksum: an unclean election takes a round trip to compare the logs.
var retimedGuides = []string{
	"v1/isolated-leader/unsafe/guide/3abad754",
	"v1/unclean-election/unsafe/guide/9ae09d92",
}

func acks1WithoutResend() *Scenario {
	former := *replicationIncidents[0]
	former.steps = slices.Clone(former.steps)
	last := &former.steps[len(former.steps)-1]
	last.safeScript, last.safeText = "", "Broker 1 returns and deletes b, to match the new leader. Nobody was told that b was safe."
	return &former
}
