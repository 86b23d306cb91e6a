// Draws the brokers and clients of one frame.

const epochColors = ["#cfe3ff", "#d6f5d6", "#ffe9b8", "#f3d3f5", "#d2f2f0", "#ffd9cc", "#e3dcff", "#eef0c0"];

/** A film and the live playground replace these to add their text and controls. */
const hooks = {
  /** Builds the name of a broker or a client. @type {(text: string) => HTMLElement} */
  buildName: (text) => element("h2", "name", text),
  /** @type {(message: Message) => HTMLElement[]} */
  messageActions: () => [],
  /** @type {(frame: Frame) => void} */
  drawCaption: () => {},
  /** Returns when the current step of a guide began, if there is one. @type {() => number | undefined} */
  stepStart: () => undefined,
};

/** @param {string} color @param {string} text */
const tag = (color, text) => element("span", `tag ${color}`, ...withTerms(text));
/** @param {string} text */
const help = (text) => element("span", "help", text);
/** Builds a client's view of one record. @param {string} color @param {string} value @param {(Node | string)[]} state */
const item = (color, value, ...state) => element("span", `item ${color}`, element("b", "", value), ...state);
/** @param {Frame} frame @param {string} value */
const isLost = (frame, value) => frame.writes?.some((w) => w.value === value && w.state === "lost");
/** @param {LogEvent} event */
const isVerdict = (event) => ["violation", "solved", "missed"].includes(event.kind);

/**
 * A box in the picture. Its part, such as "broker-2", identifies it to the arrows and the controls. It is rebuilt when state changes.
 * @typedef {{part: string, label: string, classes: unknown[], state: unknown, build: () => (Node | string)[]}} Card
 */

/** @param {HTMLElement} box @param {Card} card */
function drawCard(box, { part, label, classes, state, build }) {
  Object.assign(box, { className: classes.filter(Boolean).join(" "), ariaLabel: label });
  box.dataset.part = part;
  if (!update(box, [part, state], build)) return;
  for (const list of box.querySelectorAll(".log, .items")) list.scrollTo(list.scrollWidth, list.scrollHeight);
}

/** @param {string} id @param {Card[]} cards */
function drawCards(id, cards) {
  const parent = byId(id);
  update(parent, cards.length, () => cards.map(() => element("section", "")));
  for (const [i, box] of parent.querySelectorAll("section").entries()) drawCard(box, cards[i]);
}

/** The words that the narration uses for these faults and causes. @type {Record<string, string>} */
const plainWords = { isolated: "cut off", killed: "crashed", truncated: "deleted" };

/** @param {Broker} b */
const faultTags = (b) => [b.wiped ? "disk wiped" : b.down, ...(b.faults ?? [])].flatMap((fault) => (fault ? tag("fault", plainWords[fault] ?? fault) : []));

/** @param {Frame} frame @param {Broker} b @param {number} id */
function roleTags(frame, b, id) {
  const isr = frame.brokers[frame.leader - 1]?.isr;
  if (b.down) return [];
  if (frame.leader === id && frame.stall && frame.controller?.state === "no quorum") return [tag("doubt", "leader, stalled")];
  if (b.role === "leader") return [frame.leader === id ? tag("leads", "leader") : tag("doubt", "stale leader")];
  if (b.role === "follower") return [isr && !isr.includes(id) ? tag("doubt", "out of sync") : tag("pending", "follower")];
  if (frame.stall?.error === "UNKNOWN_TOPIC_OR_PARTITION") return [tag("doubt", "no topic")];
  const isStranded = frame.controller?.state === "no quorum" || b.faults?.includes("isolated");
  return [tag("doubt", b.isr ? "no leader" : (b.problem ?? (isStranded ? "no controller" : "starting")))];
}

/** Returns what a broker believes about the partition, where the picture does not already show it. @param {Frame} frame @param {Broker} b @param {number} id */
function beliefs(frame, b, id) {
  if (b.down || !b.isr) return [];
  const follows = b.role === "follower";
  const lines = [
    follows ? b.leader !== frame.leader && `follows ${b.leader}` : `in sync: ${b.isr.join(" ")}`,
    !follows && b.eligible && `ELR: ${b.eligible.join(" ")}`,
    b.epoch > 0 && (id === frame.leader || b.epoch !== frame.brokers[frame.leader - 1]?.epoch) && `epoch ${b.epoch}`,
    b.unsynced && `${b.unsynced} not fsynced`,
    b.problem,
  ];
  return lines.flatMap((line) => line || []);
}

/** @param {Frame} frame @param {Broker} b */
function buildLog(frame, b) {
  const { log = [], start = 0, unsynced = 0, removed = [] } = b;
  const leader = frame.brokers[frame.leader - 1];
  const showEpochs = frame.brokers.some((other) => other.log?.some((r) => r.epoch > 0));
  const cells = log.map((r, i) => {
    const cell = element("div", "record", element("b", "", r.value), `${start + i}${showEpochs ? ` e${r.epoch}` : ""}`);
    const onLeader = leader?.log?.[start + i - (leader.start ?? 0)];
    cell.style.backgroundColor = epochColors[r.epoch % epochColors.length];
    cell.title = `offset ${start + i}, leader epoch ${r.epoch}`;
    cell.classList.toggle("unsynced", i >= log.length - unsynced);
    cell.classList.toggle("wrong", Boolean(isLost(frame, r.value) || (onLeader && onLeader.value !== r.value)));
    return cell;
  });
  if (!b.down && b.role && log.length) cells.splice(b.hw - start, 0, element("div", "marker", ...withTerms("HW")));
  if (!log.length) cells.push(help("empty log"));
  for (const r of removed)
    cells.push(element("div", `record removed ${isLost(frame, r.value) ? "lost" : ""}`, element("b", "", r.value), plainWords[r.cause ?? ""] ?? r.cause ?? ""));
  return cells;
}

