// Opens scenarios, applies the reader's moves, and draws the caption with its one primary button.

const tour = scenarios[0];
let scenario = tour;
/** The step of the guide at which the reader took over. The browser's history keeps it with the run. */
let stepLeft = 0;

/** Returns how many steps of the guide have begun. */
const currentStep = () => (timeline.now === 0 || !run.guide ? 0 : 1 + run.guide.findIndex((step) => timeline.now <= step.end));
/** @param {number} step */
const endOfStep = (step) => run.guide?.[step - 1]?.end ?? 0;

/** Shows a run that the worker has just opened. @param {number} at */
function showRun(at) {
  scenario = scenarios.find((s) => s.name === run.scenario) ?? scenario;
  selected = savedPosition = "";
  drawScenario();
  timeline.seek(at);
  timeline.paused = scenario.moves > 0;
  timeline.draw();
}

/**
 * Opens a link. Without one, it opens the tour. Unless the link is the page's new address, the browser's Back button
 * returns to a run of the reader's own.
 * @param {string} link
 */
function openRun(link, isAddress = false) {
  const savedStep = isAddress || !run ? history.state?.stepLeft : 0;
  enqueue(async () => {
    timeline.stop();
    const left = run?.moves && !run.guide && !isAddress && (await send({ op: "link", at: requestTime() })).link;
    const { error, reset, at = 0 } = await send({ op: "open", text: link || tour.name });
    if (reset && left) keepInHistory(left);
    if (!reset) {
      if (run || !(await send({ op: "open", text: tour.name })).reset) return;
      showNotice(error);
    }
    stepLeft = savedStep ?? 0;
    showRun(at);
  });
}

/** Shows the same step, or replays the reader's moves, under the other rule. @param {boolean} safe */
function switchRule(safe) {
  enqueue(async () => {
    if (run.safe === safe) return;
    timeline.stop();
    const { reset, at = 0 } = await send({ op: "switch", safe, at: requestTime() });
    if (reset) showRun(at);
  });
}

/** Applies an action at the time shown. After a rewind, the run branches there. @param {string} text @param {number} [message] */
function act(text, message) {
  enqueue(async () => {
    const wasPlaying = timeline.playing;
    timeline.stop();
    if (run.guide) stepLeft = currentStep();
    const wait = timeline.paused && text.startsWith("produce:") ? ` wait:${scenario.writeTime}` : "";
    const { error } = await send({ op: "act", text: text + wait, message, at: requestTime() });
    if (!error) timeline.now = timeline.recording.end;
    timeline.draw();
    saveRun();
    // After a challenge's last move, only time can bring the verdict.
    if (error ? wasPlaying : !timeline.paused || run.moves === scenario.moves) timeline.resume();
  });
}

/** Plays the guide's next step, or skips to the end of the step that is playing. */
function nextStep() {
  const step = run.guide?.find((s) => s.end > timeline.now);
  selected = "";
  if (step && (timeline.playing || reducedMotion.matches)) timeline.seek(step.end);
  else if (step) timeline.play(() => step.end);
}

const previousStep = () => timeline.seek(endOfStep(currentStep() - 1));
/** @param {boolean} safe */
const scenarioLink = (safe) => `${scenario.name}/${safe ? "safe" : "unsafe"}`;
/** @param {boolean} safe */
const restart = (safe) => openRun(scenarioLink(safe));
const resumeGuide = () => openRun(`${scenarioLink(run.safe)}/step=${stepLeft}`);
const openNext = () => openRun(scenario.next);

