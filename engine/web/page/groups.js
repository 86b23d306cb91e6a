// Consumer groups: the list, the detail view and the offset reset dialog.
import {button, dialog, dim, el, failure, field, groupLink, lag, link, pluralize, num, replace, select, showField, table, timeField, toast, topicLink} from "./dom.js";
import {request} from "./request.js";
import {chart} from "./chart.js";
import {filtered, missingGroups} from "./topics.js";

export const groupTable = groups =>
  table(
    "Groups",
    ["group", "state", {head: "members", n: true}, "topics", "lag", "largest lag"],
    groups.map(g => [
      link(groupLink(g.name), g.name),
      g.state || (g.beyond ? dim("open for details") : el("span", {className: "warn"}, "coordinator unavailable")),
      num(g.members),
      g.topics.map((t, i) => [i ? ", " : "", link(topicLink(t), t)]),
      lag(g.lag),
      g.behind ? `${g.behind.topic}/${g.behind.partition}` : dim("none"),
    ]),
    "There are no groups yet. Start one with: logbook consume TOPIC --group NAME",
  );

export function groupsView() {
  let all;
  const list = filtered("Filter groups", [], g => g.name, some => [missingGroups(all), (some.length || !all.groups_incomplete) && groupTable(some)]);
  return {
    view: el("section", {}, el("div", {className: "title"}, el("h1", {textContent: "Groups"}), list.input, list.count), list.container),
    refresh: async () => {
      all = await request("summary");
      list.update(all.groups);
    },
  };
}

// resetOffsets opens a dialog that previews an offset reset and applies it after confirmation.
function resetOffsets(g, done) {
  const topics = [...new Set(g.offsets.map(o => o.topic))];
  const scope = el("input", {value: "", list: "reset-topics", placeholder: "all", autocomplete: "off", spellcheck: "false"});
  const known = el(
    "datalist",
    {id: "reset-topics"},
    topics.map(t => el("option", {value: t})),
  );
  const partition = el("input", {type: "number", min: 0, placeholder: "all"});
  const to = select(
    [
      ["earliest", "Earliest"],
      ["latest", "Latest"],
      ["time", "Timestamp"],
      ["offset", "Offset"],
      ["shift", "Shift by"],
    ],
    "earliest",
  );
  const local = new Date(Date.now() - 3600000 - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 19);
  const when = el("input", {type: "datetime-local", step: 1, value: local}),
    offset = el("input", {type: "number", value: 0}),
    shift = el("input", {type: "number", value: -100});
  const extra = {time: timeField(when), offset: field("Offset", offset, "-10 is 10 records before the end"), shift: field("Records", shift, "A negative number rewinds")};
  const preview = el("div", {"aria-live": "polite"});
  let edits = 0;
  // The broker checks every offset of the preview, also those that stay. A second preview finds commits in other partitions.
  const apply = async (query, offsets) => {
    try {
      const now = await request("offsets", {query}),
        previewed = x => offsets.find(o => o.topic === x.topic && o.partition === x.partition);
      const added = now.find(x => !previewed(x));
      if (added) throw new Error(`The reset would now include ${added.topic}/${added.partition}; nothing was changed, so preview again.`);
      const shorter = now.find(x => x.offset + (x.lag || 0) < previewed(x).offset);
      if (shorter) throw new Error(`${shorter.topic}/${shorter.partition} now ends before the new offset; nothing was changed, so preview again.`);
      await request("offsets", {method: "POST", body: {group: g.group, offsets}});
    } finally {
      preview.replaceChildren();
    }
    toast(`Reset the offsets of ${g.group}.`);
    done();
  };
  const fields = [
    field("Topic", scope, "Default: all topics with committed offsets"),
    known,
    field("Partition", partition),
    field("Reset to", to),
    ...Object.values(extra),
  ];
  const {box, offer, withdraw} = dialog("Reset " + g.group, [el("div", {className: "fields"}, fields), preview], {
    ok: "Preview",
    wide: true,
    previews: true,
    act: async () => {
      const asked = edits;
      preview.replaceChildren();
      const query = {group: g.group, topic: scope.value.trim()};
      if (partition.value !== "") {
        if (!query.topic && topics.length !== 1) throw new Error(`Enter the topic whose partition ${partition.value} you want to reset.`);
        query.topic ||= topics[0];
        query.partition = Number(partition.value);
      }
      const selected = {shift, offset, time: when}[to.value];
      if (selected && selected.value === "") throw new Error("Enter the position to reset to.");
      if (to.value === "shift") query.shift = shift.value;
      else query.to = to.value === "time" ? new Date(when.value).toISOString() : to.value === "offset" ? String(Number(offset.value)) : to.value;
      const found = await request("offsets", {query});
      if (asked !== edits) return false;
      if (!found.length) throw new Error("The group has no committed offsets in the selected partitions. Choose a topic and an absolute position.");
      const changed = found.filter(x => x.before !== x.offset);
      preview.replaceChildren(
        el("h3", {textContent: "Preview (not applied yet)"}),
        table(
          "Current and new offsets",
          ["partition", {head: "current", n: true}, {head: "new", n: true}, {head: "difference", n: true}, {head: "new lag", n: true}],
          found.map(x => [
            `${x.topic}/${x.partition}`,
            x.before < 0 ? dim("no commit") : num(x.before),
            el("b", {textContent: num(x.offset)}),
            x.before < 0 || x.before === x.offset ? dim("none") : (x.offset > x.before ? "+" : "−") + num(Math.abs(x.offset - x.before)),
            num(x.lag || 0),
          ]),
        ),
      );
      if (!changed.length) throw new Error("The group is already at these offsets.");
      offer(`Reset ${pluralize(changed.length, "partition")}`, () => apply(query, found));
      return false;
    },
  });
  const clearPreview = () => {
    // editing the form invalidates the preview
    edits++;
    preview.replaceChildren();
    withdraw();
    for (const [name, f] of Object.entries(extra)) showField(f, to.value === name);
  };
  box.querySelector(".fields").addEventListener("input", clearPreview);
  clearPreview();
}

