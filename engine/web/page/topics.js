// Topics: the list, the detail view, and the dialogs that create, alter and delete them.
import {
  button,
  bytes,
  dialog,
  dim,
  el,
  failure,
  field,
  lag,
  link,
  groupLink,
  pluralize,
  num,
  rate,
  replace,
  select,
  table,
  toast,
  topicLink,
} from "./dom.js";
import {request, sleep} from "./request.js";
import {throughput} from "./chart.js";
import {produce} from "./produce.js";
import {recordsView} from "./records.js";

const health = t =>
  t.leaderless
    ? el("span", {className: "bad"}, pluralize(t.leaderless, "partition") + " without a leader")
    : t.under_replicated
      ? el("span", {className: "warn"}, pluralize(t.under_replicated, "partition") + " under-replicated")
      : dim("in sync");

export const topicTable = topics =>
  table(
    "Topics",
    ["topic", {head: "partitions", n: true}, {head: "offsets", n: true}, {head: "size", n: true}, "replicas"],
    topics.map(t => [link(topicLink(t.name), t.name), num(t.partitions), num(t.records), bytes(t.bytes), [`${t.replication} · `, health(t)]]),
    "There are no topics yet.",
  );

export const missingGroups = summary =>
  summary.groups_incomplete && el("p", {className: "warn"}, "Groups may be missing, because a broker that coordinates some of them is unavailable.");

// filtered builds a list with a name filter. Updates redraw the list but preserve the filter input.
export function filtered(label, items, nameOf, draw) {
  const input = el("input", {type: "search", placeholder: "Filter by name", "aria-label": label, autocomplete: "off", spellcheck: "false"});
  const container = el("div", {}),
    count = el("span", {className: "dim", role: "status"});
  let now = items;
  const show = () => {
    const wanted = input.value.trim().toLowerCase(),
      some = now.filter(x => nameOf(x).toLowerCase().includes(wanted));
    count.textContent = wanted ? `${num(some.length)} of ${num(now.length)}` : "";
    replace(container, wanted && !some.length ? el("p", {className: "empty"}, `No names contain "${input.value.trim()}".`) : draw(some));
  };
  input.addEventListener("input", show);
  return {
    input,
    count,
    container,
    update: next => {
      now = next;
      show();
    },
  };
}

export function topicsView(start) {
  const list = filtered("Filter topics", [], t => t.name, topicTable);
  const view = el(
    "section",
    {},
    el(
      "div",
      {className: "title"},
      el("h1", {textContent: "Topics"}),
      list.input,
      list.count,
      !start.read_only && button("Create a topic…", () => createTopic(start), {className: "primary"}),
    ),
    list.container,
  );
  return {view, refresh: async () => list.update((await request("summary")).topics)};
}

const unitMs = {ms: 1, mil: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5, w: 6048e5};

// comparable returns a setting in a form that does not depend on its units or order. The broker checks the value as typed.
function comparable(name, value) {
  if (!name.endsWith(".ms")) return value.split(/\s*,\s*/).sort().join();
  const parts = [...value.replaceAll("_", "").toLowerCase().matchAll(/(-?[\d.]+)\s*(ms|mil|[a-z]|)[a-z]*/g)];
  return parts.reduce((sum, [, n, unit]) => sum + n * unitMs[unit || "ms"], 0) || value;
}

function addSetting(settings, name, value, source) {
  if (!Object.hasOwn(settings, name)) settings[name] = value;
  else if (comparable(name, settings[name]) !== comparable(name, value))
    throw new Error(`Other settings has ${name}=${settings[name]}, but ${source} sets it too. Keep only one of them.`);
}

// settingLines parses one name=value setting per line.
function settingLines(text) {
  const out = {};
  for (const line of text.split("\n").filter(l => l.trim())) {
    const i = line.indexOf("=");
    if (i < 1) throw new Error(`The setting "${line.trim()}" has no "="; write name=value.`);
    addSetting(out, line.slice(0, i).trim(), line.slice(i + 1).trim(), "another line");
  }
  return out;
}