function drawScenario() {
  input("scenario").value = scenario.name;
  document.title = `${scenario.title} · Logbook playground`;
  for (const field of /** @type {const} */ (["title", "summary", "note", "source"])) byId(field).textContent = scenario[field];
  Object.assign(byId("source"), { href: scenario.url, hidden: !scenario.url });
  const { lesson = "", app = false } = scenario;
  const [number, ...words] = lesson.split("-");
  byId("lesson").replaceChildren(`Lesson ${number}`, element("span", "", `: ${words.join(" ")}`));
  linkLesson(lesson);
  setText("resume", `Resume the ${scenario === tour ? "tour" : "guide"}`);
  byId("hint").hidden = !scenario.moves;
  byId("rules").hidden = !scenario.safe.label;
  byId("unsafe").replaceChildren(element("b", "", "Unsafe: "), scenario.unsafe.label);
  byId("safe").replaceChildren(element("b", "", "Safe: "), scenario.safe.label);
  byId("unsafe").ariaPressed = `${!run.safe}`;
  byId("safe").ariaPressed = `${run.safe}`;
  // The reader's choices last until the scenario, or the acks of its rule, change.
  const acks = (run.safe ? scenario.safe : scenario.unsafe).acks || "all";
  const replicas = timeline.recording.frames[0].brokers.filter((b) => b.replica);
  const buildTargets = () => [new Option("to the leader", "0"), ...replicas.map((_, i) => new Option(`to broker ${i + 1}`, `${i + 1}`))];
  if (update(byId("target"), [scenario.name, acks], buildTargets)) input("acks").value = acks;
  byId("acks").hidden = byId("target").hidden = byId("settings").hidden = app;
  byId("produce").textContent = app ? "Send an order" : "Produce";
}

/** Returns the label and action of the button that leads on, unless Produce is the primary button. @param {string} [verdict] @returns {[string, () => void] | []} */
function choosePrimary(verdict) {
  if (run.guide && timeline.now < timeline.recording.end) return [timeline.now === 0 ? "Start" : "Next", nextStep];
  if (run.guide && scenario.safe.label && !run.safe) return ["Try the fix", () => restart(true)];
  if (scenario.next && (run.guide || (scenario.moves > 0 && verdict === "solved"))) return ["Next scenario", openNext];
  return verdict === "missed" ? ["Try again", () => restart(run.safe)] : [];
}

/** @param {string} [verdict] */
function drawActions(verdict) {
  const [label = "", action = null] = choosePrimary(verdict);
  const hadFocus = byId("actions").matches(":focus-within") || (run.guide && byId("resume").matches(":focus"));
  setText("next", label);
  Object.assign(byId("next"), { hidden: !label, onclick: action });
  byId("produce-controls").hidden = Boolean(label);
  byId("previous").hidden = !run.guide || timeline.now === 0;
  byId("resume").hidden = Boolean(run.guide) || (scenario !== tour && !scenario.fix);
  byId("onward").hidden = !scenario.next || !["Try the fix", "Try again"].includes(label);
  if (hadFocus && !byId("actions").querySelector(":focus")?.clientWidth) byId(label ? "next" : "produce").focus();
}

/** @param {LogEvent[]} past */
function drawNarration(past) {
  const [step, steps] = [currentStep(), run.guide ?? []];
  let position = step ? `Step ${step} of ${steps.length}` : scenario.group;
  if (!run.guide && run.moves) position = "Your own run";
  const used = run.movedAt?.filter((at) => at <= timeline.now).length ?? 0;
  if (scenario.moves) position = `${Math.min(used, scenario.moves)} of ${scenario.moves} moves used`;
  setText("position", position);
  update(byId("dots"), [step, steps.length], () => steps.map((_, i) => element("i", i < step ? "reached" : "")));
  const latest = run.guide || scenario.moves || !run.moves ? undefined : past.findLast((e) => !isVerdict(e) && e.kind !== "stall");
  // A reader who takes over during the tour has not met this term yet.
  const news = latest?.text.replace(/ ISR /, " ISR (the list of up-to-date brokers) ");
  const text = steps[step - 1]?.text ?? news ?? (run.safe ? scenario.fix : scenario.summary);
  update(byId("narration"), text, () => prose(text));
}

