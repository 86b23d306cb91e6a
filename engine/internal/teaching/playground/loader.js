/** Loads the playground into a frame of a notebook or the book. The static picture stays until the playground responds. @param {HTMLIFrameElement} frame */
async function loadPlayground(frame) {
  frame.onload = null;
  const matchTheme = () => {
    const { jpThemeLight, theme } = document.body.dataset;
    frame.style.colorScheme = { true: "light", false: "dark", light: "light", dark: "dark" }[jpThemeLight ?? theme ?? ""] ?? "light dark";
  };
  matchTheme();
  new MutationObserver(matchTheme).observe(document.body, { attributes: true });
  window.addEventListener("message", (e) => {
    if (e.source !== frame.contentWindow || !e.data.playgroundReady) return;
    Object.assign(frame.style, { display: "block", width: "100%", border: "0", borderRadius: "10px", height: `${e.data.height || 600}px` });
    frame.nextElementSibling?.setAttribute("hidden", "");
  });
  const jupyter = document.getElementById("jupyter-config-data")?.textContent;
  if (!jupyter) {
    frame.src = "playground.html";
    return;
  }
  // The status replaces the request to run the cell, which is for notebooks that may not run this script.
  const status = frame.nextElementSibling?.querySelector("i") ?? document.createElement("i");
  status.textContent = "Loading the playground…";
  for (const deadline = Date.now() + 30 * 60_000; Date.now() < deadline;) {
    const response = await fetch(`${JSON.parse(jupyter).baseUrl}files/playground.html`).catch(() => undefined);
    if (response?.ok) {
      // Jupyter sandboxes the pages that it serves, which would block the clipboard and links.
      frame.srcdoc = await response.text();
      return;
    }
    status.textContent = "The playground is still being built, and replaces this picture in a few minutes. The lessons already work.";
    await new Promise((resolve) => setTimeout(resolve, 10_000));
  }
  status.textContent = "The playground has not been built. Run “make playground”, and then reload this page.";
}
