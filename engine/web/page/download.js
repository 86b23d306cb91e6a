// Saving records as files, in the formats of logbook consume --format jsonl and --format csv.
import { bytesOf, isText, toHex } from "./content.js";
import { el, request } from "./dom.js";
import { isJSON } from "./json.js";

const previewHeaders = 50; // the API truncates a listed record's headers to this many

export function saveFile(name, parts) {
  const url = URL.createObjectURL(new Blob(parts));
  el("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 1000);
}

// complete returns a listed record with everything that the list truncated.
export async function complete(topic, r, field) {
  const cut = [r.key, r.value, r.decoded_key, r.decoded_value, r.field, ...(r.headers || []).map((h) => h.value)].some((c) => c?.cut);
  if (!cut && !(r.headers?.length >= previewHeaders)) return r;
  return await request("record", { query: { topic, partition: r.partition, offset: r.offset, field } });
}

const textOf = (c) => (isText(c) ? c.text : `0x${toHex(bytesOf(c)).replaceAll(" ", "")}`);

// A cell has a value as JSON and as text. JSON is never parsed, which would round large numbers.
const plainCell = (value) => ({ json: JSON.stringify(value), text: String(value ?? "") });
const jsonCell = (json) => {
  const compact = json.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, "$1");
  return { json: compact, text: compact.startsWith('"') ? JSON.parse(compact) : compact };
};

function contentCell(stored, decoded) {
  if (decoded) return jsonCell(decoded.text);
  if (!stored) return plainCell(null);
  const text = stored.text?.startsWith("\0") ? stored.text.slice(5) : stored.text; // after a schema registry's prefix
  return text !== undefined && isJSON(text) ? jsonCell(text) : plainCell(textOf(stored));
}

function headersCell(headers) {
  const members = headers.map((h) => `${JSON.stringify(h.name)}:${JSON.stringify(h.value ? textOf(h.value) : null)}`);
  return jsonCell(`{${members.join(",")}}`);
}

const columns = {
  partition: (r) => plainCell(r.partition),
  offset: (r) => plainCell(r.offset),
  timestamp: (r) => plainCell(new Date(r.timestamp_ms).toJSON() ?? r.timestamp_ms),
  key: (r) => contentCell(r.key, r.decoded_key),
  value: (r) => contentCell(r.value, r.decoded_value),
  headers: (r) => r.headers && headersCell(r.headers),
  decode_error: (r) => r.decode_error && plainCell(r.decode_error),
};

function jsonLine(r) {
  const cells = Object.entries(columns).map(([name, cell]) => [name, cell(r)]);
  const members = cells.filter(([, cell]) => cell).map(([name, cell]) => `"${name}":${cell.json}`);
  return `{${members.join(",")}}\n`;
}

// csvLine quotes every cell, and keeps a spreadsheet from evaluating one as a formula.
function csvLine(texts) {
  const isFormula = (text) => /^[\s\p{C}]*[-=+@＝＋－＠]/u.test(text) && !/^-\d+(\.\d+)?([eE][-+]?\d+)?$/.test(text);
  return `${texts.map((text) => `"${isFormula(text) ? "'" : ""}${text.replaceAll('"', '""')}"`).join(",")}\n`;
}

// download saves listed records in the format jsonl or csv. A CSV file also has a column for the field of a condition.
export async function download(topic, listed, format, condition, fieldName) {
  const own = fieldName && !Object.hasOwn(columns, fieldName);
  const lines = format === "csv" ? [csvLine([...Object.keys(columns), ...(own ? [fieldName] : [])])] : [];
  for (const preview of listed) {
    const r = await complete(topic, preview, condition);
    const texts = () => [...Object.values(columns).map((cell) => cell(r)?.text ?? ""), ...(own ? [r.field?.text ?? ""] : [])];
    lines.push(format === "csv" ? csvLine(texts()) : jsonLine(r));
  }
  saveFile(`${topic}.${format}`, lines);
}
