// The dialog that produces a record. Browsers normalize line breaks in form fields, so a field that was not edited is
// sent from the original bytes and never read back from the form.
import {button, dialog, el, field, num, select, toast} from "./dom.js";
import {mayHaveSucceeded, request} from "./request.js";
import {bytesOf, fromBase64, isText, toBase64, toHex, toInteger, toText} from "./content.js";
import {isJSON} from "./json.js";

function fromHex(text) {
  const digits = text.replace(/^\s*0x|\s/gi, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new RangeError();
  return Uint8Array.from(digits.match(/../g) || [], pair => parseInt(pair, 16));
}

const integerEncoding = size => ({
  want: `a whole number that fits ${8 * size} bits`,
  format: data => (data.length === size ? toInteger(data) : undefined),
  parse: text => {
    const n = BigInt(text);
    if (!text.trim() || BigInt.asIntN(8 * size, n) !== n) throw new RangeError();
    return fromHex(
      BigInt.asUintN(8 * size, n)
        .toString(16)
        .padStart(2 * size, "0"),
    );
  },
});

// textEncoding keeps CR LF if the original uses it throughout. It does not offer text editing for content that a
// textarea would alter.
function textEncoding(original) {
  const crlf = original?.text?.includes("\r\n");
  const editable = original && isText(original) && !(crlf ? /[\r\n]/ : /\r/).test(original.text.replaceAll("\r\n", ""));
  return {
    format: data => (editable ? toText(data) : undefined),
    parse: text => new TextEncoder().encode(crlf && editable ? text.replaceAll("\n", "\r\n") : text),
  };
}

// editor builds the form field for a key, value or header value. original is its initial content: null for a null
// value, or undefined for an empty field.
function editor(label, original, {rows = 1, emptyIsNone = false} = {}) {
  const encodings = {
    text: textEncoding(original),
    hex: {want: "pairs of hex digits, like 0a ff", format: toHex, parse: fromHex},
    base64: {want: "base64", format: toBase64, parse: fromBase64},
    int32: integerEncoding(4),
    int64: integerEncoding(8),
  };
  const data = original && bytesOf(original);
  const initial = original === null ? "none" : data && (encodings.text.format(data) === undefined || (emptyIsNone && !data.length)) ? "hex" : "text";
  const input = el("textarea", {rows: Math.max(rows, Math.min(4, original?.text?.split("\n").length ?? 1)), spellcheck: "false"});
  const kind = select([...Object.keys(encodings).map(name => [name, "as " + name]), ["none", "none"]], initial, {"aria-label": label + " encoding"});
  let shown = "",
    showsOriginal = false;
  const convert = () => {
    // When the encoding changes, keep any text that the user typed. Otherwise show the original bytes in the new
    // encoding.
    input.disabled = kind.value === "none";
    if (input.value !== shown) return void (showsOriginal = false);
    const text = data ? encodings[kind.value]?.format(data) : undefined;
    showsOriginal = text !== undefined;
    input.placeholder = data && !showsOriginal && !input.disabled ? `The original cannot be shown as ${kind.value}. Type a replacement.` : "";
    input.value = text ?? "";
    shown = input.value;
  };
  kind.addEventListener("change", convert);
  convert();
  const read = () => {
    if (kind.value === "none") return undefined;
    if (showsOriginal && input.value === shown) return {base64: toBase64(data)};
    if (input.placeholder && !input.value) throw new Error(`${label}: type a replacement, or switch back to hex to keep the original.`);
    if (emptyIsNone && kind.value === "text" && input.value === "") return undefined;
    try {
      return {base64: toBase64(encodings[kind.value].parse(input.value))};
    } catch {
      throw new Error(`${label} must be ${encodings[kind.value].want}.`);
    }
  };
  const element = field(label, input, emptyIsNone && "Leave empty for a null key"),
    pair = el("div", {className: "pair"});
  input.replaceWith(pair);
  pair.append(input, kind);
  return {element, input, kind, read};
}

function headerEditor(original) {
  const name = el("input", {value: original?.name ?? "", required: !original, autocomplete: "off", spellcheck: "false"}),
    shown = name.value;
  const value = editor("Header value", original && (original.value ?? null));
  const element = el(
    "div",
    {className: "header-row"},
    field("Header name", name),
    value.element,
    button("Remove", () => element.remove()),
  );
  return {
    element,
    read: () => {
      const unedited = original && name.value === shown;
      if (unedited && shown.includes("\ufffd")) throw new Error(`The header name "${shown}" was not valid UTF-8 and cannot be copied. Rename or remove it.`);
      return {name: unedited ? original.name : name.value, value: value.read()};
    },
  };
}

// produce opens the dialog for producing a record, prefilled from original if that is given.
export function produce(topic, done, original) {
  const count = Math.max(topic.partitions.length, original ? original.partition + 1 : 0);
  const partition = select([["", "By key"], ...Array.from({length: count}, (_, i) => [i, "Partition " + i])], original?.partition ?? "");
  const key = editor("Key", original && (original.key ?? null), {emptyIsNone: true});
  const value = editor("Value", original && (original.value ?? null), {rows: 9});
  const headers = (original?.headers || []).map(h => headerEditor(h)),
    headerList = el(
      "div",
      {},
      headers.map(h => h.element),
    );
  const addHeader = button("Add a header", () => {
    headers.push(headerEditor());
    headerList.appendChild(headers.at(-1).element).querySelector("input").focus();
  });
  const hint = el("small", {role: "status"});
  const check = () => {
    if (value.kind.value === "none") hint.textContent = "A tombstone: it deletes the key in a compacted topic.";
    else if (value.kind.value !== "text" || !/^\s*[[{]/.test(value.input.value)) hint.textContent = "";
    else hint.textContent = isJSON(value.input.value) ? "Valid JSON." : "This is not valid JSON. It will be stored as typed.";
  };
  for (const event of ["input", "change"]) value.element.addEventListener(event, check);
  value.element.append(hint);
  check();
  const partitionField = field("Partition", partition, original && "If you change the key, choose By key.");
  // The broker stores a record once for each key, however often the browser or the user repeats the request.
  const newAttempt = () => crypto.getRandomValues(new Uint32Array(4)).join("-");
  let attempt = newAttempt();
  dialog("Produce to " + topic.name, [partitionField, key.element, value.element, headerList, addHeader], {
    ok: "Produce",
    wide: true,
    act: async () => {
      const at = await request("records", {
        method: "POST",
        headers: {"Idempotency-Key": attempt},
        body: {
          topic: topic.name,
          partition: partition.value === "" ? undefined : Number(partition.value),
          key: key.read(),
          value: value.read(),
          headers: headers.filter(h => h.element.isConnected).map(h => h.read()),
        },
      }).catch(err => {
        if (![0, 502, 504].includes(err.status)) attempt = newAttempt(); // the broker would only repeat its error
        if (!mayHaveSucceeded(err)) throw err;
        const cause = err.message.replace(/(; try again)?\.?$/, "");
        throw new Error(`${cause}. The record may have been stored. Look for it in the topic first: producing it again could store it twice.`);
      });
      toast(`Stored in partition ${at.partition} at offset ${num(at.offset)}.`);
      done();
    },
  });
  value.input.focus();
}
