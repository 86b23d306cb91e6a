// Draws the arrows between the boxes of the picture, and the messages on them. Positions are in pixels from the picture's corner.

/** @typedef {{left: number, right: number, top: number, bottom: number, y: number}} Box */
/** An SVG path, and the point and direction in which it ends. @typedef {{path: string, x: number, y: number, angle: number}} Route */
/** @typedef {Route & {classes: string, crossed?: boolean}} Wire */
/** The messages in one direction between a client and a row. @typedef {{client: string, row: string, forward: boolean, messages: ClientMessage[]}} Exchange */

const stackedLayout = matchMedia("(max-width: 680px)"); // as in style.css

/** @param {Element | null} e @returns {Box | undefined} */
function measure(e) {
  if (!e?.clientWidth) return undefined;
  const [r, origin] = [e.getBoundingClientRect(), byId("picture").getBoundingClientRect()];
  const [top, bottom] = [r.top - origin.top, r.bottom - origin.top];
  return { left: r.left - origin.left, right: r.right - origin.left, top, bottom, y: (top + bottom) / 2 };
}

/** @param {string} part */
const measurePart = (part) => measure(byId("picture").querySelector(`[data-part="${part}"]`));

/** Routes an arrow through points. @param {number[][]} points @returns {Route} */
function polyline(points) {
  const [[x0, y0], [x, y]] = points.slice(-2);
  return { path: `M${points.join(" L")}`, x, y, angle: Math.atan2(y - y0, x - x0) };
}

/**
 * Routes an arrow between a client and a row, and returns it with the height of its label. Forward is the direction in which records flow.
 * @param {string} client @param {string} part @param {boolean} forward
 */
function routeClient(client, part, forward) {
  const [card, row] = [measurePart(client), measurePart(part)];
  if (!card || !row) return undefined;
  const producer = client === "producer";
  const shift = forward ? -6 : 6;
  /** From the client to the row. @type {number[][]} */
  let points;
  if (stackedLayout.matches) {
    const [edge, side] = client === "consumer-2" ? [row.right + 2, 1] : [row.left - 2, -1];
    const x = edge + side * (forward === producer ? 11 : 19);
    const y = row.y + (producer ? -12 : 14) + shift;
    points = [
      [x, producer ? card.bottom + 2 : card.top - 2],
      [x, y],
      [edge, y],
    ];
  } else {
    const middle = (Math.max(card.top, row.top) + Math.min(card.bottom, row.bottom)) / 2;
    /** @param {Box} box */
    const within = (box) => Math.max(box.top + 28, Math.min(middle, box.bottom - 28)) + shift;
    points = [
      [producer ? card.right + 4 : card.left - 4, within(card)],
      [producer ? row.left - 4 : row.right + 4, within(row)],
    ];
  }
  const labelY = (forward ? Math.min : Math.max)(points[0][1], points[1][1]);
  return { ...polyline(forward === producer ? points : points.toReversed()), labelY };
}

/**
 * Returns the partition at which to draw a commit or its error, which really go to the group's coordinator: the nearest
 * one in the consumer's last batch.
 * @param {ClientMessage} m @param {ClientMessage[]} past
 */
function findCommitRow(m, past) {
  const reads = past.filter((old) => old.client === m.client && old.class === "read" && old.at < m.at);
  const partitions = reads.filter((read) => read.at === reads.at(-1)?.at).map((read) => read.partition ?? 0);
  return partitions.sort().at(m.client === "consumer-1" ? 0 : -1) ?? 0;
}

/**
 * Returns the client messages after since that stay on screen: all of them in a guide, and otherwise each client's latest.
 * @param {Frame} frame @param {ClientMessage[]} past @param {number} since
 */
function findExchanges(frame, past, since) {
  let shown = past.filter((m) => m.at > since);
  if (hooks.stepStart() === undefined) {
    const supersedes = (/** @type {ClientMessage} */ later, /** @type {ClientMessage} */ m) =>
      later.client === m.client && (later.request === m.request || later.class === "produce");
    shown = shown.slice(-20).filter((m, i, all) => !all.slice(i + 1).some((later) => supersedes(later, m)));
  }
  /** @type {Map<string, Exchange>} */
  const exchanges = new Map();
  for (const m of shown) {
    const row = frame.app ? `partition-${m.partition ?? findCommitRow(m, past)}` : `broker-${m.broker}`;
    const forward = m.request === (m.client === "producer");
    const key = `${m.client} ${row} ${forward}`;
    exchanges.set(key, { client: m.client, row, forward, messages: [...(exchanges.get(key)?.messages ?? []), m] });
  }
  return [...exchanges.values()].sort((a, b) => Number(b.forward) - Number(a.forward));
}

