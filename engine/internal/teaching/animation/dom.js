// Builds elements. Text reaches the page only as text nodes, never as HTML.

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

/** @param {string} id @param {string} text */
const setText = (id, text) => update(byId(id), text, () => [text]);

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
  const focusable = () => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll("button, .term")]);
  const focused = focusable().findIndex((b) => b.matches(":focus"));
  parent.replaceChildren(...build());
  focusable()[focused]?.focus({ preventScroll: true });
  return true;
}

const reducedMotion = matchMedia("(prefers-reduced-motion)");
