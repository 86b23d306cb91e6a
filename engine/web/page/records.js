// The record browser: pagination, search and live tail.
import {bytes, button, dim, el, failure, field, isPaused, link, pluralize, num, replace, select, showField, toast, time, timeField, topicLink, zone} from "./dom.js";
import {isTemporary, request, sleep} from "./request.js";
import {bytesOf, formats, isText, summary, viewer} from "./content.js";
import {complete, download, saveFile} from "./download.js";
import {isJSON} from "./json.js";
import {produce} from "./produce.js";

const pageSize = 50;
const maxPageSize = 500; // the API's limit
const maxRows = 1000; // the live tail drops older rows

const orders = [
  ["newest", "Newest first"],
  ["oldest", "Oldest first"],
  ["offset", "From an offset"],
  ["time", "From a time"],
  ["live", "Live"],
];

async function detail(topic, r, open, shownAs) {
  r = await complete(topic, r);
  const part = (title, c, none) => [
    el("h3", {}, title, " ", dim(c ? bytes(c.size || 0) : none)),
    c && viewer(title.toLowerCase(), c, shownAs[title.toLowerCase()]),
  ];
  const copy = async c => {
    try {
      await navigator.clipboard.writeText(c.text);
      toast("Copied.");
    } catch {
      toast("The browser blocked clipboard access. Select the text and copy it.");
    }
  };
  return el(
    "div",
    {className: "detail"},
    r.decode_error && el("p", {className: "error"}, "Not decoded: " + r.decode_error),
    r.decoded_value && [el("h3", {textContent: "Decoded value"}), viewer("decoded value", r.decoded_value)],
    r.decoded_key && [el("h3", {textContent: "Decoded key"}), viewer("decoded key", r.decoded_key)],
    part("Value", r.value, "null (a tombstone, which deletes the key in a compacted topic)"),
    part("Key", r.key, "none"),
    r.headers && [
      el("h3", {textContent: "Headers"}),
      el(
        "dl",
        {},
        r.headers.map(h => [el("dt", {textContent: h.name}), el("dd", {}, h.value ? viewer("header " + h.name, h.value) : dim("none"))]),
      ),
    ],
    el(
      "div",
      {className: "buttons start"},
      r.value && isText(r.value) && button("Copy the value", () => copy(r.value)),
      r.value &&
        button("Save the value", () =>
          saveFile(`${topic.name}-${r.partition}-${r.offset}` + (!isText(r.value) ? ".bin" : isJSON(r.value.text) ? ".json" : ".txt"), [bytesOf(r.value)]),
        ),
      open && button("Produce it again…", () => open(r)),
    ),
  );
}

// row returns a record's table row and its expandable detail row.
function row(topic, r, produceIt, shownAs, fieldName) {
  const below = el("td", {colSpan: fieldName ? 6 : 5}),
    more = el("tr", {className: "more", hidden: true}, below);
  const opener = el(
    "button",
    {type: "button", className: "opener", "aria-expanded": "false", "aria-label": `Partition ${r.partition}, offset ${r.offset}`},
    r.timestamp_ms === -1 ? dim("no timestamp") : time(r.timestamp_ms),
  );
  const toggleDetail = () => {
    more.hidden = !more.hidden;
    opener.setAttribute("aria-expanded", String(!more.hidden));
    if (!more.hidden && !below.querySelector(".detail")) loadDetail();
  };
  const loadDetail = async () => {
    below.replaceChildren(dim("…"));
    try {
      below.replaceChildren(await detail(topic, r, produceIt, shownAs));
    } catch (err) {
      below.replaceChildren(failure(err), button("Try again", loadDetail));
    }
  };
  const line = el(
    "tr",
    {className: "record", onclick: () => getSelection().isCollapsed && toggleDetail()},
    el("td", {data: {head: "time"}}, opener),
    el("td", {className: "n", data: {head: "partition"}}, String(r.partition)),
    el("td", {className: "n", data: {head: "offset"}}, num(r.offset)),
    el("td", {className: "key", data: {head: "key"}}),
    fieldName && el("td", {className: "matched", data: {head: fieldName}}, summary(r.field, "text")),
    el("td", {className: "value", data: {head: "value"}}),
  );
  const cell = name => {
    const decoded = (!shownAs[name] || shownAs[name] === "json") && r["decoded_" + name];
    const undecodable = name === "value" && r.decode_error && !r.decoded_value;
    return undecodable ? [dim(r.decode_error + ": "), summary(r.value, shownAs.value)] : [summary(decoded || r[name], shownAs[name])];
  };
  line.redraw = () => ["key", "value"].forEach(name => line.querySelector("." + name).replaceChildren(...cell(name)));
  line.redraw();
  line.record = r;
  return [line, more];
}