/** @param {Frame} frame @param {Broker} b @param {number} id @returns {Card} */
const replicaCard = (frame, b, id) => ({
  part: `broker-${id}`,
  label: `Broker ${id}`,
  classes: ["row", b.down && "down", frame.leader === id && "leading"],
  state: [frame.leader, frame.brokers, frame.writes, frame.stall, frame.controller],
  build: () => [
    element("div", "bar", hooks.buildName(`Broker ${id}`), ...roleTags(frame, b, id), ...faultTags(b)),
    element("div", "log", ...buildLog(frame, b)),
    element("div", "belief", ...beliefs(frame, b, id).map((line) => element("span", "", ...withTerms(line)))),
  ],
});

/** Draws one line with the brokers that have no replica, and the controller's state. @param {Frame} frame */
function drawQuorum({ brokers, controller }) {
  update(byId("quorum"), [brokers.map((b) => b.replica || [b.down, b.wiped, b.faults]), controller], () => {
    const voters = brokers.flatMap((b, i) => {
      if (b.replica) return [];
      const voter = element("span", `voter ${b.down ? "down" : ""}`, hooks.buildName(`Broker ${i + 1}`), ...faultTags(b));
      voter.dataset.part = `broker-${i + 1}`;
      return Object.assign(voter, { role: "group", ariaLabel: `Broker ${i + 1}`, title: "This broker also votes for the controller" });
    });
    if (!controller) return voters;
    const [color, text] = {
      active: ["", `broker ${controller.active}`],
      electing: ["doubt", "being elected"],
      "no quorum": ["fault", `no quorum (${controller.reachable} of ${controller.voters})`],
    }[controller.state];
    return [...voters, element("span", `election ${color}`, ...withTerms(`controller: ${text}`))];
  });
}

/** @param {Write} w @param {boolean} app whether the run is an application incident, which does not track the high watermark */
function buildWrite(w, app) {
  const { value, state, acknowledged, attempts = 1 } = w;
  if (state === "lost") return item("lost", value, `${acknowledged ? "acknowledged" : "committed"}, then LOST`);
  if (attempts > 1) return item(acknowledged ? "acknowledged" : "doubt", value, `sent ${attempts === 2 ? "twice" : `${attempts} times`}`);
  if (!acknowledged) return item(state === "committed" ? "doubt" : state, value, { committed: "committed, no ack", pending: "waiting" }[state] ?? state);
  if (state !== "committed" && !app) return item("doubt", value, "acknowledged, not committed");
  return item("acknowledged", value, element("span", "usual", "acknowledged"), element("span", "tick", "✓"));
}

/** @param {Frame} frame @returns {Card} */
const producerCard = ({ writes = [], app }) => ({
  part: "producer",
  label: "Producer",
  classes: ["client"],
  state: [writes, app?.losingAck],
  build: () => [
    element("div", "bar", hooks.buildName("Producer")),
    help(app ? "sends orders" : "writes records"),
    element(
      "div",
      `items ${app ? "tiles" : ""}`,
      ...writes.map((w) => buildWrite(w, Boolean(app))),
      ...(app?.losingAck ? [item("fault", "!", "next ack is lost")] : []),
    ),
  ],
});

/** @param {Frame} frame @returns {Card} */
function consumerCard(frame) {
  const read = (frame.consumed ?? []).map((value) => ({ value, lost: isLost(frame, value) }));
  const buildItems = () => read.map(({ value, lost }) => (lost ? item("lost", value, "read, then LOST") : item("leads", value, "read")));
  return {
    part: "consumer",
    label: "Consumer",
    classes: ["client"],
    state: read,
    build: () => [element("div", "bar", element("h2", "name", "Consumer")), help("reads records"), element("div", "items", ...buildItems())],
  };
}

/** @param {Frame} frame */
function drawFrame(frame) {
  const { app, brokers } = frame;
  byId("picture").classList.toggle("app", Boolean(app));
  drawCard(byId("producer"), producerCard(frame));
  drawCards("rows", app ? app.partitions.map(partitionCard) : brokers.flatMap((b, i) => (b.replica ? replicaCard(frame, b, i + 1) : [])));
  drawCards("consumers", app ? app.consumers.flatMap((c, i) => (i === 0 || c.state !== "off" ? memberCard(c, i + 1) : [])) : [consumerCard(frame)]);
  drawQuorum(frame);
}

/** @param {{kind: string, text: string}[]} verdicts */
function drawVerdicts(verdicts) {
  /** @type {Record<string, string>} */
  const signs = { violation: "✕ ", solved: "✓ " };
  update(byId("verdict"), verdicts, () => verdicts.map(({ kind, text }) => element("p", `banner ${kind}`, signs[kind] ?? "", ...prose(text))));
}