/** Sums up an exchange, such as "write a b" or "ack b lost". @param {ClientMessage[]} messages */
function describeExchange(messages) {
  const last = messages[messages.length - 1];
  const alike = messages.filter((m) => m.class === last.class && m.fate === last.fate);
  const values = alike.flatMap((m) => m.text.replace(/^ack /, "").split(" "));
  const list = values.length > 6 ? `… ${values.slice(-5).join(" ")}` : values.join(" ");
  const [color, text] = {
    produce: ["leads", `write ${list}`],
    ack: ["acknowledged", `ack ${list}`],
    read: ["leads", `read ${list}`],
    commit: ["leads", last.text],
    group: ["pending", last.text],
    error: ["fault", last.text],
  }[last.class];
  return last.fate ? { color: "fault", text: `${text}: lost` } : { color, text };
}

/** Labels the clients' arrows, and returns the arrows. @param {Frame} frame @param {Exchange[]} exchanges @param {number} now @returns {Wire[]} */
function drawExchanges(frame, exchanges, now) {
  for (const lane of ["requests", "reads"]) {
    const own = exchanges.filter((e) => (e.client === "producer") === (lane === "requests"));
    const notes = own.map((e) => ({ ...describeExchange(e.messages), forward: e.forward, second: e.client === "consumer-2" }));
    const changed = update(byId(lane), notes, () =>
      notes.map(({ color, text, forward, second }) => {
        const parts = withTerms(text);
        const note = element("span", `note ${color} ${forward ? "above" : ""} ${second ? "second" : ""} ${text.includes("_") ? "code" : ""}`, ...parts);
        for (const e of [note, ...note.children]) {
          if (!e.children.length) e.replaceChildren(...(e.textContent ?? "").split(/(?<=_)/).flatMap((word) => [word, element("wbr", "")]));
        }
        note.dataset.arrow = forward ? "↓" : "↑";
        return note;
      }),
    );
    const labels = own.map((e, i) => {
      const note = /** @type {HTMLElement} */ (byId(lane).children[i]);
      if (changed) note.classList.toggle("fresh", timeline.playing && e.messages.some((m) => now < m.until));
      return { note, top: (routeClient(e.client, e.row, e.forward)?.labelY ?? 0) - (e.forward ? note.offsetHeight : 0) };
    });
    let free = Number.NEGATIVE_INFINITY; // where arrows cross, a label moves down to clear the one before it
    for (const { note, top } of labels.sort((a, b) => a.top - b.top)) {
      note.style.top = `${Math.max(top, free)}px`;
      free = Math.max(top, free) + note.offsetHeight;
    }
  }
  const wires = exchanges.flatMap(({ client, row, forward, messages }) => {
    const route = routeClient(client, row, forward);
    const crossed = Boolean(messages.at(-1)?.fate);
    return route ? { ...route, crossed, classes: `${describeExchange(messages).color} ${crossed ? "broken" : ""}` } : [];
  });
  // A client that is not sending anything keeps a faint arrow to the rows that it would use.
  const connections = frame.app?.partitions.flatMap((p, i) => ["producer", `consumer-${p.owner}`].map((client) => [client, `partition-${i}`]));
  for (const [client, row] of connections ?? ["producer", "consumer"].map((client) => [client, `broker-${frame.leader}`])) {
    const busy = exchanges.some((e) => e.client === client && (!frame.app || (e.row === row && e.forward)));
    const route = !busy && routeClient(client, row, true);
    if (route) wires.unshift({ ...route, crossed: false, classes: "quiet" });
  }
  return wires;
}

/** Returns the arc beside the brokers that joins two of them. @param {number} from @param {number} to */
function findArc(from, to) {
  const [a, b, cluster] = [measurePart(`broker-${from}`), measurePart(`broker-${to}`), measure(byId("cluster"))];
  if (!a || !b || !cluster) return undefined;
  const inset = Math.sign(b.y - a.y) * 0.22 * (a.bottom - a.top);
  return { x: cluster.right + 2, from: a.y + inset, to: b.y, bulge: Math.abs(from - to) > 1 ? 23 : 14 };
}

