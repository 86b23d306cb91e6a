// Draws the partitions and the consumer group of an application incident.

/** @param {AppPartition} p */
function buildOrders({ log, committed }) {
  const cells = log.map(({ value, processed, problem }, offset) => {
    const state = problem === "repeated" ? `${processed} times` : (problem ?? `${offset}${processed ? " ✓" : ""}`);
    const cell = element("div", `record ${processed ? "done" : ""} ${problem ? "wrong" : ""}`, element("b", "", value), state);
    return Object.assign(cell, { title: `offset ${offset}, processed ${processed === 1 ? "once" : `${processed} times`}` });
  });
  if (!log.length) return [help("empty log")];
  const label = element("span", "", ...withTerms(`committed offset ${committed}`));
  return cells.toSpliced(committed, 0, element("div", `bookmark ${committed > 2 ? "late" : ""}`, label));
}

/** @param {AppPartition} p @param {number} index @returns {Card} */
const partitionCard = (p, index) => ({
  part: `partition-${index}`,
  label: `Partition ${index}`,
  classes: ["row", !p.leader && "down"],
  state: p,
  build: () => [
    element(
      "div",
      "bar",
      element("h2", "name", ...withTerms(`Partition ${index}`)),
      p.leader ? help(`on broker ${p.leader}`) : tag("fault", "no leader"),
      tag(p.lag ? "doubt" : "pending", `lag ${p.lag}`),
    ),
    element("div", "log", ...buildOrders(p)),
  ],
});

/** @param {AppConsumer} c @param {number} id @returns {Card} */
function memberCard(c, id) {
  /** @type {Record<string, [string, string]>} */
  const states = { off: ["pending", "not started"], crashed: ["fault", "crashed"], evicted: ["fault", "evicted"], polling: ["pending", "waiting"] };
  /** @param {string} label @param {string} color @param {string[]} values */
  const list = (label, color, values) => (values.length ? [element("div", `items tiles ${color}`, label, ...values.map((value) => item(color, value)))] : []);
  /** @param {boolean} repeated */
  const billed = (repeated) => c.processed.flatMap(({ value, again = false }) => (again === repeated ? value : []));
  return {
    part: `consumer-${id}`,
    label: `Consumer ${id}`,
    classes: ["client", ["off", "crashed"].includes(c.state) && "down"],
    state: c,
    build: () => [
      element("div", "bar", hooks.buildName(`Consumer ${id}`), tag(...(states[c.state] ?? ["leads", c.state]))),
      help("bills orders"),
      ...list("billed", "acknowledged", billed(false)),
      ...list("again", "lost", billed(true)),
      ...list("to do", "pending", c.batch),
    ],
  };
}
