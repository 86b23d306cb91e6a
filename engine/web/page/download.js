// Saving records as files. The broker formats them, with the code of logbook consume.
import { el, request } from "./dom.js";

const previewHeaders = 50; // the API truncates a listed record's headers to this many

export function saveFile(name, parts) {
  const url = URL.createObjectURL(new Blob(parts));
  el("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 1000);
}

// complete returns a listed record with everything that the list truncated.
export async function complete(topic, r) {
  const cut = [r.key, r.value, r.decoded_key, r.decoded_value, ...(r.headers || []).map((h) => h.value)].some((c) => c?.cut);
  if (!cut && !(r.headers?.length >= previewHeaders)) return r;
  return await request("record", { query: { topic, partition: r.partition, offset: r.offset } });
}

// download saves listed records in the format jsonl or csv. field is the search's PATH=VALUE.
export async function download(topic, listed, format, field) {
  const lines = [];
  for (const r of listed) {
    const query = { topic, partition: r.partition, offset: r.offset, field, export: true };
    const exported = r.export ?? (await request("record", { query })).export;
    if (format === "csv" && !lines.length) lines.push(exported.csv_header);
    lines.push(exported[format]);
  }
  saveFile(`${topic}.${format}`, lines);
}
