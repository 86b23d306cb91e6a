// The router: renders the view for the URL fragment and refreshes it while the tab is visible.
import {bytes, dim, el, failure, isPaused, link, pluralize, num, replace} from "./dom.js";
import {isTemporary, request, sleep} from "./request.js";
import {setProblem, watchHealth} from "./banner.js";
import {throughput} from "./chart.js";
import {brokersView, problemList, state} from "./brokers.js";
import {groupTable, groupsView, groupView} from "./groups.js";
import {createTopic, missingGroups, topicTable, topicsView, topicView} from "./topics.js";

const main = document.getElementById("main");
const maxRows = 10; // rows per list on the overview

function overview(start) {
  const trouble = problemList(),
    brokers = el("div", {className: "cards"}),
    line = el("div"),
    topics = el("div"),
    groups = el("div");
  const rest = (all, href, what) => all.length > maxRows && el("p", {}, link(href, `All ${num(all.length)} ${what}`));
  return {
    view: el(
      "section",
      {},
      el("h1", {className: "hidden", textContent: "Overview"}),
      trouble.container,
      brokers,
      line,
      el("h2", {textContent: "Topics"}),
      topics,
      el("h2", {textContent: "Groups"}),
      groups,
    ),
    refresh: async () => {
      const [all, past, size, cluster, disks] = await Promise.all([
        request("summary"),
        request("history"),
        request("history", {query: {of: "bytes"}}),
        start.may_look && request("cluster"),
        start.may_look && request("disks"),
      ]);
      if (cluster) {
        trouble.update(cluster);
        replace(
          brokers,
          cluster.brokers.map(b => {
            const d = disks.find(x => x.broker === b.id);
            return el(
              "a",
              {className: "card", href: "#/brokers", data: {k: "broker" + b.id}},
              el("b", {textContent: "broker " + b.id}),
              " ",
              state(b, cluster),
              el("div", {className: "dim"}, `leads ${b.leads} of ${b.replicas}` + (b.id === cluster.decider ? " · controller" : "")),
              el("div", {className: "dim"}, d ? `${bytes(d.log_bytes)} of logs, ${bytes(d.free_bytes)} free` : ""),
            );
          }),
        );
      }
      replace(line, throughput(past, size));
      const large = [...all.topics].sort((a, b) => b.records - a.records),
        late = [...all.groups].sort((a, b) => b.lag - a.lag);
      replace(
        topics,
        all.topics.length
          ? [topicTable(large.slice(0, maxRows)), rest(large, "#/topics", "topics")]
          : el(
              "div",
              {className: "empty"},
              el("p", {}, "There are no topics yet."),
              !start.read_only && el("button", {type: "button", className: "primary", textContent: "Create a topic…", onclick: () => createTopic(start)}),
              el("p", {}, dim("or: logbook topic create flights --partitions 3")),
            ),
      );
      replace(groups, missingGroups(all), (late.length || !all.groups_incomplete) && groupTable(late.slice(0, maxRows)), rest(late, "#/groups", "groups"));
    },
    every: 3000,
  };
}

let start,
  aborter = new AbortController();

async function show() {
  aborter.abort();
  aborter = new AbortController();
  const {signal} = aborter;
  document.querySelectorAll("dialog").forEach(d => d.close());
  const [path, query] = location.hash.replace(/^#\/?/, "").split("?");
  let kind, name, tab;
  try {
    [kind, name, tab] = path.split("/").map(decodeURIComponent);
  } catch {
    /* a malformed URL matches no route */
  }
  for (const a of document.querySelectorAll("header nav a"))
    a.hash === "#/" + kind ? a.setAttribute("aria-current", "page") : a.removeAttribute("aria-current");
  try {
    start ||= await request("start");
    document.getElementById("service").textContent = start.service === "logbook" ? "Logbook" : start.service;
    document.getElementById("who").textContent = [start.user, start.read_only && "read-only"].filter(x => x).join(" · ");
    for (const href of ["#/brokers", "metrics"]) document.querySelector(`header a[href="${href}"]`).hidden = !start.may_look;
    const known = {
      "": () => overview(start),
      topics: () => (name ? topicView(start, name, tab, new URLSearchParams(query), signal) : topicsView(start)),
      groups: () => (name ? groupView(start, name, signal) : groupsView(start)),
      brokers: () => brokersView(start),
    };
    if (!Object.hasOwn(known, kind)) throw new Error("Page not found.");
    const v = await known[kind]();
    if (signal.aborted) return;
    document.title = [name, kind && kind[0].toUpperCase() + kind.slice(1), start.service].filter(x => x).join(" · ");
    await v.refresh();
    if (signal.aborted) return;
    setProblem("refresh", "");
    main.replaceChildren(v.view);
    keepFresh(v, signal);
  } catch (err) {
    if (signal.aborted || err.name === "AbortError") return;
    main.replaceChildren(el("section", {}, el("h1", {textContent: name || "Error"}), failure(err), el("p", {}, link("#/", "To the overview"))));
    setProblem("refresh", isTemporary(err) ? err.message : "");
    if (isTemporary(err) || err.status === 404) setTimeout(() => !signal.aborted && show(), 3000);
  }
}

// keepFresh refreshes a view until it is replaced. It pauses while the tab is hidden or text is selected. While the view's
// topic or group does not exist, the view is only hidden, so that a tail can go on with a recreated topic.
async function keepFresh(v, signal) {
  const gone = el("section", {hidden: true}),
    paused = el("div", {id: "paused", role: "status"});
  const showPause = () => {
    const text = isPaused() ? "Updates are paused while text is selected. Click anywhere to resume." : "";
    if (paused.textContent !== text) paused.textContent = text;
  };
  document.addEventListener("selectionchange", showPause, {signal});
  main.append(gone, paused);
  while (!signal.aborted) {
    await sleep(v.every || 3000);
    if (signal.aborted || document.hidden) continue;
    showPause();
    if (isPaused()) continue;
    const err = await v.refresh().then(
      () => null,
      err => err,
    );
    if (signal.aborted) return;
    v.view.hidden = err?.status === 404;
    gone.hidden = !v.view.hidden;
    replace(gone, v.view.hidden && [failure(err), el("p", {}, link("#/", "To the overview"))]);
    setProblem("refresh", err && !v.view.hidden ? err.message : "");
  }
}

// The fragment names the view, so the link must not change it.
document.querySelector(".skip").addEventListener("click", event => {
  event.preventDefault();
  main.focus();
});
addEventListener("hashchange", () => {
  show();
  main.focus({preventScroll: true});
  scrollTo(0, 0);
});
show();
watchHealth();
