// DOM and formatting helpers. Data from the broker is always inserted as text, never as markup.

export function el(tag, props, ...children) {
  const e = document.createElement(tag);
  for (const [name, value] of Object.entries(props || {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) e.addEventListener(name.slice(2), value);
    else if (name === "data") Object.assign(e.dataset, value);
    else if (name in e && name !== "list" && name !== "spellcheck") e[name] = value;
    else e.setAttribute(name, value === true ? "" : value);
  }
  e.append(...children.flat(3).filter(c => c !== null && c !== undefined && c !== false && c !== ""));
  return e;
}

export const dim = (...children) => el("span", {className: "dim"}, ...children);
export const link = (href, ...children) => el("a", {href, data: {k: href}}, ...children);
export const button = (text, onclick, props) => el("button", {type: "button", textContent: text, onclick, ...props});
export const topicLink = (name, view = "") => "#/topics/" + encodeURIComponent(name) + (view && "/" + view);
export const groupLink = name => "#/groups/" + encodeURIComponent(name);

// table builds a table. Each column is a heading, or {head, n: true} for a right-aligned numeric column.
export function table(caption, columns, rows, empty) {
  const heads = columns.map(c => (typeof c === "string" ? {head: c} : c));
  if (!rows.length) return el("p", {className: "empty"}, empty);
  return el(
    "table",
    {},
    el("caption", {className: "hidden", textContent: caption}),
    el(
      "thead",
      {},
      el(
        "tr",
        {},
        heads.map(h => el("th", {scope: "col", textContent: h.head, className: h.n ? "n" : ""})),
      ),
    ),
    el(
      "tbody",
      {},
      rows.map(cells =>
        el(
          "tr",
          {},
          cells.map((cell, i) => el("td", {className: heads[i].n ? "n" : "", data: {head: heads[i].head}}, cell)),
        ),
      ),
    ),
  );
}

// replace replaces a node's children. It keeps keyboard focus by moving it to the new element with the same data-k
// attribute.
export function replace(node, ...children) {
  const key = node.contains(document.activeElement) && document.activeElement.dataset.k;
  node.replaceChildren(...children.flat(3).filter(c => c));
  if (key) node.querySelector(`[data-k="${CSS.escape(key)}"]`)?.focus({preventScroll: true});
}

export const num = n => (n === undefined || n === null || n < 0 ? "unknown" : Number(n).toLocaleString("en"));
export const pluralize = (n, one, more = one + "s") => `${num(n)} ${n === 1 ? one : more}`;

export function bytes(n) {
  if (n === undefined || n < 0) return "unknown";
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let i = 0;
  for (; n >= 1024 && i < units.length - 1; i++) n /= 1024;
  return (i === 0 || n >= 100 ? Math.round(n) : n.toFixed(1)) + " " + units[i];
}

export const rate = n => (n < 0 ? "unknown" : (n >= 10 || n === 0 ? num(Math.round(n)) : n.toFixed(1)) + " records/s");

// zone returns the browser's offset from UTC at a time, as in UTC+2 or UTC-3:30.
export function zone(ms) {
  const east = -Math.round(new Date(ms).getTimezoneOffset()),
    minutes = Math.abs(east) % 60;
  if (!east) return "UTC";
  return `UTC${east < 0 ? "-" : "+"}${Math.floor(Math.abs(east) / 60)}${minutes ? ":" + String(minutes).padStart(2, "0") : ""}`;
}

export function time(ms) {
  const d = new Date(ms),
    two = n => String(n).padStart(2, "0");
  if (isNaN(d)) return String(ms);
  const date = `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())}`;
  return `${date} ${two(d.getHours())}:${two(d.getMinutes())}:${two(d.getSeconds())}.${String(d.getMilliseconds()).padStart(3, "0")} ${zone(ms)}`;
}

export const lag = n => (n > 0 ? el("span", {className: "warn"}, "lag " + num(n)) : dim(n < 0 ? "lag unknown" : "no lag"));

// isPaused reports whether the page must not change, because text is selected.
export const isPaused = () => !getSelection().isCollapsed;

let toastTimer;

// toast shows a status message for a few seconds.
export function toast(text) {
  const news = document.getElementById("news");
  news.textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => (news.textContent = ""), 6000);
}

export const failure = err => el("p", {className: "error", role: "alert"}, err.message);

let ids = 0;
export function field(label, input, hint) {
  input.id ||= "f" + ++ids;
  const help = hint && el("small", {id: input.id + "-hint"}, hint);
  if (help) input.setAttribute("aria-describedby", help.id);
  return el("div", {className: "field"}, el("label", {htmlFor: input.id}, label), input, help);
}

// timeField is a field whose label names the zone in which a local time is read.
export function timeField(input) {
  const element = field("Time", input);
  if (input.type === "datetime-local") element.firstChild.dataset.zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return element;
}

// showField shows or hides what field returned. A hidden input is disabled, or an invalid value in it would block its form.
export function showField(element, shown) {
  element.hidden = element.querySelector("input").disabled = !shown;
}

export const select = (options, value, props) =>
  el(
    "select",
    props,
    options.map(([v, text]) => el("option", {value: v, textContent: text, selected: String(v) === String(value)})),
  );

// dialog opens a modal form and calls act on submit. It stays open if act returns false or throws; a thrown error is
// shown in the form. offer adds a second button for a step that needs confirming, which Enter in the form does not
// press, and withdraw removes it. Closing cannot stop a request, so a failure opens the dialog again, unless it is one
// of an act that only previews.
export function dialog(title, content, {ok, danger, act, wide, previews} = {}) {
  const message = el("div", {});
  const offered = el("span", {className: "offered"});
  const submit = el("button", {textContent: ok, className: danger ? "danger" : "primary"});
  const cancel = button("Cancel", () => box.close());
  const form = el(
    "form",
    {},
    el("h2", {textContent: title}),
    content,
    message,
    el("div", {className: "buttons"}, offered, cancel, submit),
  );
  const box = el("dialog", {className: wide ? "wide" : "", "aria-label": title}, form);
  const withdraw = () => offered.replaceChildren();
  const run = async step => {
    const changes = step !== act || !previews;
    submit.disabled = true;
    if (changes) cancel.textContent = "Close";
    message.replaceChildren();
    withdraw();
    try {
      if ((await step()) !== false) box.close();
    } catch (err) {
      message.replaceChildren(failure(err));
      if (changes && !box.open) open();
      box.scrollTop = box.scrollHeight; // in a tall dialog, the buttons would cover the message
    }
    cancel.textContent = "Cancel";
    submit.disabled = false;
  };
  // The second click of a double click on another button must not confirm.
  const offer = (text, step) => offered.replaceChildren(button(text, event => event.detail < 2 && run(step), {className: "danger"}));
  form.addEventListener("submit", event => {
    event.preventDefault();
    run(act);
  });
  const open = () => document.body.appendChild(box).showModal();
  box.addEventListener("close", () => box.open || box.remove());
  open();
  return {box, submit, run, offer, withdraw};
}
