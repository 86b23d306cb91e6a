// Gives the book's code blocks a Copy button, and hanging indents for the lines that wrap.

/** Wraps each line in an element that knows its depth in tabs. Pygments closes its spans at every line's end. @param {Element} pre */
function markCodeLines(pre) {
  const depths = (pre.textContent ?? "").split("\n").map((line) => line.search(/[^\t]|$/));
  const lines = pre.innerHTML.split(/(?<=\n)/);
  pre.innerHTML = lines.map((line, i) => `<span class="line" style="--depth:${depths[i]}">${line}</span>`).join("");
}

/** Returns a block's text without its line numbers. @param {Element} pre */
function codeText(pre) {
  const copy = /** @type {Element} */ (pre.cloneNode(true));
  for (const number of copy.querySelectorAll(".linenos")) number.remove();
  return (copy.textContent ?? "").trimEnd();
}

/** @param {Element} pre */
function addCopyButton(pre) {
  const button = Object.assign(document.createElement("button"), { className: "copy", textContent: "Copy", ariaLive: "polite" });
  button.onclick = async () => {
    try {
      await navigator.clipboard.writeText(codeText(pre));
      button.textContent = "Copied";
    } catch {
      // The browser denies access to the clipboard, as it does over plain HTTP.
      getSelection()?.selectAllChildren(pre);
      button.textContent = "Selected: copy it yourself";
    }
    setTimeout(() => button.replaceChildren("Copy"), 2000);
  };
  pre.after(button);
}

addEventListener("DOMContentLoaded", () => {
  for (const pre of document.querySelectorAll(".highlight > pre")) {
    markCodeLines(pre);
    if (!pre.closest(".cell_output")) addCopyButton(pre);
  }
});