export function createTopic(start) {
  const name = el("input", {
    required: true,
    maxLength: 249,
    pattern: "[A-Za-z0-9._\\-]+",
    title: "letters, digits, dot, underscore and hyphen",
    autocomplete: "off",
    spellcheck: "false",
  });
  const partitions = el("input", {type: "number", min: 1, max: 10000, value: 3, required: true});
  const replication = el("input", {type: "number", min: 1, placeholder: "number of brokers, up to 3"});
  const cleanup = select(
    [
      ["", "Delete old records (the default)"],
      ["compact", "Compact: keep the latest record per key"],
      ["compact,delete", "Both"],
    ],
    "",
  );
  const days = select(
    [
      ["", "Broker default"],
      ["3600000", "1 hour"],
      ["86400000", "1 day"],
      ["604800000", "7 days"],
      ["2592000000", "30 days"],
      ["31536000000", "1 year"],
    ],
    "",
  );
  const more = el("textarea", {rows: 2, spellcheck: "false", placeholder: "segment.bytes=64MiB"});
  dialog(
    "Create a topic",
    [
      field("Name", name, "Letters, digits, dot, underscore and hyphen"),
      field("Partitions", partitions),
      field("Replication factor", replication),
      field("Cleanup policy", cleanup),
      field("Retention", days),
      field("Other settings", more, "One name=value per line"),
    ],
    {
      ok: "Create",
      act: async () => {
        const settings = settingLines(more.value);
        if (cleanup.value) addSetting(settings, "cleanup.policy", cleanup.value, "the menu Cleanup policy");
        if (days.value) addSetting(settings, "retention.ms", days.value, "the menu Retention");
        await request("topics", {
          method: "POST",
          body: {name: name.value.trim(), partitions: Number(partitions.value), replication: Number(replication.value) || undefined, settings},
        });
        toast(`Created topic ${name.value.trim()}.`);
        location.hash = topicLink(name.value.trim());
      },
    },
  );
}

// countOffsets returns the length of a topic, or -1 if a partition's is unknown.
const countOffsets = topic =>
  topic.partitions.some(p => p.high_watermark < 0) ? -1 : topic.partitions.reduce((n, p) => n + p.high_watermark - p.log_start, 0);

// changeTopic fails if another topic has taken the name since this one was shown.
const changeTopic = (topic, method, body) => request("topics/" + encodeURIComponent(topic.name), {method, body, query: {topic_id: topic.id}});

function deleteTopic(topic) {
  const typed = el("input", {required: true, autocomplete: "off", spellcheck: "false"});
  const extent = el("b", {textContent: "all records"});
  let agreed; // the most records that a confirmation deletes
  const recount = async () => {
    const now = await request("topics/" + encodeURIComponent(topic.name) + "/details").catch(() => null);
    const records = now ? countOffsets(now) : -1;
    const text = records < 0 ? "all records" : `${pluralize(records, "record")} in ${pluralize(now.partitions.length, "partition")}`;
    if (extent.textContent !== text) extent.textContent = text;
    const most = records < 0 ? Infinity : records;
    agreed ??= most;
    return most;
  };
  const {box, submit} = dialog(
    "Delete topic " + topic.name + "?",
    [
      el("p", {}, "This deletes ", extent, ", and the topic's committed offsets. It cannot be undone."),
      field(`Type ${topic.name} to confirm`, typed),
    ],
    {
      ok: "Delete " + topic.name,
      danger: true,
      act: async () => {
        if (typed.value.trim() !== topic.name) throw new Error(`You typed "${typed.value.trim()}", but the topic is ${topic.name}.`);
        const records = await recount();
        if (records > agreed) {
          const change = records === Infinity ? "can no longer be counted" : agreed ? "has grown" : "is no longer empty";
          agreed = Infinity; // or a topic with a running producer could never be deleted
          typed.value = "";
          throw new Error(`The topic ${change}, so it was not deleted. Type its name again to delete it.`);
        }
        await changeTopic(topic, "DELETE");
        toast(`Deleted topic ${topic.name}.`);
        location.hash = "#/topics";
      },
    },
  );
  submit.disabled = true;
  typed.addEventListener("input", () => (submit.disabled = typed.value.trim() !== topic.name));
  const keepCounting = () => box.open && recount().then(() => sleep(1000).then(keepCounting));
  keepCounting();
}

