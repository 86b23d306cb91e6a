// The broker list, with disk usage and cluster problems.
import {bytes, dim, el, link, pluralize, num, replace, table, topicLink} from "./dom.js";
import {nameFullDisk} from "./banner.js";
import {request} from "./request.js";

const lacksController = c => c.controller === "quorum" && !c.decider;

export function state(b, c) {
  // Without an active controller nothing fences a failed broker, so the metadata keeps listing it as alive.
  if (lacksController(c) && b.id !== c.broker) return dim("unknown");
  return b.alive && !b.fenced ? el("span", {className: "good"}, "up") : el("span", {className: "bad"}, b.fenced ? "fenced: no heartbeat" : "unreachable");
}

const role = (b, c) => [b.role, b.id === c.decider ? "active controller" : b.voter ? "voter" : "", b.rack && "rack " + b.rack].filter(x => x).join(" · ");

const internalLast = (a, b) => a.topic.startsWith("__") - b.topic.startsWith("__");

export function problems(c, causes = []) {
  const list = (partitions, what) =>
    partitions && partitions.length
      ? el(
          "li",
          {},
          el("b", {textContent: `${pluralize(partitions.length, "partition")} ${what}: `}),
          partitions.toSorted(internalLast).slice(0, 8).map((p, i) => [i ? ", " : "", link(topicLink(p.topic, "partitions"), `${p.topic}/${p.partition}`)]),
          partitions.length > 8 && ` and ${partitions.length - 8} more`,
        )
      : null;
  const found = [
    lacksController(c) && el("li", {}, el("b", {textContent: "No active controller: "}), "broker states, leaders and ISRs may be out of date"),
    c.brokers.some(b => !b.alive || b.fenced) &&
      el(
        "li",
        {},
        el("b", {textContent: "Down: "}),
        c.brokers
          .filter(b => !b.alive || b.fenced)
          .map(b => "broker " + b.id)
          .join(", "),
      ),
    ...causes.map(cause => el("li", {}, el("b", {textContent: "Cause: "}), nameFullDisk(cause))),
    list(c.leaderless, "without a leader"),
    list(c.failed_leaders || [], "with a failed leader"),
    list(c.under_min_isr, "below min.insync.replicas (writes with acks=all are rejected)"),
    list(c.under_replicated, "under-replicated"),
  ].filter(x => x);
  return found.length ? el("ul", {className: "problems", "aria-label": "Problems"}, found) : null;
}

// problemList shows a cluster's problems. It asks the replicas of a few affected partitions for the cause, such as a full
// disk on another broker. A broker that is down delays that answer, so update does not wait for it.
export function problemList() {
  const container = el("div");
  let cluster,
    causes = [],
    asking = false;
  const affected = () => [cluster.leaderless, cluster.under_replicated].flatMap(list => (list || []).toSorted(internalLast).slice(0, 2));
  const draw = () => replace(container, problems(cluster, affected().length ? causes : []));
  const ask = async () => {
    asking = true;
    const answers = await Promise.allSettled(affected().map(p => request(`topics/${encodeURIComponent(p.topic)}/partitions/${p.partition}`)));
    const failed = answers.flatMap(a => a.value?.replicas || []).filter(r => r.known && r.problem);
    causes = [...new Map(failed.map(r => [r.broker, r.problem.startsWith("broker ") ? r.problem : `broker ${r.broker}: ${r.problem}`])).values()];
    asking = false;
    draw();
  };
  const update = next => {
    cluster = next;
    draw();
    if (!asking) ask();
  };
  return {container, update};
}

function meter(d) {
  if (!d) return dim("unknown");
  if (d.disk_bytes <= 0) return bytes(d.log_bytes) + " of logs";
  const used = 1 - d.free_bytes / d.disk_bytes;
  const bar = el(
    "div",
    {className: "meter" + (used > 0.9 ? " full" : ""), role: "img", "aria-label": `${Math.round(100 * used)}% of the disk is used`},
    el("div"),
    el("div"),
  );
  bar.children[0].style.width = 100 * Math.min(used, d.log_bytes / d.disk_bytes) + "%";
  bar.children[1].style.width = 100 * Math.max(0, used - d.log_bytes / d.disk_bytes) + "%";
  return [bar, el("div", {}, bytes(d.log_bytes) + " of logs, ", bytes(d.free_bytes), " free of ", bytes(d.disk_bytes))];
}

export function brokersView() {
  const trouble = problemList(),
    body = el("div");
  return {
    view: el("section", {}, el("div", {className: "title"}, el("h1", {textContent: "Brokers"})), trouble.container, body),
    refresh: async () => {
      const [c, disks] = await Promise.all([request("cluster"), request("disks")]);
      trouble.update(c);
      replace(
        body,
        el(
          "p",
          {className: "facts"},
          el("span", {textContent: "controller: " + c.controller}),
          c.term ? el("span", {textContent: "term " + num(c.term)}) : null,
          c.cluster ? el("span", {textContent: "cluster " + c.cluster}) : null,
          el("span", {textContent: `connected to broker ${c.broker}`}),
        ),
        table(
          "Brokers",
          ["broker", "state", "address", "Kafka address", "role", {head: "leads", n: true}, {head: "replicas", n: true}, "disk"],
          c.brokers.map(b => [
            el("b", {textContent: "broker " + b.id}),
            state(b, c),
            b.address,
            b.kafka || dim("none"),
            role(b, c),
            num(b.leads),
            num(b.replicas),
            meter(disks.find(d => d.broker === b.id)),
          ]),
        ),
        c.moving.length > 0 && [
          el("h2", {textContent: "Reassignments"}),
          table(
            "Reassignments",
            ["partition", "from", "to", "caught up"],
            c.moving.map(m => [`${m.topic}/${m.partition}`, m.from.join(", "), m.to.join(", "), m.done.join(", ") || dim("none yet")]),
          ),
        ],
      );
    },
    every: 3000,
  };
}
