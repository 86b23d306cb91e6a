// Moves a cursor over a recording: play, pause, step and seek.

class Timeline {
  /** @type {Required<Recording>} */
  recording = { frames: [], messages: [], clientMessages: [], events: [], end: 0 };
  now = 0;
  playing = false;
  /** Set when the user has paused, so that injecting a fault or producing does not resume playback. */
  paused = false;
  /** Runs a live cluster up to a time, and reports whether it could. @type {((until: number) => Promise<boolean>) | undefined} */
  extend;
  /** Incremented to cancel the playback or step in progress. */
  #generation = 0;
  /** @type {Frame | undefined} */
  #drawn;

  /** @param {Recording} added @param {boolean} reset whether to discard what was recorded before */
  append(added, reset) {
    if (reset) this.recording = { frames: [], messages: [], clientMessages: [], events: [], end: 0 };
    const r = this.recording;
    for (const m of added.messages ?? []) {
      const replaced = m.id <= r.messages.length && r.messages.findLast((old) => old.id === m.id);
      if (replaced) replaced.until = m.at;
      r.messages.push(m);
    }
    for (const frame of added.frames ?? []) r.frames.push(frame);
    for (const m of added.clientMessages ?? []) if (m.class !== "group") r.clientMessages.push(m);
    for (const event of added.events ?? []) r.events.push(event);
    r.end = added.end;
  }

  /** Returns the visible messages that are in flight now or later. */
  #upcoming() {
    const all = input("show-controller").checked;
    return this.recording.messages.filter((m) => m.until > this.now && (all || m.class !== "controller" || m.fate === "held"));
  }

  draw() {
    const frame = this.recording.frames.findLast((f) => f.at <= this.now);
    if (!frame) return;
    if (frame !== this.#drawn) drawFrame(frame);
    this.#drawn = frame;
    const messages = this.#upcoming().filter((m) => m.at <= this.now);
    hooks.drawCaption(frame);
    drawNetwork(frame, this.recording, messages, this.now);
    drawMessageList(messages.filter((m) => !this.playing || m.class !== "idle" || m.fate === "held"));
    drawEvents(this.recording, this.now);
    Object.assign(input("scrub"), { max: this.recording.end, value: this.now, ariaValueText: formatTime(this.now) });
    byId("clock").textContent = formatTime(this.now);
    setText("play", this.playing ? "Pause" : "Play");
  }

  stop() {
    this.#generation++;
    this.playing = false;
    this.draw();
  }

  pause() {
    this.paused = true;
    this.stop();
  }

  /** Jumps to a time. That counts as a pause only if the reader can see the clock. @param {number} time */
  seek(time) {
    this.now = Math.max(0, Math.min(time, this.recording.end));
    this.paused = timelineShown();
    this.stop();
  }

  /** Returns the times at which something other than idle traffic happens. */
  #changeTimes() {
    const { frames, events, messages, clientMessages } = this.recording;
    const all = input("show-controller").checked;
    return [...frames, ...events, ...clientMessages, ...messages.filter((m) => m.class !== "idle" && (all || m.class !== "controller"))].map((x) => x.at);
  }

  /**
   * Moves forward to target, or only to the next change. It reports whether playback can continue.
   * @param {number} target @param {boolean} stopAtChange
   */
  async #advance(target, stopAtChange) {
    const generation = this.#generation;
    const tick = 5; // the live cluster's sampling interval
    for (;;) {
      const next = stopAtChange ? this.#changeTimes().reduce((best, t) => (t > this.now && t < best ? t : best), target) : target;
      const horizon = Math.floor(this.recording.end) + tick;
      if (!this.extend || next < horizon) {
        this.now = this.extend ? next : Math.min(next, this.recording.end);
        return Boolean(this.extend) || this.now < this.recording.end;
      }
      if (!(await this.extend(stopAtChange ? horizon : next)) || generation !== this.#generation) return false;
    }
  }

  /** Returns a speed at which every message takes at least half a second, and quiet stretches pass quickly. */
  #automaticSpeed() {
    const moving = this.#upcoming().filter((m) => m.at <= this.now && m.class !== "idle" && m.fate !== "held" && isDrawn(m));
    const requests = this.recording.clientMessages.filter((m) => m.at <= this.now && this.now < m.until);
    return Math.min(this.extend ? 1 : 3, ...[...moving, ...requests].map((m) => Math.max(2, m.until - m.at) / 500));
  }

  /** Plays until the time that stopAt returns. */
  async play(stopAt = () => Number.POSITIVE_INFINITY) {
    const generation = ++this.#generation;
    this.playing = true;
    this.paused = false;
    this.draw();
    let before = await new Promise(requestAnimationFrame);
    for (let more = true; more && this.now < stopAt(); this.draw()) {
      const speed = Number(input("speed").value);
      const atFault = this.recording.events.some((e) => e.at === this.now && (e.kind === "fault" || e.kind === "cut"));
      if (!speed && atFault) await new Promise((resolve) => setTimeout(resolve, 600)); // long enough to see it
      const time = await new Promise(requestAnimationFrame);
      if (generation !== this.#generation) return;
      more = await this.#advance(Math.min(stopAt(), this.now + Math.min(100, time - before) * (speed || this.#automaticSpeed())), !speed);
      before = time;
    }
    if (generation === this.#generation) this.stop();
  }

  /** Resumes playback. A live run stops after 11 s without an event, which outlasts the brokers' 10 s timeouts. */
  resume() {
    if (!this.extend && this.now >= this.recording.end) this.now = 0;
    const from = this.now;
    this.play(() => (this.extend ? Math.max(from, this.recording.events.at(-1)?.at ?? 0) + 11_000 : this.recording.end));
  }

  async stepForward() {
    this.pause();
    await this.#advance(this.extend ? this.now + 1000 : this.recording.end, true);
    this.draw();
  }

  stepBack() {
    this.seek(this.#changeTimes().reduce((best, t) => (t < this.now && t > best ? t : best), 0));
  }
}

const timelineShown = () => byId("transport").clientWidth > 0;
const timeline = new Timeline();
byId("play").onclick = () => (timeline.playing ? timeline.pause() : timeline.resume());
byId("back").onclick = () => timeline.stepBack();
byId("step").onclick = () => timeline.stepForward();
byId("scrub").oninput = () => timeline.seek(Number(input("scrub").value));
byId("show-controller").onchange = () => timeline.draw();
new ResizeObserver(() => timeline.draw()).observe(byId("picture"));
// A button that the mouse pressed gives up the focus, so that Space plays instead of pressing it again.
addEventListener("click", (e) => {
  const focused = document.activeElement;
  if (e.detail > 0 && focused instanceof HTMLButtonElement && !focused.closest("dialog")) focused.blur();
});
addEventListener("keydown", (e) => {
  // The left and right arrows step even in a list, whose value the up and down arrows change.
  const handledBy = { " ": "select, dialog, button, summary, [type=checkbox]", ArrowLeft: "dialog", ArrowRight: "dialog" }[e.key] ?? "select, dialog";
  if (e.altKey || e.ctrlKey || e.metaKey || (e.target instanceof Element && e.target.closest(handledBy))) return;
  const command = {
    " ": () => byId("play").click(),
    ArrowLeft: () => byId("back").click(),
    ArrowRight: () => byId("step").click(),
    Home: () => timeline.seek(0),
    End: () => timeline.seek(timeline.recording.end),
  }[e.key];
  if (!command) return;
  e.preventDefault();
  command();
});