const settingSources = {broker: "set for this broker", cluster: "set for the cluster", startup: "from the broker's startup settings"};
const effectiveSetting = (topic, s) => topic.effective_settings?.find(e => e.name === s.name) ?? {value: topic.settings[s.name] ?? s.default};

function changeSetting(topic, s, value, done) {
  const input = el("input", {value: value ?? effectiveSetting(topic, s).value, spellcheck: "false", autocomplete: "off"});
  const words = el("p", {className: "words", role: "status"}),
    warning = el("p", {className: "error", role: "alert"});
  const path = "topics/" + encodeURIComponent(topic.name);
  const units = s.name.endsWith(".ms")
    ? "In milliseconds, or with a unit, as in 90m, 12h or 7d. "
    : s.name.endsWith(".bytes")
      ? "In bytes, or with a unit, as in 500MB or 64MiB. "
      : "";
  const preview = (to, check, signal) => request(path + "/preview", {query: {setting: s.name, value: to, reset: to === null, check}, signal});
  const inWords = value => readable(s.name, value) || value || "empty";
  // change asks the broker what the value would delete, and applies it at once only if that is nothing. null is the default.
  const change = async to => {
    const {signal} = typing;
    warning.textContent = "";
    const effect = await preview(to, true);
    if (signal.aborted || !box.open) return false;
    const apply = async () => {
      await changeTopic(topic, "PATCH", {settings: {[s.name]: to}});
      toast(`Set ${s.name} to ${inWords(effect.value)}.`);
      done();
    };
    if (!effect.deletes) return apply();
    const warn = (text, confirm) => {
      warning.textContent = `${s.name} would be ${inWords(effect.value)}. ${text} This cannot be undone.`;
      offer("Change and delete records", confirm);
      return false;
    };
    // A new count is shown only once, or a topic with a running producer could never be changed.
    return warn(effect.deletes, async () => {
      const {deletes} = await preview(to, true);
      if (signal.aborted) return false;
      return deletes && deletes !== effect.deletes ? warn(`Nothing was changed yet, because the count is now different. ${deletes}`, apply) : apply();
    });
  };
  const {box, run, offer, withdraw} = dialog(
    "Change " + s.name,
    [
      el("p", {textContent: s.doc}),
      field(`Value for ${topic.name}`, input, `${units}Allowed: ${s.want}.${s.default === "" ? "" : ` The default is ${s.default}.`}`),
      words,
      value !== undefined && button("Reset to default", () => run(() => change(null))),
      warning,
    ],
    {ok: "Change", act: () => change(input.value)},
  );
  let typing = new AbortController();
  const describe = async () => {
    typing.abort();
    typing = new AbortController();
    words.textContent = warning.textContent = "";
    withdraw();
    const effect = await preview(input.value, false, typing.signal).catch(() => null); // Change reports what is wrong
    if (effect && readable(s.name, effect.value)) words.textContent = "= " + readable(s.name, effect.value);
  };
  input.addEventListener("input", describe);
  describe();
  input.select();
}