let drawnSettings = "";
let savedPosition = "";
hooks.stepStart = () => (run.guide ? endOfStep(currentStep() - 1) : undefined);
/** @param {Frame} frame */
hooks.drawCaption = (frame) => {
  document.body.dataset.mode = run.guide ? "guide" : "free";
  const past = timeline.recording.events.filter((e) => e.at <= timeline.now);
  const { verdict } = frame;
  const stall = frame.stall && { kind: "stall", text: frame.stall.text };
  // A guide's own text explains its stalls, but does not name the error of a partition without a leader.
  const showStall = run.guide ? !verdict && !frame.leader && !frame.app && scenario.safe.label : !verdict || !scenario.moves;
  drawVerdicts([verdict, showStall && stall].flatMap((v) => v || []));
  drawNarration(past);
  drawActions(verdict?.kind);
  const isJudged = verdict?.kind === "solved" || verdict?.kind === "missed";
  byId("stopped").hidden = Boolean(run.guide) || !timeline.paused || isJudged;
  byId("take-over").hidden = !run.guide || selected !== "";
  setText("take-over", `Tap a ${scenario.app ? "client" : "broker"} to break it`);
  drawTools(frame);
  byId("show-events").ariaExpanded = `${!byId("inspector").hidden}`;
  setText("inspect", `${byId("inspector").hidden ? "Show" : "Hide"} events and settings`);
  if (drawnSettings !== JSON.stringify(frame.settings ?? {})) {
    drawnSettings = JSON.stringify(frame.settings ?? {});
    for (const select of byId("settings").querySelectorAll("select")) select.value = frame.settings?.[select.name] ?? "";
  }
  // While a guide plays, only its step is saved. A live run is saved at each move, and when it stops.
  const position = run.guide ? `step ${currentStep()}` : `${timeline.playing ? past.filter(isVerdict).length : timeline.now}`;
  if (position !== savedPosition) saveRun();
  savedPosition = position;
};

byId("header").append(byId("scenario"), byId("rules"), byId("menu"));
byId("story").prepend(byId("progress"));
byId("story").append(byId("notice"));
byId("caption").append(byId("actions"));
byId("transport").append(byId("show-events"));
byId("footer").prepend(byId("tools"));
byId("inspector").append(byId("settings"));
byId("inspector").hidden = true;
for (const label of new Set(scenarios.map((s) => s.group))) {
  const options = scenarios.filter((s) => s.group === label).map((s) => new Option(s.title, s.name));
  byId("scenario").append(Object.assign(element("optgroup", "", ...options), { label }));
}
byId("scenario").onchange = () => openRun(input("scenario").value);
byId("reset").onclick = () => restart(run?.safe);
byId("unsafe").onclick = () => switchRule(false);
byId("safe").onclick = () => switchRule(true);
byId("previous").onclick = previousStep;
byId("resume").onclick = resumeGuide;
byId("onward").onclick = openNext;
byId("produce").onclick = () => act(scenario.app ? "order" : `produce:${input("target").value}:${input("acks").value}`);
byId("explain").onclick = byId("hint").onclick = () => dialog("about").showModal();
byId("inspect").onclick = byId("show-events").onclick = () => {
  byId("inspector").hidden = !byId("inspector").hidden;
  timeline.draw();
  byId("events").scrollTop = byId("events").scrollHeight; // it could not scroll while it was hidden
};
// The arrow keys press these. While the timeline is hidden, they move by a whole step of the guide.
byId("back").onclick = () => run && (timelineShown() ? timeline.stepBack() : previousStep());
byId("step").onclick = () => run && (timelineShown() ? timeline.stepForward() : nextStep());
for (const select of byId("settings").querySelectorAll("select")) {
  select.onchange = () => {
    drawnSettings = ""; // show the setting in effect, not the one requested
    act(`set:${select.name}:${select.value}`);
  };
}

function closeMenu() {
  if (byId("menu").matches(":focus-within")) byId("menu").querySelector("summary")?.focus();
  byId("menu").removeAttribute("open");
}
// The menu closes before an item acts, so that a dialog returns the focus to the menu's button.
addEventListener("click", (e) => e.target instanceof Element && !e.target.closest("summary") && closeMenu(), { capture: true });
addEventListener("keydown", (e) => e.key === "Escape" && closeMenu());

// When the page is embedded, loader.js sizes the iframe to the reported height.
const reportHeight = () => parent.postMessage({ playgroundReady: true, height: document.documentElement.offsetHeight }, "*");
document.body.classList.toggle("framed", framed);
new ResizeObserver(reportHeight).observe(document.documentElement);
reportHeight();
// The event has the address that the reader asked for, which saveRun may have replaced by now.
addEventListener("hashchange", (e) => openRun(new URL(e.newURL).hash.slice(1), true));
openRun(initialLink());
