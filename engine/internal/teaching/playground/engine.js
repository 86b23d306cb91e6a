// Sends requests to the worker. Each response extends or replaces the timeline's recording.

const worker = new Worker(URL.createObjectURL(new Blob([workerSource], { type: "text/javascript" })));
/** The worker responds in order. @type {((response: EngineResponse) => void)[]} */
const waiting = [];
worker.addEventListener("message", (e) => waiting.shift()?.(e.data));
worker.onerror = () => showNotice("the browser did not start the playground's web worker");
worker.postMessage(packedModule);

/** The latest response. @type {EngineResponse} */
let run;
let commands = Promise.resolve();

/** Runs the user's commands one at a time, so that each sees the timeline as the last one left it. @param {() => Promise<void>} command */
function enqueue(command) {
  document.body.ariaBusy = "true";
  const queued = commands
    .then(command)
    .catch(reportError)
    .then(() => {
      if (commands === queued) document.body.ariaBusy = "false";
    });
  commands = queued;
}

function showNotice(text = "", color = "doubt") {
  Object.assign(byId("notice"), { hidden: !text, className: `banner ${color}`, textContent: text.charAt(0).toUpperCase() + text.slice(1) });
}

/** @param {EngineRequest} request */
async function send(request) {
  const background = request.op === "advance" || request.op === "link";
  const slow = background || !run ? undefined : setTimeout(() => showNotice("replaying the run…", "pending"), 1000);
  /** @type {EngineResponse} */
  const response = await new Promise((resolve) => {
    waiting.push(resolve);
    worker.postMessage(request);
  });
  clearTimeout(slow);
  if (response.error) showNotice(response.error);
  else if (!background) showNotice(response.notice, "pending");
  else if (response.added.events?.some(isVerdict)) showNotice(); // it described the run before this verdict
  if (response.scenario) {
    run = response;
    timeline.append(response.added, response.reset);
    timeline.extend = response.guide ? undefined : async (at) => !(await send({ op: "advance", at })).error;
  }
  return response;
}

/**
 * Returns the time shown, for a request. At the end of a live run the worker may already be ahead of the page, and an
 * earlier time than its own would count as a rewind.
 */
const requestTime = () => (run.guide || timeline.now < timeline.recording.end ? timeline.now : Number.MAX_SAFE_INTEGER);