// recordsView renders the record browser. The search parameters in state are kept in sync with the URL. update
// compares the list with the topic's current description, and showNew makes it include a record that was just produced.
export function recordsView(topic, state, signal, mayProduce) {
  const selected = {
    order: state.get("order") || "newest",
    from: state.get("from") || "",
    partition: state.get("partition") || "-1",
    key: state.get("key") || "",
    text: state.get("text") || "",
    field: state.get("field") || "",
    at: state.get("at") || "",
  };
  const produceIt = mayProduce && (r => produce(topic, () => showNew(), r));
  const rows = el("tbody"),
    status = el("p", {className: "dim", role: "status", tabIndex: -1}),
    outdated = el("p", {className: "warn outdated", role: "status"}),
    notes = el("div", {role: "status"}),
    unlisted = el("p", {className: "warn", hidden: true}),
    saved = el("div", {role: "status"}),
    controls = el("span"),
    foot = el("div", {className: "buttons start"});
  // fieldName returns the path of the condition, unless the list has such a column anyway.
  const fieldName = () => selected.field.split("=")[0].trim().replace(/^(partition|offset|timestamp|key|value)$/, "");
  const fieldHead = el("th", {scope: "col", className: "matched"});
  let search; // the parameters that select every match, listed or not
  let listed; // the ID of the topic that the rows are from, and its end when they were read
  const saveAs = format => async () => {
    const stopper = new AbortController();
    replace(
      downloads,
      dim("Downloading…"),
      button("Cancel", () => stopper.abort(), {data: {k: format}}),
    );
    saved.replaceChildren();
    try {
      const summary = await download({...search, topic_id: listed?.id}, format, stopper.signal);
      toast(`Saved ${pluralize(summary.records, "record")}.`);
      replace(
        saved,
        (summary.notes || []).map(text => el("p", {className: "warn"}, `Note on the download: ${text}.`)),
      );
    } catch (err) {
      if (err.name !== "AbortError") {
        toast("Nothing was saved.");
        saved.replaceChildren(failure(new Error("Nothing was saved: " + err.message)));
      }
    }
    replace(downloads, downloadButtons);
  };
  const downloadButtons = [button("Download JSON Lines", saveAs("jsonl"), {data: {k: "jsonl"}}), button("Download CSV", saveAs("csv"), {data: {k: "csv"}})];
  const downloads = el("span", {className: "downloads", hidden: true}, downloadButtons);
  const list = el(
    "table",
    {className: "records", hidden: true},
    el("caption", {className: "hidden", textContent: "Records of " + topic.name}),
    el(
      "thead",
      {},
      el(
        "tr",
        {},
        [["time"], ["partition", "n"], ["offset", "n"], ["key"], ["value"]].map(([h, n]) => el("th", {scope: "col", className: n || "", textContent: h})),
      ),
    ),
    rows,
  );

  const shownAs = {key: "", value: ""};
  const formatMenu = (label, name) =>
    field(
      label,
      select([["", "Auto"], ...formats], "", {
        className: "format",
        onchange: event => {
          shownAs[name] = event.target.value;
          rows.querySelectorAll("tr.record").forEach(line => line.redraw());
        },
      }),
    );
  const orderMenu = select(orders, selected.order, {
    name: "order",
    onchange: () => {
      toggleFields();
      if (offsetField.hidden && whenField.hidden) form.requestSubmit();
    },
  });
  const partition = el("select", {name: "partition"});
  // A partition that the topic lacks stays in the menu while it is chosen, so that the menu describes the list.
  const listPartitions = chosen => {
    const options = [["-1", "All partitions"], ...topic.partitions.map((_, i) => [String(i), "Partition " + i])];
    if (!options.some(([value]) => value === chosen)) options.push([chosen, `Partition ${chosen} (does not exist)`]);
    if (options.map(([, text]) => text).join("") !== partition.textContent) partition.replaceChildren(...select(options, chosen).children);
    partition.value = chosen;
  };
  listPartitions(selected.partition);
  const offset = el("input", {type: "number", step: 1, required: true, value: selected.order === "offset" ? selected.from : "0"});
  // A time from the URL stays as it is until it is edited: a local time can name two instants, and an age has none.
  const from = (selected.order === "time" && selected.from) || new Date(1000 * Math.floor(Date.now() / 1000 - 3600)).toISOString();
  const instant = /^\d{4}-\d\d-\d\dT.*(Z|[-+]\d\d:\d\d)$/.test(from) && !isNaN(Date.parse(from)) && new Date(from);
  const when = instant
    ? el("input", {type: "datetime-local", step: 1, required: true, value: time(instant).slice(0, 19).replace(" ", "T")})
    : el("input", {required: true, value: from, autocomplete: "off", spellcheck: "false"});
  const unedited = when.value;
  const chosenTime = () => (when.value === unedited ? from : instant ? new Date(when.value).toISOString() : when.value);
  const key = el("input", {type: "search", value: selected.key, autocomplete: "off", spellcheck: "false"});
  const text = el("input", {type: "search", value: selected.text, autocomplete: "off", spellcheck: "false"});
  const condition = el("input", {type: "search", value: selected.field, placeholder: "path=value", autocomplete: "off", spellcheck: "false"});
  const offsetField = field("Offset", offset),
    whenField = timeField(when);
  const toggleFields = () => {
    showField(offsetField, orderMenu.value === "offset");
    showField(whenField, orderMenu.value === "time");
  };
  toggleFields();
  const linkTo = q => {
    const set = new URLSearchParams(
      Object.entries(q).filter(([name, v]) => v && !(name === "order" && v === "newest") && !(name === "partition" && v === "-1")),
    );
    return topicLink(topic.name, "records") + (set.size ? "?" + set : "");
  };
  const form = el(
    "form",
    {
      className: "bar",
      role: "search",
      "aria-label": "Records",
      onsubmit: event => {
        event.preventDefault();
        const q = {
          order: orderMenu.value,
          partition: partition.value,
          key: key.value,
          text: text.value,
          field: condition.value,
          from: orderMenu.value === "offset" ? offset.value : orderMenu.value === "time" ? chosenTime() : "",
        };
        Object.assign(selected, q, {at: ""});
        if (location.hash !== linkTo(selected)) history.pushState(null, "", linkTo(selected));
        load();
      },
    },
    field("Show", orderMenu),
    offsetField,
    whenField,
    field("Partition", partition),
    field("Key is", key),
    field("Text contains", text),
    field("Field equals", condition),
    el("button", {className: "primary", textContent: "Search"}),
    formatMenu("Keys as", "key"),
    formatMenu("Values as", "value"),
  );

  let aborter = new AbortController();
  signal.addEventListener("abort", () => aborter.abort());
  const add = (records, first) => {
    list.hidden = downloads.hidden = !rows.childElementCount && !records.length;
    for (const r of records) rows[first ? "prepend" : "append"](...row({name: topic.name, id: listed.id}, r, produceIt, shownAs, fieldName()));
  };
  let readOn; // continues a list that has reached the end of the topic
  let reading = false; // whether a page is being added to the list
  // showNew leaves a tail alone, which finds the record by itself, and so does a forward search that has yet to reach it.
  function showNew() {
    if (selected.order === "newest") load(Math.max(pageSize, rows.childElementCount / 2 + 1));
    else readOn?.();
  }
  // update is the one place that notices that the rows no longer describe the topic.
  function update(current) {
    const isRecreated = topic.id && current.id && current.id !== topic.id && current.id !== listed?.id;
    topic = current;
    listPartitions(partition.value);
    if (!search) return; // the user may not read the topic

    const isTail = selected.order === "live";
    if (isRecreated) {
      if (isTail) clear(); // it goes on with the new topic by itself
      else load();
      return showNotes(["the topic was deleted and recreated, so its earlier records are no longer listed"]);
    }
    if (!listed || listed.id !== topic.id || reading) return;

    const partitions = selected.partition === "-1" ? topic.partitions : topic.partitions.slice(selected.partition).slice(0, 1);
    const hasGrown = !isTail && partitions.reduce((sum, p) => sum + p.high_watermark, 0) > listed.end;
    const hasShrunk = [...rows.children].some(({record: r}) => r && r.offset < topic.partitions[r.partition]?.log_start);
    const isInUse = list.matches(":focus-within") || rows.querySelector(".more:not([hidden])");
    const isShort = readOn && !isFiltered() && rows.childElementCount <= 2 * pageSize;
    if (selected.order !== "newest" && hasGrown) readOn?.();
    else if (hasGrown && isShort && !isInUse) return void load();

    const hasNewer = hasGrown && selected.order === "newest";
    const text = hasShrunk ? "Some of these records have since been deleted. " : hasNewer ? "The topic has newer records than this list. " : "";
    if (text === (outdated.firstChild?.textContent ?? "")) return;
    const refresh = () => {
      scrollTo(0, 0);
      status.focus({preventScroll: true});
      load();
    };
    replace(outdated, text, text && !isTail && button("Refresh", refresh, {className: "small", data: {k: "refresh"}}));
  }
  const isFiltered = () => selected.key || selected.text || selected.field;
  function clear() {
    rows.replaceChildren();
    outdated.replaceChildren();
    list.hidden = downloads.hidden = unlisted.hidden = true;
    listed = undefined;
  }
  async function load(wanted = pageSize) {
    aborter.abort();
    aborter = new AbortController();
    const loadSignal = aborter.signal;
    clear();
    readOn = undefined;
    reading = false;
    saved.replaceChildren();
    fieldHead.remove();
    fieldHead.textContent = fieldHead.title = fieldName();
    if (fieldName()) list.querySelector("th:last-child").before(fieldHead);
    controls.replaceChildren();
    foot.replaceChildren();
    notes.replaceChildren();
    search = {
      topic: topic.name,
      partition: selected.partition,
      key: selected.key,
      text: selected.text,
      field: selected.field,
      order: selected.order === "newest" ? "newest" : "oldest",
      from: selected.from,
      at: selected.at,
    };
    try {
      await (selected.order === "live" ? startTail(loadSignal) : browse(search, loadSignal, 0, 0, wanted));
    } catch (err) {
      fail(err);
    }
  }
  function fail(err) {
    if (err.name === "AbortError") return;
    reading = false;
    replace(status, failure(err));
    controls.replaceChildren();
  }
  // showNotes adds a response's notes. One that differs from a shown note only in its numbers replaces it. Counts of
  // records that could not be read are for one response, so they are added up.
  const showNotes = (texts = []) => {
    for (const text of texts) {
      const [, count, noun, what, example] = text.match(/^(\d+) (record|value)s? (.*?)(, such as .*)$/s) || [];
      const kind = what || text.replace(/(?<![/\d])\d[\d.hms]*/g, "").slice(0, 60);
      const note = [...notes.children].find(p => p.dataset.kind === kind) || notes.appendChild(el("p", {className: "warn", data: {kind}}));
      if (count) {
        note.total = (note.total || 0) + Number(count);
        note.example ||= example;
      }
      note.textContent = "Note: " + (count ? `${pluralize(note.total, noun)} ${what}${note.example}` : text) + ".";
    }
  };
  // readPage requests a page until it gets one, or an error that waiting cannot cure. A tail also waits for a deleted topic.
  async function readPage(query, loadSignal) {
    for (let pause = 500; ; pause = Math.min(5000, 2 * pause)) {
      try {
        const page = await request("records", {query, signal: loadSignal});
        while (selected.order === "live" && isPaused() && !loadSignal.aborted) await sleep(100);
        loadSignal.throwIfAborted();
        if (page.recreated) clear();
        // The later pages of a backward list add only older records.
        if (!listed || selected.order !== "newest") listed = {id: page.topic_id, end: page.end};
        return page;
      } catch (err) {
        if (!isTemporary(err) && !(err.status === 404 && selected.order === "live")) throw err;
        replace(status, failure(err), "Trying again…");
      }
      await sleep(pause);
      query = {...query, wait_ms: undefined}; // the error goes away as soon as the broker answers
    }
  }
  // browse adds one page. A request returns after a few seconds, so a search of a large topic takes several.
  async function browse(query, loadSignal, seen, found, wanted = pageSize) {
    const filtered = isFiltered();
    const progress = () => `${pluralize(found, "record")} found, ${num(seen)} scanned`;
    let page,
      stopped = false;
    status.textContent = "Reading…";
    const hadFocus = foot.matches(":focus-within");
    if (hadFocus) status.focus({preventScroll: true});
    foot.replaceChildren();
    readOn = undefined;
    reading = true;
    for (;;) {
      page = await readPage({...query, limit: Math.min(wanted, maxPageSize)}, loadSignal);
      if (page.recreated) seen = found = 0;
      add(page.records);
      showNotes(page.notes);
      query = {...query, at: page.next};
      seen += page.scanned;
      found += page.records.length;
      wanted -= page.records.length;
      if (!page.more || !wanted || stopped) break;
      status.textContent = `Searching: ${progress()} so far…`;
      if (!controls.firstChild)
        controls.append(
          button("Stop", () => {
            stopped = true;
            status.textContent = "Stopping…";
          }),
        );
    }
    status.textContent =
      !found && !page.more
        ? filtered
          ? `No matches in ${pluralize(seen, "record")}.`
          : "No records."
        : filtered
          ? `${progress()}${page.more ? " so far" : ""}.`
          : pluralize(found, "record") + (page.more ? "" : "; end of results") + ".";
    reading = false;
    const next = () => browse(query, loadSignal, seen, found).catch(fail);
    if (page.more) foot.append(button(filtered ? "Continue search" : "Show more", next));
    else readOn = next;
    if (controls.matches(":focus-within") || (hadFocus && status.matches(":focus"))) (foot.firstChild ?? status).focus({preventScroll: true});
    controls.replaceChildren();

    unlisted.hidden = !selected.at || Boolean(page.recreated);
    if (selected.at)
      replace(unlisted, "This list starts where a tail began, and leaves out earlier records. ", link(linkTo({...selected, at: ""}), "List them all"));
  }
  // startTail notes where the topic ends. The tail, its download and the link to its older records all start there.
  async function startTail(loadSignal) {
    status.textContent = "Reading…";
    const end = await readPage({...search, from: "latest", at: ""}, loadSignal);
    search = {...search, at: end.next};
    showNotes(end.notes);
    await follow({at: end.next, found: 0, began: Date.now()}, loadSignal);
  }
  async function follow(tail, loadSignal) {
    const resume = () => {
      aborter = new AbortController();
      follow(tail, aborter.signal).catch(fail);
    };
    const stop = () => {
      aborter.abort();
      status.textContent = `Stopped after ${pluralize(tail.found, "record")}.`;
      replace(controls, button("Resume", resume, {data: {k: "tail"}}));
    };
    replace(controls, button("Stop", stop, {data: {k: "tail"}}));
    for (;;) {
      const text = tail.found ? `${pluralize(tail.found, "record")} since ${time(tail.began).slice(11, 19)} ${zone(tail.began)}` : "Waiting for new records…";
      if (status.textContent !== text) status.replaceChildren(el("span", {className: "pulse"}), text);
      const page = await readPage({...search, at: tail.at, wait_ms: 15000, limit: 200}, loadSignal);
      tail.at = page.next;
      tail.found = (page.recreated ? 0 : tail.found) + page.records.length;
      add(page.records, true);
      // Notes on records that the tail has passed stay. The others describe the present, and come again if they still hold.
      notes.replaceChildren(...[...notes.children].filter(note => note.total || /was deleted|were deleted|now ends at/.test(note.textContent)));
      showNotes(page.notes);
      while (rows.childElementCount > 2 * maxRows) rows.lastChild.remove();
      unlisted.hidden = tail.found <= maxRows;
      if (!unlisted.hidden)
        replace(
          unlisted,
          `Only the newest ${num(maxRows)} records are listed, which leaves out ${num(tail.found - maxRows)}. A download has them all. `,
          link(linkTo({...selected, order: "oldest", at: search.at}), "List them from the start of the tail"),
        );
    }
  }
  const refusal = topic.internal
    ? "This is an internal topic, in which the brokers keep their own state. It cannot be read or changed here."
    : "You do not have permission to read this topic. A super user can grant it with logbook access allow.";
  if (!topic.may.read) return {view: el("section", {"aria-label": "Records"}, el("p", {className: "empty"}, refusal)), update, showNew: () => {}};
  load();
  const bar = el("div", {className: "progress"}, status, controls, downloads, outdated);
  return {view: el("section", {"aria-label": "Records"}, form, bar, saved, notes, unlisted, list, foot), update, showNew};
}
