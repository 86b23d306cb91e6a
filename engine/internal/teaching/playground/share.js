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
      else history.replaceState({ stepLeft }, "", `#${link}`);
    } catch {
      // The browser denies storage to this frame, or limits how often the address changes. Copy link still works.
    }
  });
}

/** Adds an entry to the browser's history, so that the one with this link is not overwritten. @param {string} link */
function keepInHistory(link) {
  if (framed) return;
  history.replaceState({ stepLeft }, "", `#${link}`);
  history.pushState(null, "", `#${link}`);
}

/** Whether this file is in a checkout. A page that is opened from a file can find that out only by loading an image. */
const inCheckout = () =>
  Object.assign(new Image(), { src: "notebooks/images/tour.svg" })
    .decode()
    .then(
      () => true,
      () => false,
    );

/** Links the caption to a lesson. A copy of the page that has no lessons beside it only names the lesson. @param {string} name */
async function linkLesson(name) {
  const [link, address] = [byId("lesson"), lessonAddress(name)];
  const isSource = address.startsWith("tutorials/");
  link.removeAttribute("href");
  Object.assign(link, { hidden: !name, title: isSource ? `${address} in Logbook's repository` : "" });
  if (name && (!isSource || (await inCheckout())) && name === scenario.lesson) link.setAttribute("href", address);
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
byId("open-link").onclick = (e) => {
  const link = input("shared")
    .value.replace(/\s/g, "")
    .replace(/^.*?(#|%23)/, "");
  if (link && !/:\/\/|\.html/.test(link)) return openRun(link);
  e.preventDefault(); // the dialog stays open
  const problem = input("shared").value.trim() ? "This address names no run: the part after # is missing." : "The box is empty.";
  byId("share-status").textContent = `${problem} Paste the whole text that Copy link gives.`;
  input("shared").focus();
};
byId("copy-link").onclick = () => share("link");
byId("copy-test").onclick = byId("format").onchange = () => share("test");
