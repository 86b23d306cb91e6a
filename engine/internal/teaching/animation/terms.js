// Marks Kafka's terms in text, and defines them on hover, focus and tap.

/** Each term's pattern and definition. Where two patterns match at the same place, the earlier one wins. @type {[string, string][]} */
const glossary = [
  ["min\\.insync\\.replicas", "The fewest in-sync replicas with which the leader still accepts an acks=all write."],
  ["max\\.poll\\.records", "The most records that one poll hands to the application."],
  ["max\\.poll\\.interval\\.ms", "How long a consumer may work between two polls before it loses its place in the group."],
  ["acks=all", "The leader acknowledges a record once every in-sync replica has it."],
  ["acks=1", "The leader acknowledges a record as soon as it has it, before any follower does."],
  ["acks=0", "The producer does not wait for an acknowledgment."],
  ["NOT_ENOUGH_REPLICAS_AFTER_APPEND", "The leader stored the record, but then had too few in-sync replicas to acknowledge it."],
  ["NOT_ENOUGH_REPLICAS", "The leader rejected the write, because it has fewer in-sync replicas than min.insync.replicas."],
  ["NOT_LEADER_OR_FOLLOWER", "The request went to a broker that does not lead the partition. A client looks up the leader and tries again."],
  ["LEADER_NOT_AVAILABLE", "The partition has no leader at the moment."],
  ["REQUEST_TIMED_OUT", "No answer came in time. The record may or may not have been stored."],
  ["NETWORK_EXCEPTION", "The connection broke before the answer came. The record may or may not have been stored."],
  ["UNKNOWN_MEMBER_ID", "The group no longer counts this consumer as a member, so it rejects its commit."],
  ["ILLEGAL_GENERATION|REBALANCE_IN_PROGRESS", "The group is dividing its partitions again, or already has. The consumer must rejoin."],
  ["ELR|eligible leader replicas?", "Eligible leader replicas: replicas that have left the ISR but still have every committed record, so they may lead."],
  [
    "ISR|in-sync replicas?|(?:in|out of) sync",
    "The in-sync replicas (ISR) are the leader and the followers that keep up with it. Normally only they may become leader.",
  ],
  [
    "HW|high watermark",
    "The high watermark (HW) is the green line in a log. Every in-sync replica has the records before it, and consumers can read only those.",
  ],
  ["(?:leader )?epochs?", "A number that grows with each new leader. A record carries the epoch in which it was written (e0, e1), and is colored by it."],
  [
    "committed offsets?(?! \\d+ (?:holds|held))|bookmark",
    "The group's bookmark in a partition: the offset at which a consumer resumes after a crash or a rebalance.",
  ],
  ["commit(?:s|ted)?", "A record is committed once every in-sync replica has it. A consumer commits an offset to save its place in the log."],
  ["offsets?", "A record's position in the log, counted from 0. It is the small number under the record."],
  ["lag", "The number of records after the group's committed offset."],
  ["rebalanc(?:es?|ing)", "The group divides its partitions among its consumers again, because one has joined or left."],
  ["evicted", "This consumer took too long between two polls, so it is out of the group and has lost its partitions. It does not know that yet."],
  ["idempoten(?:t|ce)", "An idempotent producer numbers its records, so the broker recognizes a retry and stores the record only once."],
  [
    "unclean (?:leader )?elections?",
    "Choosing a leader that was not in sync. The partition is available again, but loses the records that this replica lacks.",
  ],
  ["stale leader", "A broker that has been replaced as leader and does not know it yet."],
  ["leader", "The one broker that accepts a partition's writes. The others copy its log."],
  ["followers?", "A broker that keeps a copy of the leader's log, and can take over from it."],
  ["replicas?", "One broker's copy of a partition's log."],
  ["quorum", "A majority of the brokers. The controller can decide nothing without one."],
  ["controller", "The broker that notices failures, changes the ISR and chooses leaders. A majority of the brokers elects it."],
  ["coordinator", "The broker that tracks a consumer group's members and stores its committed offsets."],
  ["partitions?", "One ordered log. A topic is split into partitions so that several consumers can share the work."],
  ["(?:consumer )?group", "Consumers that share the work of reading a topic. Each partition goes to one of them."],
  ["acknowledg(?:e[ds]?|ments?)|ack", "The broker's answer that tells the producer that its record is stored."],
  ["truncat(?:e[ds]?|ion)", "To delete records from the end of a log, usually to match the leader's."],
  ["fsync(?:ed)?", "Forcing data from memory onto the disk. Until then, a power failure erases it."],
  ["page caches?", "Memory in which the operating system keeps written data until it reaches the disk."],
  ["fetche[ds]|fetch", "A request for the next records of a log. Followers and consumers both send them."],
  ["polls?", "The call with which an application takes its next batch of records."],
  ["producer", "An application that writes records, such as orders or payments."],
  ["consumers?", "An application that reads the records in order and acts on them."],
  ["brokers?", "A server that stores records in a log: a list that grows at its end."],
];
const termPattern = new RegExp(glossary.map(([pattern]) => `\\b(${pattern})\\b`).join("|"), "gi");