// settingsView lists a topic's settings. all is the checkbox, which outlives a redraw.
function settingsView(start, topic, reload, all) {
  const container = el("div");
  const draw = () => {
    const shown = start.topic_settings.filter(s => all.checked || topic.settings[s.name] !== undefined || !s.doc.includes("without effect"));
    shown.sort((a, b) => (topic.settings[b.name] !== undefined) - (topic.settings[a.name] !== undefined));
    replace(
      container,
      table(
        "Settings of " + topic.name,
        ["setting", "value", "description", ""],
        shown.map(s => {
          const value = topic.settings[s.name];
          const effective = effectiveSetting(topic, s),
            words = readable(s.name, effective.value),
            huge = Number(effective.value) > 9e18;
          const text = huge ? "no limit" : effective.value || "empty";
          const remarks = [settingSources[effective.source], effective.note].filter(x => x).map(x => el("div", {className: "dim"}, x));
          return [
            el("code", {textContent: s.name}),
            [value !== undefined ? el("b", {textContent: text}) : dim(text), !huge && words && el("div", {}, dim(words))],
            [s.doc, remarks],
            topic.may.alter_configs &&
              !start.read_only &&
              button("Change…", () => changeSetting(topic, s, value, reload), {className: "small", "aria-label": "Change " + s.name, data: {k: s.name}}),
          ];
        }),
      ),
    );
  };
  all.onchange = draw;
  draw();
  return el(
    "section",
    {"aria-label": "Settings"},
    el(
      "p",
      {},
      "These values are in effect. Bold ones are set on this topic. ",
      el("label", {htmlFor: "all-settings"}, all, " Show settings that have no effect"),
    ),
    container,
  );
}

function partitionsView(start, topic, reload) {
  const grow = () => {
    const n = el("input", {type: "number", min: topic.partitions.length + 1, max: 10000, value: topic.partitions.length + 1, required: true});
    dialog(
      "Add partitions to " + topic.name,
      [
        el("p", {textContent: `The topic has ${topic.partitions.length}. Adding more changes the key-to-partition mapping and cannot be undone.`}),
        field("Total partitions", n),
      ],
      {
        ok: "Add",
        act: async () => {
          await changeTopic(topic, "PATCH", {partitions: Number(n.value)});
          toast(`${topic.name} has ${n.value} partitions.`);
          reload();
        },
      },
    );
  };
  return el(
    "section",
    {"aria-label": "Partitions"},
    table(
      "Partitions of " + topic.name,
      [
        {head: "partition", n: true},
        "leader",
        "replicas",
        {head: "start offset", n: true},
        {head: "high watermark", n: true},
        {head: "offsets", n: true},
        {head: "size", n: true},
      ],
      topic.partitions.map((p, i) => [
        String(i),
        p.leader ? "broker " + p.leader : el("span", {className: "bad"}, "none"),
        p.replicas.map((id, j) => [
          j ? ", " : "",
          (p.active || []).includes(id) ? String(id) : el("span", {className: "warn", title: "not in sync"}, id + " (not in sync)"),
        ]),
        num(p.log_start),
        num(p.high_watermark),
        num(p.high_watermark < 0 ? -1 : p.high_watermark - p.log_start),
        bytes(p.bytes),
      ]),
    ),
    topic.may.alter && !start.read_only && el("div", {className: "buttons start"}, button("Add partitions…", grow)),
  );
}

async function consumersView(topic) {
  const summary = await request("summary"),
    all = summary.groups,
    groups = all.filter(g => g.topics.includes(topic.name)),
    beyond = all.filter(g => g.beyond).length,
    incomplete = summary.groups_incomplete || all.some(g => !g.state && !g.beyond);
  return el(
    "section",
    {"aria-label": "Groups"},
    beyond > 0 && el("p", {textContent: `${num(beyond)} more groups were not checked and may also read this topic.`}),
    incomplete && missingGroups({groups_incomplete: true}),
    (groups.length > 0 || !incomplete) &&
      table(
        "Groups that read " + topic.name,
        ["group", "state", {head: "members", n: true}, "total lag (all topics)"],
        groups.map(g => [link(groupLink(g.name), g.name), g.state, num(g.members), lag(g.lag)]),
        "No group has committed offsets in this topic. Start one with: logbook consume " + topic.name + " --group NAME",
      ),
  );
}