export async function groupView(start, name, signal) {
  const body = el("div"),
    line = el("div"),
    actions = el("span", {className: "buttons"});
  let shown = "";
  async function refresh() {
    const [g, past] = await Promise.all([request("group", {query: {name}, signal}), request("history", {query: {group: name}, signal})]);
    replace(line, chart("Lag in records", past, num));
    if (JSON.stringify(g) === shown) return;
    shown = JSON.stringify(g);
    const offsets = [...g.offsets, ...(g.uncommitted || [])].sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition);
    const busy = g.members.length > 0,
      total = offsets.some(o => o.lag < 0) || (busy && !offsets.length) ? -1 : offsets.reduce((n, o) => n + o.lag, 0);
    const remove = () =>
      dialog(
        `Delete group ${name}?`,
        [el("p", {textContent: "This deletes all its committed offsets. Consumers that use this name will start as a new group."})],
        {
          ok: "Delete " + name,
          danger: true,
          act: async () => {
            await request("group", {method: "DELETE", query: {name}});
            toast(`Deleted group ${name}.`);
            location.hash = "#/groups";
          },
        },
      );
    replace(
      actions,
      !start.read_only && [
        g.may_reset && button("Reset offsets…", () => resetOffsets(g, refresh), {disabled: busy, data: {k: "reset"}}),
        g.may_delete && button("Delete…", remove, {disabled: busy, className: "danger", data: {k: "delete"}}),
      ],
    );
    replace(
      body,
      el(
        "p",
        {className: "facts"},
        el("span", {textContent: g.state}),
        el("span", {textContent: pluralize(g.members.length, "member")}),
        el("span", {textContent: "generation " + g.generation}),
        el("span", {}, lag(total)),
      ),
      busy && !start.read_only && (g.may_reset || g.may_delete) && dim("Stop all members before you reset or delete the group."),
      el("h2", {textContent: "Offsets"}),
      table(
        "Committed offsets",
        ["partition", {head: "committed", n: true}, {head: "end", n: true}, "lag"],
        offsets.map(o => [
          link(topicLink(o.topic, "records") + `?order=offset&partition=${o.partition}&from=${Math.max(0, o.offset)}`, `${o.topic}/${o.partition}`),
          o.offset < 0 ? dim("no commit") : num(o.offset),
          num(o.end),
          lag(o.lag),
        ]),
        "No committed offsets.",
      ),
      g.blocked && [
        el("h2", {textContent: "Open transactions"}),
        el("p", {}, dim("Members that use read_committed wait until these transactions commit, abort or time out.")),
        g.blocked.map(b => el("p", {className: "warn", textContent: b.message})),
      ],
      el("h2", {textContent: "Members"}),
      table(
        "Members",
        ["member", "partitions"],
        g.members.map(m => [m.member, m.partitions.length ? m.partitions.map(p => `${p.topic}/${p.partition}`).join(", ") : dim("none")]),
        "No active members.",
      ),
    );
  }
  await refresh();
  return {
    view: el(
      "section",
      {},
      el("p", {className: "crumbs"}, link("#/groups", "Groups")),
      el("div", {className: "title"}, el("h1", {textContent: name}), actions),
      line,
      body,
    ),
    refresh,
    every: 3000,
  };
}
