// Plays a finished run, without WebAssembly.

/** Converts a recorded run's changes to one partition into full snapshots. @param {SimFilm} source @param {number} partition */
function buildFrames(source, partition) {
  /** @type {Broker[]} */
  let brokers = Array.from({ length: source.brokers }, () => ({ replica: false, role: "", leader: 0, epoch: 0, hw: 0 }));
  /** Each record's leader epoch, taken from the first replica that stores it. @type {Record<string, number>} */
  const epochs = {};
  const changes = [...source.processes, ...source.replicas.filter((r) => r.partition === partition)].sort((a, b) => a.at - b.at);
  return changes.map((change) => {
    const b = { ...brokers[change.broker - 1] };
    if ("up" in change) {
      const cut = change.cut && (change.cut.length === source.brokers - 1 ? "isolated" : `cannot reach ${change.cut}`);
      b.down = change.up ? "" : "crashed";
      b.faults = [cut, change.paused && "paused", change.failing && "disk errors"].flatMap((fault) => fault || []);
    } else {
      const { role, leader, epoch, hw, start, problem, more = [] } = change;
      for (const value of more) epochs[value] ??= epoch;
      const log = [...(b.log ?? []).slice(0, change.keep), ...more.map((value) => ({ value, epoch: epochs[value] }))];
      const gone = [...(b.removed ?? []), ...(b.log ?? []).slice(change.keep)].filter((r) => !more.includes(r.value));
      const removed = gone.slice(-3).map((r) => ({ ...r, cause: "removed" }));
      Object.assign(b, { replica: true, role, leader, epoch, hw, start, problem, isr: change.in_sync, log, removed });
    }
    brokers = brokers.with(change.broker - 1, b);
    const newest = Math.max(...brokers.map((o) => (o.role === "leader" ? o.epoch : 0)));
    return { at: change.at / 1000, brokers, leader: 1 + brokers.findIndex((o) => !o.down && o.role === "leader" && o.epoch === newest) };
  });
}

/** @param {SimFilm} source @param {number} partition */
function showPartition(source, partition) {
  const messages = source.messages
    .filter((row) => row[5] < 0 || row[5] === partition)
    .map(([at, arrived, from, to, kind, , text, fields], i) => ({
      id: i + 1,
      at: at / 1000,
      until: arrived < 0 ? at / 1000 + 50 : arrived / 1000,
      from,
      to,
      class: { records: "records", fetch: source.texts[text] === "diverging" ? "fetch" : "idle" }[source.texts[kind]] ?? "controller",
      text: source.texts[text],
      fields: source.texts[fields],
      fate: arrived < 0 ? "dropped" : "",
    }));
  const events = (source.events ?? []).filter((e) => e.partition < 0 || e.partition === partition).map((e) => ({ ...e, at: e.at / 1000 }));
  timeline.append({ frames: buildFrames(source, partition), messages, events, end: source.end / 1000 }, true);
  timeline.draw();
}

/** @param {Frame} frame */
hooks.drawCaption = (frame) => {
  const past = timeline.recording.events.filter((e) => e.at <= timeline.now);
  const text = past.findLast((e) => !isVerdict(e))?.text ?? "Press Play. Each row shows one broker's own view of the partition.";
  update(byId("narration"), text, () => prose(text));
  drawVerdicts(frame.verdict ? [frame.verdict] : past.filter(isVerdict).slice(-1));
};

if ("frames" in film) {
  timeline.append(film, true);
} else {
  const source = film;
  const select = document.createElement("select");
  const focus = ["violation", "leads", "write"].map((kind) => source.events?.find((e) => e.kind === kind)).find(Boolean);
  select.ariaLabel = "Partition";
  select.append(...source.partitions.map((name) => new Option(name, name, false, focus?.text.includes(name))));
  select.onchange = () => showPartition(source, select.selectedIndex);
  byId("header").append(select);
  byId("picture").classList.add("no-clients");
  showPartition(source, select.selectedIndex);
}
// A URL fragment such as #t=1.5 opens the recording at that second.
timeline.seek(1000 * Number(/[#&]t=([\d.]+)/.exec(location.hash)?.[1]) || 0);