// readable puts a setting in milliseconds or bytes into words, or returns "".
function readable(name, value) {
  let n = Number(value);
  if (value === "" || isNaN(n) || !/\.(ms|bytes)$/.test(name) || n < -1) return "";
  if (n > 9e18 || n === -1) return "no limit";
  if (name.endsWith(".bytes")) return n >= 1024 ? bytes(n) : pluralize(n, "byte");
  const parts = [];
  for (const [unit, ms] of Object.entries({day: 86400000, hour: 3600000, minute: 60000, second: 1000, millisecond: 1})) {
    if (n >= ms) parts.push(pluralize(Math.floor(n / ms), unit));
    n %= ms;
  }
  return parts.join(" ") || "0 milliseconds";
}

const tabs = [
  ["records", "Records"],
  ["partitions", "Partitions"],
  ["settings", "Settings"],
  ["groups", "Groups"],
];

export async function topicView(start, name, tab, state, signal) {
  let topic = await request("topics/" + encodeURIComponent(name) + "/details", {signal});
  tab = tabs.some(t => t[0] === tab) ? tab : topic.internal ? "partitions" : "records";
  const facts = el("p", {className: "facts"}),
    line = el("div"),
    body = el("div");
  const sum = of => (topic.partitions.some(p => p.high_watermark < 0) ? -1 : topic.partitions.reduce((n, p) => n + of(p), 0));
  let now = "";
  const drawFacts = () =>
    facts.replaceChildren(
      ...[
        pluralize(topic.partitions.length, "partition"),
        "replication factor " + topic.replication,
        pluralize(countOffsets(topic), "offset"),
        bytes(sum(p => p.bytes)) + " on disk",
        now,
      ]
        .filter(t => t)
        .map(t => el("span", {textContent: t})),
    );
  const records = tab === "records" && recordsView(topic, state, signal, !start.read_only && topic.may.write),
    allSettings = el("input", {type: "checkbox", id: "all-settings"});
  let drawn;
  async function drawBody() {
    if (records) return records.update(topic);
    if (tab === "groups") return replace(body, await consumersView(topic));
    const shown = JSON.stringify(tab === "settings" ? [topic.id, topic.settings, topic.effective_settings, topic.may] : topic);
    if (shown === drawn) return;
    drawn = shown;
    replace(body, tab === "settings" ? settingsView(start, topic, reload, allSettings) : partitionsView(start, topic, reload));
  }
  async function reload() {
    topic = await request("topics/" + encodeURIComponent(name) + "/details", {signal});
    drawFacts();
    await drawBody();
  }
  const produced = () => {
    if (records) records.showNew();
    reload().catch(() => {}); // the next refresh reports the failure
  };
  if (records) body.append(records.view);
  const view = el(
    "section",
    {},
    el("p", {className: "crumbs"}, link("#/topics", "Topics")),
    el(
      "div",
      {className: "title"},
      el("h1", {textContent: name}),
      !start.read_only && [
        topic.may.write && button("Produce a record…", () => produce(topic, produced), {className: "primary"}),
        topic.may.delete && button("Delete…", () => deleteTopic(topic), {className: "danger"}),
      ],
    ),
    facts,
    el(
      "nav",
      {className: "tabs", "aria-label": "Topic"},
      tabs.map(([id, text]) => el("a", {href: topicLink(name, id), textContent: text, "aria-current": id === tab ? "page" : null})),
    ),
    line,
    body,
  );
  return {
    view,
    refresh: async () => {
      const [past, size, next] = await Promise.all([
        request("history", {query: {topic: name}, signal}),
        request("history", {query: {topic: name, of: "bytes"}, signal}),
        request("topics/" + encodeURIComponent(name) + "/details", {signal}),
      ]);
      if (tab === "partitions") replace(line, throughput(past, size));
      const last = past.values.at(-1);
      now = last >= 0 ? rate(last) : "";
      topic = next;
      drawFacts();
      await drawBody();
    },
    every: 5000,
  };
}
