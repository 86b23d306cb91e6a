// Saving records as files. The broker formats them, with the code of logbook consume.
import { request, send, unanswered } from "./request.js";

const previewHeaders = 50; // the API truncates a listed record's headers to this many
const maxSummaryBytes = 1 << 20;

/** @typedef {{cut?: boolean}} Content */
/**
 * @typedef {object} Listed
 * @property {number} partition
 * @property {number} offset
 * @property {Content} [key]
 * @property {Content} [value]
 * @property {Content} [decoded_key]
 * @property {Content} [decoded_value]
 * @property {{value?: Content}[]} [headers]
 */
/** @typedef {{complete?: boolean, records?: number, notes?: string[], error?: string}} Summary */

/**
 * @param {string} name
 * @param {BlobPart[]} parts
 */
export function saveFile(name, parts) {
  const url = URL.createObjectURL(new Blob(parts));
  Object.assign(document.createElement("a"), { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 1000);
}

/**
 * complete returns a listed record with everything that the list truncated.
 * @param {{name: string, id?: string}} topic the topic that the record was listed from
 * @param {Listed} r
 */
export async function complete(topic, r) {
  const headers = r.headers ?? [];
  const cut = [r.key, r.value, r.decoded_key, r.decoded_value, ...headers.map((h) => h.value)].some((c) => c?.cut);
  if (!cut && headers.length < previewHeaders) return r;
  return await request("record", { query: { topic: topic.name, topic_id: topic.id, partition: r.partition, offset: r.offset } });
}

/**
 * download saves every match of a search, and returns the broker's summary. It saves nothing unless that says that the file is complete.
 * @param {import("./request.js").Query} search
 * @param {"jsonl" | "csv"} format
 * @param {AbortSignal} signal
 */
export async function download(search, format, signal) {
  const response = await send("download", { query: { ...search, format, summary: true }, signal });
  const body = await response.blob().catch((err) => {
    throw unanswered(signal.aborted ? signal.reason : err);
  });

  const end = new Uint8Array(await body.slice(-maxSummaryBytes).arrayBuffer());
  const lastLine = end.subarray(end.lastIndexOf("\n".charCodeAt(0), -2) + 1);
  const summary = parseSummary(lastLine);
  if (!summary.complete) throw new Error(summary.error || "The download broke off.");

  saveFile(`${search.topic}.${format}`, [body.slice(0, body.size - lastLine.length)]);
  return summary;
}

/**
 * @param {Uint8Array} line
 * @returns {Summary}
 */
function parseSummary(line) {
  try {
    return JSON.parse(new TextDecoder().decode(line)) ?? {};
  } catch {
    return {};
  }
}
