// Line charts of the time series from /api/v1/history.
import {bytes, el, rate, zone} from "./dom.js";

const ns = "http://www.w3.org/2000/svg";
function svg(tag, attributes, ...children) {
  const e = document.createElementNS(ns, tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  e.append(...children);
  return e;
}

const width = 800,
  height = 120;
const clock = ms => new Date(ms).toLocaleTimeString("en-GB", {hour: "2-digit", minute: "2-digit"}) + " " + zone(ms);

// round rounds n up to a convenient axis maximum.
function round(n) {
  const unit = 10 ** Math.floor(Math.log10(n));
  return [1, 2, 2.5, 5, 10].map(k => k * unit).find(k => k >= n * 0.999);
}

export function chart(label, curve, text) {
  const times = curve.times_ms,
    values = curve.values;
  const known = values.filter(v => v >= 0);
  const figure = el("figure", {className: "chart"});
  const now = known.length ? text(known[known.length - 1]) : "";
  const message = el("b", {textContent: now});
  const when = el("span", {className: "dim"});
  figure.append(el("figcaption", {}, label + " ", message, " ", when));
  if (known.length < 2) {
    figure.append(el("p", {className: "empty"}, "Collecting data. The broker takes a sample every 10 seconds."));
    return figure;
  }
  const first = times[0],
    span = Math.max(1, times[times.length - 1] - first),
    top = round(Math.max(1, ...known));
  const x = i => (width * (times[i] - first)) / span,
    y = v => height - ((height - 6) * v) / top;
  const picture = svg("svg", {
    viewBox: `0 0 ${width} ${height}`,
    preserveAspectRatio: "none",
    role: "img",
    "aria-label": `${label}: now ${now}, at most ${text(Math.max(...known))}`,
  });
  for (const part of [0.5, 1]) picture.append(svg("line", {x1: 0, x2: width, y1: y(top * part), y2: y(top * part), class: "grid"}));
  for (let i = 0; i < values.length;) {
    // unknown values leave a gap in the line
    if (values[i] < 0) {
      i++;
      continue;
    }
    const from = i,
      points = [];
    for (; i < values.length && values[i] >= 0; i++) points.push(`${x(i).toFixed(1)},${y(values[i]).toFixed(1)}`);
    picture.append(
      svg("polygon", {points: `${x(from)},${height} ${points.join(" ")} ${x(i - 1)},${height}`, class: "area"}),
      svg("polyline", {points: points.join(" "), class: "line"}),
    );
  }
  const mark = svg("line", {y1: 0, y2: height, x1: -9, x2: -9, class: "mark"});
  picture.append(mark);
  picture.addEventListener("pointermove", event => {
    const box = picture.getBoundingClientRect(),
      at = first + (span * (event.clientX - box.left)) / box.width;
    let i = 0;
    while (i < times.length - 1 && Math.abs(times[i + 1] - at) <= Math.abs(times[i] - at)) i++;
    mark.setAttribute("x1", x(i));
    mark.setAttribute("x2", x(i));
    message.textContent = text(values[i]);
    when.textContent = "at " + clock(times[i]);
  });
  picture.addEventListener("pointerleave", () => {
    mark.setAttribute("x1", -9);
    mark.setAttribute("x2", -9);
    message.textContent = now;
    when.textContent = "";
  });
  figure.append(
    el("div", {className: "plot"}, el("span", {className: "top", textContent: text(top)}), picture),
    el("div", {className: "axis"}, el("span", {textContent: clock(first)}), el("span", {textContent: clock(times[times.length - 1])})),
  );
  return figure;
}

// throughput charts the produce rate in records and in bytes.
export const throughput = (records, size) =>
  el(
    "div",
    {className: "charts"},
    chart("Records in", records, rate),
    chart("Bytes in", size, n => (n < 0 ? "unknown" : bytes(n) + "/s")),
  );