/** Returns an arrow from each follower's leader to the follower. @param {Frame} frame @returns {Wire[]} */
const replicationWires = (frame) =>
  frame.brokers.flatMap((b, i) => {
    const arc = !b.down && b.role === "follower" && findArc(b.leader, i + 1);
    if (!arc) return [];
    const { x, from, to, bulge } = arc;
    const crossed = [b, frame.brokers[b.leader - 1]].some((end) => end.down || end.faults?.includes("isolated"));
    const turn = Math.sign(to - from) * 9;
    const path = `M${x},${from} H${x + bulge - 9} q9,0 9,${turn} V${to - turn} q0,${turn} -9,${turn} H${x}`;
    return { path, x, y: to, angle: Math.PI, crossed, classes: crossed ? "fault broken" : "" };
  });

/** @param {Wire[]} wires */
function drawWires(wires) {
  /** @param {string} name @param {Record<string, string>} attributes @param {Element[]} children */
  function shape(name, attributes, ...children) {
    const e = document.createElementNS(byId("wires").namespaceURI, name);
    for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
    e.append(...children);
    return e;
  }
  update(byId("wires"), wires, () =>
    wires.map(({ path, x, y, angle, classes, crossed }) => {
      const head = { d: crossed ? "M-9,-4 l8,8 m0,-8 l-8,8" : "M-5,-4 L0,0 L-5,4", transform: `translate(${x} ${y}) rotate(${(angle * 180) / Math.PI})` };
      return shape("g", { class: classes }, shape("path", { d: path }), shape("path", head));
    }),
  );
}

/** Returns a message's label. Of three or more records, it names the first and the last. @param {Message} m */
const shortLabel = (m) => (m.class === "records" ? m.text.replace(/ .+ /, "…") : m.text);

/** Draws the messages in flight between brokers, and the records that have been delivered. @param {Message[]} flying @param {Message[]} delivered @param {number} now */
function drawFlights(flying, delivered, now) {
  const messages = [...flying, ...delivered];
  update(byId("flights"), [flying, delivered], () =>
    messages.map((m) => {
      if (delivered.includes(m)) return element("div", "flight delivered", element("small", "", "copy "), shortLabel(m));
      const label = m.class === "idle" && m.fate !== "held" ? [] : [`${shortLabel(m)} ${m.to > m.from ? "↓" : "↑"}`];
      const pill = element("div", `flight ${m.class} ${m.fate ?? ""}`, ...label);
      pill.onclick = () => {
        byId("inspector").hidden = false;
        timeline.pause();
        byId(`message-${m.id}`)?.scrollIntoView({ block: "nearest" });
      };
      return pill;
    }),
  );
  for (const [i, pill] of byId("flights").querySelectorAll("div").entries()) {
    const m = messages[i];
    const arc = findArc(m.from, m.to);
    pill.hidden = !arc;
    if (!arc) continue;
    let progress = m.fate === "held" || reducedMotion.matches ? 0.5 : ((now - m.at) / (m.until - m.at)) * (m.fate === "dropped" ? 0.5 : 1);
    if (i >= flying.length) progress = stackedLayout.matches ? 1 - 18 / Math.abs(arc.to - arc.from) : 1;
    const half = pill.offsetWidth / 2;
    const x = arc.x + (i >= flying.length && !stackedLayout.matches ? 28 + half : Math.max(arc.bulge, half));
    pill.style.left = `${Math.min(x, byId("picture").offsetWidth + 6 - half)}px`;
    pill.style.top = `${arc.from + (arc.to - arc.from) * (i < flying.length ? 0.3 + 0.7 * progress : progress)}px`;
  }
}

/** Unless the inspector is open, a guide draws only the messages that carry records, and a free run omits empty fetches. @param {Message} m */
const isDrawn = (m) => !byId("inspector").hidden || m.class === "records" || m.fate === "held" || (m.class !== "idle" && hooks.stepStart() === undefined);

/** @param {Frame} frame @param {Required<Recording>} recording @param {Message[]} flying @param {number} now */
function drawNetwork(frame, recording, flying, now) {
  const since = hooks.stepStart() ?? recording.events.findLast((e) => e.at <= now && e.kind === "fault")?.at ?? -1;
  const past = recording.clientMessages.filter((m) => m.at <= now);
  drawWires([...drawExchanges(frame, findExchanges(frame, past, since), now), ...replicationWires(frame)]);
  const visible = flying.filter(isDrawn);
  const copies = recording.messages.filter((m) => m.class === "records" && !m.fate && since < m.until && m.until <= now);
  const delivered = frame.brokers.flatMap((b, i) => {
    const m = copies.findLast((copy) => copy.to === i + 1);
    const stored = m && b.role === "follower" && b.leader === m.from && b.log?.some((r) => r.value === m.text.split(" ").at(-1));
    return stored && !visible.some((other) => other.class !== "idle" && [other.from, other.to].includes(m.to)) ? m : [];
  });
  drawFlights(visible, delivered, now);
}
