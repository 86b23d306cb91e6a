// Offers the actions of the broker or client that the reader has selected.

/** The selected part of the picture, such as "broker-2", or "" for none. */
let selected = "";

/** The label of the button that the first click of a double click pressed. @type {string | undefined} */
let firstPressed;

// The second click of a double click must not spend a move, or press a button that the first one put under the pointer.
addEventListener(
  "click",
  (e) => {
    const button = e.target instanceof Element ? e.target.closest("button") : null;
    if (e.detail < 2) firstPressed = button?.textContent;
    if (e.detail < 2 || !button || button.closest("#transport")) return;

    const isWrite = button.matches("#produce, [data-action^=produce], [data-action=order]");
    const mayRepeat = isWrite ? !scenario.moves : !button.dataset.action;
    if (!mayRepeat || button.textContent !== firstPressed) e.stopPropagation();
  },
  { capture: true },
);
// Nor must a key that is held down.
addEventListener("keydown", (e) => e.repeat && e.key === "Enter" && scenario.moves > 0 && e.preventDefault());

/** @param {string} label @param {string} title @param {string} action @param {number} [message] */
function actionButton(label, title, action, message) {
  const button = Object.assign(element("button", "", label), { title, onclick: () => act(action, message) });
  button.dataset.action = action;
  return button;
}

/** Returns the label, explanation and text of each action on the selected part. @param {Frame} frame @returns {string[][]} */
function listActions({ app, brokers }) {
  const [kind, id] = selected.split("-");
  if (kind === "producer" && app) {
    return [
      ["Send an order", "Send it to the next partition", "order"],
      ["Lose the next ack", "Drop the next response to the producer", "lose-ack"],
    ];
  }
  if (kind === "producer") return ["all", "1", "0"].map((acks) => [`Write with acks=${acks}`, "Send a record to the leader", `produce:0:${acks}`]);
  if (kind === "consumer" && app) {
    return app.consumers.flatMap(({ state }, i) => {
      if (i + 1 !== Number(id)) return state === "off" ? [[`Start consumer ${i + 1}`, "Add a consumer to the group", `launch:${i + 1}`]] : [];
      return [["off", "crashed"].includes(state) ? ["Start", "Start the process", `launch:${id}`] : ["Crash", "Stop without leaving the group", `crash:${id}`]];
    });
  }
  const b = kind === "broker" && brokers[Number(id) - 1];
  if (!b) return [];
  return [
    b.down ? ["Restart", "Start the process", "start"] : ["Kill", "kill -9: the page cache survives", "kill"],
    ["Power off", "Lose everything that is not fsynced", "poweroff"],
    ...(app ? [] : [["Wipe", "Stop, and replace the disk with an empty one", "wipe"]]),
    b.faults?.includes("isolated") ? ["Reconnect", "End the network partition", "reconnect"] : ["Cut off", "Drop its traffic with other brokers", "isolate"],
    b.faults?.includes("slow") ? ["Fast", "Remove the delay", "fast"] : ["Slow", "Delay its messages", "slow"],
  ].map(([label, title, verb]) => [label, title, `${verb}:${id}`]);
}

/** @param {Frame} frame */
function drawTools(frame) {
  const actions = listActions(frame);
  const hint = `Select a ${frame.app ? "client" : "broker"} to break it${run.guide ? " yourself" : ""}.`;
  for (const name of byId("picture").querySelectorAll("button.name")) {
    name.ariaPressed = `${name.closest("[data-part]")?.getAttribute("data-part") === selected}`;
  }
  update(byId("tools"), [actions, hint], () => {
    if (!actions.length) return [help(hint)];
    const name = element("b", "", selected.charAt(0).toUpperCase() + selected.slice(1).replace("-", " "));
    return [name, ...actions.map(([label, title, action]) => actionButton(label, title, action))];
  });
}

/** @param {string} text */
hooks.buildName = (text) => element("button", "name", text);
/** @param {Message} m */
hooks.messageActions = (m) =>
  m.fate === "dropped" ? [] : [m.fate ? "Release" : "Hold", "Drop"].map((label) => actionButton(label, "", label.toLowerCase(), m.id));

byId("picture").onclick = (e) => {
  if (!(e.target instanceof Element) || e.target.closest(".term, .flight")) return;
  const part = e.target.closest("[data-part]:has(button.name)")?.getAttribute("data-part") ?? "";
  selected = part === selected ? "" : part;
  timeline.draw();
  if (e.detail === 0) byId("tools").querySelector("button")?.focus(); // the keyboard made the selection
};
addEventListener("keydown", (e) => {
  if (e.key !== "Escape" || !selected) return;
  if (byId("tools").matches(":focus-within")) /** @type {HTMLElement | null} */ (byId("picture").querySelector("[aria-pressed=true]"))?.focus();
  selected = "";
  timeline.draw();
});
