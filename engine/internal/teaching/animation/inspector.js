// Lists the events so far and the messages in flight.

/** @param {Message[]} messages */
function drawMessageList(messages) {
  update(byId("messages"), messages, () => {
    if (!messages.length) return [element("p", "help", "Pause or step to catch a message.")];
    return messages.map((m) => {
      const title = element("b", "", `${m.from} → ${m.to}: ${m.text}${m.fate ? ` (${m.fate})` : ""}`);
      const fields = Object.entries(JSON.parse(m.fields || "{}")).map(([name, v]) => `${name}: ${typeof v === "object" ? JSON.stringify(v) : v}`);
      const row = element("div", "", element("div", "bar", title, ...hooks.messageActions(m)), element("p", "help", fields.join(" · ")));
      return Object.assign(row, { id: `message-${m.id}` });
    });
  });
}

/** @param {Recording} recording @param {number} now */
function drawEvents({ events, end }, now) {
  const past = events.filter((e) => e.at <= now);
  const changed = update(byId("events"), past, () =>
    past.map((e) => {
      const line = element("button", `event ${e.kind}`, element("time", "", formatTime(e.at)), e.text);
      line.onclick = () => timeline.seek(e.at);
      return line;
    }),
  );
  if (changed) byId("events").scrollTop = byId("events").scrollHeight;
  const marks = events.map((e) => ({ kind: e.kind, left: `${((100 * e.at) / end).toFixed(1)}%` }));
  update(byId("marks"), marks, () => marks.map(({ kind, left }) => Object.assign(element("i", kind), { style: `left:${left}` })));
}
