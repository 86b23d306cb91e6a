// Draws a recording at one point in time. Text reaches the page only as text nodes, never as HTML.

const epochColors = ["#cfe3ff", "#d6f5d6", "#ffe9b8", "#f3d3f5", "#d2f2f0", "#ffd9cc", "#e3dcff", "#eef0c0"];

/** The live playground replaces these to add its controls. */
const hooks = {
  /** @type {(broker: Broker, id: number) => HTMLElement[]} */
  brokerActions: () => [],
  /** @type {(message: Message) => HTMLElement[]} */
  messageActions: () => [],
  /** @type {(frame: Frame) => void} */
  afterDraw: () => {},
};

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @param {string} id */
const input = (id) => /** @type {HTMLInputElement} */ (byId(id));
/** @param {number} ms */
const formatTime = (ms) => `${(ms / 1000).toFixed(3)} s`;

/** @param {string} name @param {string} className @param {(Node | string)[]} children */
function element(name, className, ...children) {
  const e = document.createElement(name);
  e.className = className;
  e.append(...children);
  return e;
}

/** @param {string} color @param {string} text */
const tag = (color, text) => element("span", `tag ${color}`, text);

/** @type {WeakMap<Element, string>} */
const drawnState = new WeakMap();

/**
 * Rebuilds an element's children if state has changed, and reports whether it did. Keyboard focus keeps its position.
 * @param {Element} parent @param {unknown} state @param {() => (Node | string)[]} build
 */
function update(parent, state, build) {
  const key = JSON.stringify(state ?? null);
  if (drawnState.get(parent) === key) return false;
  drawnState.set(parent, key);
  const focused = [...parent.querySelectorAll("button")].findIndex((b) => b.matches(":focus"));
  parent.replaceChildren(...build());
  parent.querySelectorAll("button")[focused]?.focus({ preventScroll: true });
  return true;
}

/** @param {Frame} frame @param {string} value */
const isLost = (frame, value) => frame.writes?.some((w) => w.value === value && w.state === "lost");

/** @param {Frame} frame @param {Broker} b @param {number} id */
function buildHeading(frame, b, id) {
  const parts = [element("h2", "", `Broker ${id}`)];
  const isr = frame.brokers[frame.leader - 1]?.isr;
  if (b.down) parts.push(tag("fault", `down: ${b.down}`));
  else if (!b.replica) parts.push(element("span", "help", "no replica"));
  else if (b.role === "leader") parts.push(frame.leader === id ? tag("leads", "leader") : tag("doubt", "stale leader"));
  else if (b.role === "follower") parts.push(isr && !isr.includes(id) ? tag("doubt", "follower, out of ISR") : tag("pending", "follower"));
  else parts.push(tag("doubt", b.isr ? "no leader" : "starting"));
  for (const fault of b.faults ?? []) parts.push(tag("fault", fault));
  if (b.controller) parts.push(tag("pending", "controller"));
  if (!b.down && b.isr) {
    const belief = [`leader ${b.leader || "none"}`, `epoch ${b.epoch}`, `ISR [${b.isr}]`, b.eligible && `ELR [${b.eligible}]`, `HW ${b.hw}`, b.problem];
    parts.push(element("span", "help belief", belief.filter(Boolean).join(" · ")));
  }
  return parts;
}

/** @param {Frame} frame @param {Broker} b */
function buildLog(frame, b) {
  const { log = [], start = 0, unsynced = 0, removed = [] } = b;
  const leader = frame.brokers[frame.leader - 1];
  const cells = log.map((r, i) => {
    const cell = element("div", "record", element("b", "", r.value), `${start + i} · e${r.epoch}`);
    const onLeader = leader?.log?.[start + i - (leader.start ?? 0)];
    cell.style.backgroundColor = epochColors[r.epoch % epochColors.length];
    cell.classList.toggle("unsynced", i >= log.length - unsynced);
    cell.classList.toggle("wrong", Boolean(isLost(frame, r.value) || (onLeader && onLeader.value !== r.value)));
    return cell;
  });
  if (!b.down && b.role) cells.splice(b.hw - start, 0, element("div", "watermark"));
  if (!log.length) cells.push(element("span", "help", "\u00a0empty log"));
  if (unsynced) cells.push(element("span", "help", `${unsynced} not fsynced`));
  for (const r of removed) cells.push(element("div", `record removed ${isLost(frame, r.value) ? "lost" : ""}`, element("b", "", r.value), r.cause ?? ""));
  return cells;
}