/** @param {string} text @param {string} definition */
function term(text, definition) {
  const e = Object.assign(element("span", "term", text), { tabIndex: 0 });
  e.dataset.definition = definition;
  return e;
}

/** Splits text into strings and terms. A term is marked only where it first appears, and "broker 2" is a name. @param {string} text */
function withTerms(text) {
  /** @type {(Node | string)[]} */
  const parts = [];
  const seen = new Set();
  let end = 0;
  for (const match of text.matchAll(termPattern)) {
    const entry = glossary[match.slice(1).findIndex(Boolean)];
    const after = match.index + match[0].length;
    if (seen.has(entry) || (/^(broker|consumer)/i.test(match[0]) && /^ \w\b/.test(text.slice(after)))) continue;
    seen.add(entry);
    parts.push(text.slice(end, match.index), term(match[0], entry[1]));
    end = after;
  }
  return [...parts, text.slice(end)];
}

/** Matches the name of a record. The letter a is one only where it cannot be the article. */
const recordName = /((?<![\w'’=.-])(?:[b-h]|(?<=(?:ecord|rder)s? )a|a(?=[,.:;]| (?:is|was|and|to|from|at|on|again)\b))(?![\w'’=-]))/;

/** Marks the terms and the names of records in a sentence. @param {string} text */
const prose = (text) =>
  withTerms(text).flatMap((part) => {
    const pieces = typeof part === "string" ? part.split(recordName) : [part];
    return pieces.map((piece, i) => (i % 2 ? element("var", "", piece) : piece));
  });

/** The term whose definition is showing. @type {HTMLElement | undefined} */
let definedTerm;

/** Shows the definition of the term at target, or hides the definition if there is no term. @param {EventTarget | null} target */
function define(target) {
  const tip = byId("definition");
  definedTerm?.removeAttribute("aria-describedby");
  definedTerm = (target instanceof Element && /** @type {HTMLElement} */ (target.closest(".term"))) || undefined;
  tip.hidden = !definedTerm;
  if (!definedTerm) return;
  definedTerm.setAttribute("aria-describedby", tip.id);
  tip.textContent = definedTerm.dataset.definition ?? "";
  const { left, width, top, bottom } = definedTerm.getBoundingClientRect();
  const x = Math.max(8, Math.min(left + (width - tip.offsetWidth) / 2, document.documentElement.clientWidth - tip.offsetWidth - 8));
  const y = top > tip.offsetHeight + 12 ? top - tip.offsetHeight - 6 : bottom + 6;
  Object.assign(tip.style, { left: `${x + scrollX}px`, top: `${y + scrollY}px` });
}

for (const type of ["mouseover", "focusin", "click"]) addEventListener(type, (e) => define(e.target));
addEventListener("focusout", () => define(null));
addEventListener("keydown", (e) => e.key === "Escape" && define(null));
