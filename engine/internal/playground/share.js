// Keeps the run across a reload, and exports it as a link or a Go test.

const framed = parent !== window;
/** A frame has no address of its own, so it keeps its link in the tab's storage. JupyterLab's address follows the open notebook. */
const storageKey = `${window.name} ${location.protocol === "about:" ? "" : document.referrer}`;

/** Returns the link to open first. The name of the frame that loader.js fills selects a scenario. */
function initialLink() {
  const requested = location.hash.slice(1) || /^logbook:(.+)/.exec(window.name)?.[1] || "";
  try {
    return (framed && sessionStorage.getItem(storageKey)) || requested;
  } catch {
    return requested; // the browser denies storage to this frame
  }
}

let savePending = false;

/** Saves the run and the position in it. Calls that arrive before the last one has started are merged. */
function saveRun() {
  if (savePending) return;
  savePending = true;
  enqueue(async () => {
    savePending = false;
    const { link } = await send({ op: "link", at: requestTime() });
    if (!link) return;
    try {
      if (framed) sessionStorage.setItem(storageKey, link);
      else history.replaceState(null, "", `#${link}`);
    } catch {
      // The browser denies storage to this frame, or limits how often the address changes. Copy link still works.
    }
  });
}

/** Returns the address of a lesson: its notebook inside Jupyter, and otherwise its page in the book or its source. @param {string} name */
function lessonAddress(name) {
  const jupyter = window.frameElement?.ownerDocument.getElementById("jupyter-config-data")?.textContent;
  if (!jupyter) return (byId("parts").dataset.lessons ?? "").replace("NAME", name);
  // A reader of the tracked notebooks, as on Binder, may have no copies.
  const folder = parent.location.pathname.includes("/tree/notebooks/") ? "notebooks" : "mine";
  return `${JSON.parse(jupyter).baseUrl}lab/tree/${folder}/${name}.ipynb`;
}

/** @param {string} id */
const dialog = (id) => /** @type {HTMLDialogElement} */ (byId(id));

/** @param {"link" | "test" | "paste"} what @param {string} text @param {string} status */
function showShare(what, text, status) {
  Object.assign(input("shared"), { value: text, rows: what === "test" ? 16 : 3, readOnly: what !== "paste" });
  byId("format").hidden = what !== "test";
  byId("open-link").hidden = what !== "paste";
  byId("share-status").textContent = status;
  if (!dialog("share").open) dialog("share").showModal();
}

/** @param {"link" | "test"} what */
function share(what) {
  enqueue(async () => {
    timeline.stop();
    const { link, test, error } = await send({ op: "export", at: requestTime() });
    if (error) return;
    // Inside Jupyter the page has no address that another tab could open.
    const address = location.protocol === "about:" ? "playground.html" : location.href.split("#")[0];
    const text = what === "link" ? `${address}#${link}` : `${input("format").value === "cell" ? "%test" : "package replay_test"}\n\n${test}`;
    try {
      await navigator.clipboard.writeText(text);
      showShare(what, text, "Copied to the clipboard.");
    } catch {
      showShare(what, text, "The browser denied access to the clipboard. Copy the selected text.");
      input("shared").select();
    }
  });
}

byId("paste-link").onclick = () => showShare("paste", "", "Paste a link from any copy of the playground.");
byId("open-link").onclick = () => openRun(input("shared").value.replace(/^[^#]*#|\s/g, ""));
byId("copy-link").onclick = () => share("link");
byId("copy-test").onclick = byId("format").onchange = () => share("test");