/** @param {Frame} frame */
function drawFrame(frame) {
  const buildRow = () => element("section", "", element("div", "bar"), element("div", "log"), element("div", "bar actions"));
  update(byId("brokers"), frame.brokers.length, () => frame.brokers.map(buildRow));
  frame.brokers.forEach((b, i) => {
    const row = byId("brokers").children[i];
    const [heading, log, actions] = row.children;
    row.className = ["broker", b.replica && "replica", b.down && "down", frame.leader === i + 1 && "leading"].filter(Boolean).join(" ");
    row.ariaLabel = `Broker ${i + 1}`;
    heading.replaceChildren(...buildHeading(frame, b, i + 1));
    log.toggleAttribute("hidden", !b.replica);
    log.replaceChildren(...buildLog(frame, b));
    log.scrollLeft = log.scrollWidth;
    update(actions, [b.down, b.faults], () => hooks.brokerActions(b, i + 1));
  });
  const writes = (frame.writes ?? []).map((w) => {
    let state = w.state;
    if (w.state === "lost") state = `${w.acknowledged ? "acknowledged" : "committed"}, LOST`;
    if (w.state === "committed" && !w.acknowledged) state = "committed, no ack";
    return Object.assign(tag(w.state, `${w.value}: ${state}`), { title: `acks=${w.acks}` });
  });
  byId("writes").replaceChildren(...(writes.length ? writes : [element("span", "help", "no writes yet")]));
  byId("consumed").replaceChildren(...(frame.consumed ?? []).map((v) => (isLost(frame, v) ? tag("lost", `read ${v}, now lost`) : tag("", `read ${v}`))));
}

/** Draws an arc from each follower to its leader, and the messages in flight. @param {Frame} frame @param {Message[]} messages @param {number} now */
function drawNetwork(frame, messages, now) {
  const width = byId("lane").offsetWidth;
  const centers = [...byId("brokers").querySelectorAll("section")].map((row) => row.offsetTop + row.offsetHeight / 2);
  /** @param {number} from @param {number} to */
  const arc = (from, to) => ({ y: centers[from - 1], height: centers[to - 1] - centers[from - 1], bulge: width * (1 - 0.6 / Math.abs(from - to)) });
  const links = frame.brokers.flatMap((b, i) => {
    if (b.down || b.role !== "follower") return [];
    return { ...arc(i + 1, b.leader), broken: [b, frame.brokers[b.leader - 1]].some((end) => end.down || end.faults?.includes("isolated")) };
  });
  update(byId("wires"), links, () =>
    links.map(({ y, height, bulge, broken }) => {
      const path = document.createElementNS(byId("wires").namespaceURI, "path");
      path.setAttribute("d", `M${width} ${y} a${bulge} ${Math.abs(height) / 2} 0 0 ${height < 0 ? 1 : 0} 0 ${height}`);
      path.classList.toggle("broken", broken);
      return path;
    }),
  );
  update(byId("flights"), messages, () =>
    messages.map((m) => {
      const label = m.class === "idle" && m.fate !== "held" ? [] : [`${m.text} ${m.to > m.from ? "↓" : "↑"}`];
      const pill = element("div", `flight ${m.class} ${m.fate ?? ""}`, ...label);
      pill.onclick = () => {
        timeline.pause();
        byId(`message-${m.id}`)?.scrollIntoView({ block: "nearest" });
      };
      return pill;
    }),
  );
  byId("flights")
    .querySelectorAll("div")
    .forEach((pill, i) => {
      const m = messages[i];
      const { y, height, bulge } = arc(m.from, m.to);
      const progress = m.fate === "held" ? 0.5 : ((now - m.at) / (m.until - m.at)) * (m.fate === "dropped" ? 0.5 : 1);
      const angle = Math.PI * (0.2 + 0.7 * progress);
      pill.style.left = `${width - bulge * Math.sin(angle)}px`;
      pill.style.top = `${y + (height * (1 - Math.cos(angle))) / 2}px`;
    });
}

/** @param {Message[]} messages */
function drawMessageList(messages) {
  update(byId("messages"), messages, () => {
    if (!messages.length) return [element("p", "help", "Pause or step to catch a message.")];
    return messages.map((m) => {
      const title = element("b", "", `${m.from} → ${m.to}: ${m.text}${m.fate ? ` (${m.fate})` : ""}`);
      const fields = Object.entries(JSON.parse(m.fields || "{}")).map(([name, v]) => `${name}: ${typeof v === "object" ? JSON.stringify(v) : v}`);
      const row = element("div", "", element("div", "bar actions", title, ...hooks.messageActions(m)), element("p", "help", fields.join(" · ")));
      return Object.assign(row, { id: `message-${m.id}` });
    });
  });
}

/** @param {Recording} recording @param {number} now */
function drawEvents({ events, end }, now) {
  const past = events.filter((e) => e.at <= now);
  const changed = update(byId("events"), past, () =>
    past.map((e) => {
      const line = element("button", e.kind, element("time", "", formatTime(e.at)), e.text);
      line.onclick = () => timeline.seek(e.at);
      return line;
    }),
  );
  if (changed) byId("events").scrollTop = byId("events").scrollHeight;
  const banners = past.filter((e) => e.kind === "violation" || e.kind === "solved").slice(-2);
  update(byId("banners"), banners, () => banners.map((e) => element("p", `banner ${e.kind}`, e.text)));
  const marks = events.map((e) => ({ kind: e.kind, left: `${((100 * e.at) / end).toFixed(1)}%` }));
  update(byId("marks"), marks, () => marks.map(({ kind, left }) => Object.assign(element("i", kind), { style: `left:${left}` })));
}
