// Uses the playground in Chromium, offline. TestBrowser in browser_test.go prepares the directory and runs the exported tests.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { test } = require("node:test");
const { pathToFileURL } = require("node:url");
const { chromium } = require("playwright-core");

const dir = process.argv[2];
const address = (file) => pathToFileURL(path.join(dir, file)).href;

const laptop = { width: 1366, height: 657 };
const book = { width: 736, height: 600 };
const phone = { width: 390, height: 664 };

/** Runs in the page. Returns what a reader cannot see without scrolling: whatever is off screen, clipped or covered. */
function findUnseen() {
  timeline.draw();
  const unseen = [];
  const wanted = "#narration, #verdict p, .primary, #resume, #tools button, .name, .record, .item b, .note, .tag, .election, .bookmark > span";
  for (const e of document.querySelectorAll(wanted)) {
    if (!e.checkVisibility()) continue;
    const { left, right, top, bottom } = e.getBoundingClientRect();
    const [x, y] = [(left + right) / 2, (top + bottom) / 2];
    const points = [
      [left + 2, y],
      [right - 2, y],
      [x, top + 2],
      [x, bottom - 2],
    ];
    if (!points.every((point) => e.contains(document.elementFromPoint(...point)))) unseen.push(`${e.className || e.id}: ${e.textContent}`);
  }
  for (const id of ["story", "producer", "rows", "consumers"]) if (!byId(id).clientHeight) unseen.push(id);
  if (document.documentElement.scrollWidth > innerWidth) unseen.push("the right edge");
  if (document.documentElement.offsetHeight > innerHeight) unseen.push(`the bottom edge, at ${document.documentElement.offsetHeight} px`);
  const primaries = [...document.querySelectorAll(".primary")].filter((e) => e.checkVisibility()).length;
  return primaries === 1 ? unseen : [...unseen, `${primaries} primary buttons`];
}

test("playground", async (t) => {
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ["--disable-gpu", "--disable-quic", "--disable-background-networking"] });
  t.after(() => browser.close());
  const page = await browser.newPage({ offline: true, viewport: laptop, reducedMotion: "reduce" });
  page.setDefaultTimeout(90_000);
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.stack));

  const idle = () => page.waitForSelector("body[aria-busy=false]");
  const text = (selector) => page.textContent(selector);
  const texts = (selector) => page.locator(selector).allTextContents();
  const log = (id) => texts(`[aria-label="Broker ${id}"] .record:not(.removed) b`);
  const hash = () => page.evaluate(() => location.hash.slice(1));
  async function press(selector) {
    await page.press(selector, "Enter");
    await idle();
  }
  async function choose(item) {
    await page.press("#menu summary", "Enter");
    await press(item);
  }
  async function actOn(part, label) {
    const name = `[aria-label="${part}"] button.name`;
    if ((await page.getAttribute(name, "aria-pressed")) !== "true") await page.press(name, "Enter");
    await press(`#tools >> text='${label}'`);
  }
  async function open(link) {
    await page.evaluate(
      (hash) =>
        new Promise((resolve) => {
          addEventListener("hashchange", () => resolve(), { once: true });
          history.replaceState(null, "", "#");
          location.hash = hash;
        }),
      link,
    );
    await idle();
  }
  /** Runs the cluster for a virtual time, and leaves it paused. */
  async function advance(ms) {
    await page.evaluate(async (ms) => {
      timeline.pause();
      await timeline.extend(timeline.recording.end + ms);
      timeline.seek(timeline.recording.end);
    }, ms);
    await idle();
  }
  async function assertFits(what) {
    for (const size of [phone, book, laptop]) {
      await page.setViewportSize(size);
      assert.deepEqual(await page.evaluate(findUnseen), [], `${what} at ${size.width} px`);
    }
  }
  let exported = 0;
  function saveTest(source) {
    fs.writeFileSync(path.join(dir, `run${++exported}_test.go`), source.replace("func Test", `func TestRun${exported}`));
    return source;
  }
  async function copy(item) {
    await choose(item);
    const copied = await page.inputValue("#shared");
    await press("#close-share");
    return copied;
  }
  const exportTest = async () => saveTest(await copy("#copy-test"));

  await page.goto(address("playground.html"));
  await idle();

  await t.test("the tour opens first, draws the clients' messages and leads on", async () => {
    assert.equal(await page.inputValue("#scenario"), "tour");
    assert.match(await text("#narration"), /^Kafka .* real brokers/);
    await page.keyboard.press("Tab");
    assert.equal(await text(":focus"), "Start");
    await press(":focus");
    const messages = [];
    for (; ; await press("#next")) {
      messages.push(...(await texts(".note")));
      if ((await text("#next")) !== "Next") break;
    }
    assert.deepEqual(messages, ["write a", "ack a", "read a", "write b", "ack b", "read b"]);
    assert.deepEqual(await log(2), ["a", "b"]);
    assert.match(await text("#verdict .solved"), /survived/);
    await press("#next");
    assert.equal(await page.inputValue("#scenario"), "acks-1");
  });

  await t.test("the fix is introduced, and the producer resends what failed", async () => {
    await open("acks-1/unsafe/step=4");
    await press("#next:text-is('Try the fix')");
    assert.match(await text("#narration"), /^The fix is acks=all/);
    await page.keyboard.press("End");
    assert.deepEqual(await log(1), ["a", "b", "c"]);
    assert.match(await text("#producer"), /bsent twice/);
  });

  await t.test("a guide resumes at the step where the reader took over", async () => {
    for (const link of ["tour/unsafe/step=3", "acks-1/safe/step=1"]) {
      await open(link);
      const before = await hash();
      assert.ok(await page.isHidden("#resume"));
      await page.evaluate(() => timeline.pause());
      await actOn("Broker 2", "Kill");
      await advance(1500);
      assert.match(await text("#narration"), /up-to-date brokers.* to .1 3/);
      await press("#produce");
      await assertFits("a guide under the reader's control");
      await press("#resume");
      assert.equal(await hash(), before);
      assert.equal(await text(":focus"), "Next");
    }
    await open("sandbox");
    assert.ok(await page.isHidden("#resume"));
  });

  await t.test("selecting a broker on a phone keeps the caption", async () => {
    for (const link of ["tour/unsafe/step=3", "kip-279/unsafe/step=6"]) {
      await open(link);
      await page.setViewportSize(phone);
      await press("[aria-label='Broker 2'] button.name");
      assert.ok(await page.isVisible("#narration"));
      assert.doesNotMatch(`${await page.evaluate(findUnseen)}`, /narration|banner|Power off/);
    }
    await page.setViewportSize(laptop);
  });

  await t.test("a verdict clears the note about replayed moves", async () => {
    await open("acks-1/safe/step=1");
    await page.evaluate(() => timeline.pause());
    await actOn("Broker 1", "Cut off");
    await press("#produce");
    await press("#unsafe");
    await advance(50);
    assert.match(await text("#notice"), /broken no guarantee/);
    await advance(2000);
    assert.match(await text("#verdict"), /is lost/);
    assert.ok(await page.isHidden("#notice"));
  });

  await t.test("the events open at the newest", async () => {
    await open("kip-279/unsafe/step=6");
    await choose("#inspect");
    const [above, below] = await page.locator("#events").evaluate((e) => [e.scrollTop, e.scrollHeight - e.clientHeight - e.scrollTop]);
    assert.ok(above > 0 && below <= 1, `${above} px are hidden above, and ${below} px below`);
    await choose("#inspect");
  });

  await t.test("terms are defined on hover and focus", async () => {
    await open("acks-1/unsafe/step=1");
    await page.hover(".marker .term");
    assert.match(await page.textContent("#definition:visible"), /^The high watermark/);
    await page.focus(".belief .term");
    assert.match(await page.textContent("#definition:visible"), /^The in-sync replicas \(ISR\)/);
    await page.keyboard.press("Escape");
    assert.ok(await page.isHidden("#definition"));
    await page.mouse.move(0, 0);
  });

  await t.test("KIP-101 loses a record only under the old rule", async () => {
    await page.emulateMedia({ reducedMotion: "no-preference" });
    await open("kip-101");
    await page.evaluate(() => Object.assign(input("speed"), { value: "4" }));
    for (const safe of [false, true]) {
      for (let step = 1; step <= 5; step++) {
        await page.click("#next");
        await page.waitForFunction(() => !timeline.playing);
        assert.equal(await text("#position"), `Step ${step} of 5`);
      }
      assert.deepEqual(await log(2), safe ? ["a", "b", "c"] : ["a", "c"]);
      assert.match(await text("#verdict"), safe ? /^✓ / : /b was acknowledged with acks=all and is lost/);
      assert.equal((await exportTest()).includes("TruncateToHighWatermark"), !safe);
      await page.emulateMedia({ reducedMotion: "reduce" });
      await press("#next");
    }
    await page.mouse.move(0, 0);
  });

  await t.test("WebAssembly records the same traces as native code, and every step of a guide fits the window", async () => {
    const unseen = [];
    for (const link of JSON.parse(fs.readFileSync(path.join(dir, "links.json")))) {
      await open(link);
      const response = await page.evaluate(() => send({ op: "export" }));
      assert.equal(response.link, link);
      saveTest(`package replay_test\n\n${response.test}`);
      for (const size of response.guide ? [phone, book, laptop] : []) {
        await page.setViewportSize(size);
        const steps = await page.evaluate(`[0, ...run.guide.map((step) => step.end)].map((end) => (timeline.seek(end), (${findUnseen})()))`);
        unseen.push(...steps.flatMap((names, step) => names.map((name) => `${link}, step ${step}, ${size.width} px: ${name}`)));
      }
    }
    assert.deepEqual(unseen, []);
  });

  await t.test("an application incident shows offsets and lag, and the reader can take over", async () => {
    await open("vanished-orders/unsafe/step=4");
    assert.match(await text("[aria-label='Partition 0']"), /lag 0.*bskippedcskippedcommitted offset 3/);
    await page.evaluate(() => timeline.pause());
    await actOn("Consumer 2", "Crash");
    await press("#produce");
    await advance(200);
    assert.match(await text("[aria-label='Partition 0']"), /lag 1/);
    await assertFits("an application under the reader's control");
  });

  await t.test("a missed challenge is explained and can be tried again", async () => {
    await open("lose-acks-1");
    await assertFits("a challenge");
    await page.selectOption("#acks", "1");
    await press("#produce");
    await actOn("Broker 1", "Kill");
    await page.waitForSelector("#verdict .missed");
    await advance(0);
    assert.match(await text("#verdict"), /Record a survives/);
    await assertFits("a missed challenge");
    await press("#next:text-is('Try again')");
    assert.equal(await text("#position"), "0 of 2 moves used");
    assert.equal(await page.inputValue("#acks"), "1");
    await choose("#reset");
    assert.equal(await page.inputValue("#acks"), "1");
    await page.selectOption("#scenario", "lose-acks-all");
    await idle();
    assert.equal(await page.inputValue("#acks"), "all");
  });

  await t.test("a challenge says that the clock is stopped, and its plain solution works", async () => {
    await open("lose-acks-all");
    assert.match(await page.textContent("#stopped:visible"), /^Clock stopped/);
    await press("#produce");
    await assertFits("a stopped clock");
    for (const id of [1, 2, 3]) await actOn(`Broker ${id}`, "Power off");
    assert.match(await text("#verdict .solved"), /Solved in 4 moves/);
    assert.ok(await page.isHidden("#stopped"));
  });

  await t.test("the caption agrees with the picture off the guided paths", async () => {
    const comesBack =
      "produce:1:all,wait:200,kill:3,wait:1500,produce:1:all,wait:200,kill:1,kill:2,start:3,wait:3000,kill:3,wait:200,start:1,start:2,wait:4265";
    const slow = "produce:0:all,wait:595,kill:2,slow:1,slow:3,wait:12370";
    for (const [scenario, moves, caption, button] of [
      ["unclean-election", comesBack, /^Record b was lost, and came back/, ""],
      ["lose-acks-all", slow, /^Not solved. Record a survives/, "Try again"],
      ["lose-acks-1", "produce:0:1,drop:1:2:FetchResponse:0,wait:2000", /fetches again/, "Try again"],
      ["lose-acks-1", "produce:2:1,produce:0:1,wait:2000", /for a.*Record b survives/, "Try again"],
      ["sandbox", slow, /slow broker/, ""],
      ["sandbox-5", "produce:0:all,wait:445,kill:3,wait:1960,wipe:1,wipe:2,start:1,start:2,start:3,wait:3000", /only an unclean election/, ""],
      ["ghost-write", "produce:0:all,kill:2,wait:4000", /leader carried on/, "Try again"],
      ["sandbox", "wipe:1,wipe:2,wipe:3,start:1,start:2,start:3,wait:3000,produce:0:all,wait:50", /no longer exists.*UNKNOWN_TOPIC/, ""],
      ["sandbox", "wipe:1,wipe:2,start:1,start:2,wait:3000", /too few voters/, ""],
    ]) {
      await open(`${scenario}/unsafe`);
      await page.evaluate(
        async (text) => {
          await send({ op: "act", text, at: 0 });
          timeline.seek(timeline.recording.end);
        },
        moves.replaceAll(",", " "),
      );
      await idle();
      assert.match(await text("#verdict"), caption);
      assert.equal(await text("#next"), button);
      await assertFits(moves);
    }
  });

  await t.test("a double click makes one move, and a rewind takes it back", async () => {
    await open("lose-acks-1");
    await press("[aria-label='Broker 2'] button.name");
    await page.dblclick("#tools >> text='Cut off'", { delay: 100 });
    await idle();
    assert.equal(await text("#position"), "1 of 2 moves used");
    await page.evaluate(() => timeline.seek(0));
    assert.equal(await text("#position"), "0 of 2 moves used");
    await page.mouse.move(0, 0);
  });

  await t.test("a double click on a challenge's buttons spends one move at most", async () => {
    async function doubleClick(selector) {
      await page.hover(selector);
      for (const clickCount of [1, 2]) {
        await page.mouse.down({ clickCount });
        await page.mouse.up({ clickCount });
        await idle();
      }
    }
    await open("lose-acks-1");
    await doubleClick("#produce");
    assert.equal(await text("#position"), "1 of 2 moves used");
    await actOn("Broker 2", "Slow");
    await advance(3000);
    await doubleClick("#next:text-is('Try again')");
    assert.equal(await text("#position"), "0 of 2 moves used");

    await actOn("Broker 1", "Cut off");
    await press("[aria-label='Producer'] button.name");
    await doubleClick("#tools >> text='Write with acks=1'");
    assert.ok(await page.isHidden("#notice"));
    await advance(3000);
    await doubleClick("#next:text-is('Next scenario')");
    assert.equal(await page.inputValue("#scenario"), "ghost-write");
    assert.equal(await text("#position"), "0 of 2 moves used");

    await open("sandbox");
    await advance(0);
    await doubleClick("#produce");
    assert.deepEqual(await log(1), ["a", "b"]);
    await page.mouse.move(0, 0);
  });

  await t.test("the picture and the verdict say what is true of wipes, losses and acks=1", async () => {
    await open("v1/sandbox/unsafe/produce:0:all,wait:205,wipe:2,wipe:3,start:2,start:3,wait:15000/d8ebef2e.");
    assert.ok(await page.isHidden("#notice"));
    assert.deepEqual(await texts("[aria-label='Broker 2'] .tag"), ["no controller"]);
    await actOn("Broker 2", "Wipe");
    await actOn("Broker 2", "Power off");
    assert.deepEqual(await texts("[aria-label='Broker 2'] .tag"), ["disk wiped"]);

    await open("ghost-write");
    await actOn("Producer", "Write with acks=1");
    await actOn("Broker 1", "Kill");
    await advance(3000);
    assert.match(await text("#verdict"), /Use acks=all/);

    await open("sandbox");
    await advance(0);
    await actOn("Broker 1", "Cut off");
    for (let i = 0; i < 2; i++) await actOn("Producer", "Write with acks=1");
    await advance(3000);
    assert.match(await text("#verdict"), /Record b .* is lost.* Also lost: a\./);
    assert.match(await copy("#copy-test"), /"b"/);
    await page.evaluate(() => timeline.seek(0));
    assert.doesNotMatch(await copy("#copy-test"), /s\.Cut|s\.Send/);
  });

  await t.test("a guide resumes at its step after the browser's Back and a reload", async () => {
    for (const comeBack of [
      () =>
        page
          .selectOption("#scenario", "sandbox")
          .then(idle)
          .then(() => page.goBack()),
      () => page.reload(),
    ]) {
      await open("tour/unsafe/step=3");
      await page.evaluate(() => timeline.pause());
      await actOn("Broker 2", "Kill");
      await comeBack();
      await page.waitForSelector("[aria-label='Broker 2'].down");
      await press("#resume");
      assert.equal(await text("#position"), "Step 3 of 5");
    }
  });

  await t.test("the tour fits a phone on its side", async () => {
    await page.setViewportSize({ width: 844, height: 390 });
    for (let step = 0; step <= 5; step++) {
      await open(`tour/unsafe/step=${step}`);
      const unseen = (await page.evaluate(findUnseen)).filter((what) => !what.startsWith("the bottom edge"));
      assert.deepEqual(unseen, [], `step ${step}`);
    }
    await page.setViewportSize(laptop);
  });

  await t.test("a past divergence does not define its offset as a bookmark", async () => {
    await open("kip-279/unsafe/step=6");
    await actOn("Broker 2", "Wipe");
    await advance(100);
    assert.match(await text("#verdict"), /diverged earlier/);
    assert.equal(await page.locator("#verdict [data-definition*=bookmark]").count(), 0);
  });

  await t.test("the clock runs for a reader who takes over after Back", async () => {
    await open("tour/unsafe/step=3");
    await press("#previous");
    await actOn("Broker 2", "Kill");
    assert.equal(await text("#play"), "Pause");
    await advance(0);
  });

  await t.test("the right arrow steps while the list of scenarios has the focus", async () => {
    await open("tour");
    await page.press("#scenario", "ArrowRight");
    await idle();
    assert.equal(await page.inputValue("#scenario"), "tour");
    assert.equal(await text("#position"), "Step 1 of 5");
  });

  await t.test("a phone shows how to take over, and legible labels after a burst of writes", async () => {
    await page.setViewportSize(phone);
    await open("tour/unsafe/step=3");
    assert.match(await page.textContent("#take-over:visible"), /Tap a broker/);
    for (const label of [".record", ".marker", ".belief"]) {
      const first = page.locator(label).first();
      assert.ok((await first.evaluate((e) => Number.parseFloat(getComputedStyle(e).fontSize))) >= 11, label);
    }

    await open("sandbox");
    await advance(0);
    for (let i = 0; i < 7; i++) await press("#produce");
    await advance(200);
    const copied = page.locator(".flight.delivered").first();
    assert.match(await copied.textContent(), /^copy .…g$/);
    assert.ok((await copied.boundingBox()).height < 24);
    await page.setViewportSize(laptop);
  });

  await t.test("a lesson is linked only where it exists", async () => {
    await open("vanished-orders");
    assert.equal(await page.evaluate(() => inCheckout()), false);
    assert.equal(await page.getAttribute("#lesson", "href"), null);
    assert.match(await page.textContent("#lesson:visible"), /^Lesson 27/);

    fs.mkdirSync(path.join(dir, "notebooks/images"), { recursive: true });
    fs.copyFileSync(path.join(__dirname, "../../../../notebooks/images/tour.svg"), path.join(dir, "notebooks/images/tour.svg"));
    await page.reload();
    assert.equal(await page.getAttribute("#lesson[href]", "href"), "tutorials/27-vanished-orders/README.md");
  });

  await t.test("a lost quorum is explained, and Space plays after a click", async () => {
    await open("sandbox");
    await advance(0);
    await actOn("Broker 2", "Kill");
    await advance(2000);
    await page.click("[aria-label='Broker 3'] .name");
    await page.click("#tools >> text='Kill'");
    await idle();
    await page.keyboard.press("Space");
    assert.equal(await text("#play"), "Pause");
    await page.mouse.move(0, 0);
    await advance(3000);
    assert.match(await text("[aria-label='Broker 3']"), /crashed/);
    assert.match(await text("#quorum"), /no quorum \(1 of 3\)/);
    assert.match(await text("#verdict"), /controller quorum.*[A-Z]+_[A-Z]+/);
    await assertFits("a stalled sandbox");
  });

  await t.test("the rule switch and a reload keep the step and the moves", async () => {
    await open("kip-101/unsafe/step=2");
    await press("#safe");
    assert.match(await hash(), /^v\d\/kip-101\/safe\/guide\/.*\/step=2$/);
    await press("#unsafe");
    await page.evaluate(() => timeline.pause());
    await actOn("Broker 2", "Kill");
    await advance(50);
    await actOn("Broker 2", "Restart");
    await advance(50);
    await press("#safe");
    await assertFits("replayed moves");
    const link = await hash();
    assert.match(link, /\/safe\/.*kill:2,wait:50,start:2/);
    await page.reload();
    await idle();
    assert.equal((await copy("#copy-link")).split("#")[1], link);
    assert.deepEqual(await log(2), ["a", "b"]);
  });

  await t.test("hold, drop, rewind and branch by keyboard", async () => {
    await open("sandbox");
    await page.press("#play", "Home");
    await press("#show-events");
    await press("#produce");
    await press("#messages .bar:has-text('1 → 2: a') >> text=Hold");
    await press("#messages .bar:has-text('1 → 3: a') >> text=Drop");
    await press("#messages >> text=Release");
    await page.press("#play", "ArrowRight");
    await page.waitForSelector("[aria-label='Broker 2'] .record");
    assert.deepEqual(await log(3), []);
    await page.press("#play", "ArrowLeft");
    assert.deepEqual(await log(2), []);
    await actOn("Broker 2", "Kill");
    await press("#play");
    await page.waitForSelector("#producer .acknowledged");
    assert.deepEqual(await log(2), []);
    assert.match(await exportTest(), /Hold.*Drop.*Release.*KillProcess\(2\)/s);
  });

  await t.test("a pasted link may be wrapped", async () => {
    await choose("#paste-link");
    await page.fill("#shared", " elsewhere/playground.html#acks-1/\nsafe\n");
    await press("#open-link");
    assert.equal(await text("#rules [aria-pressed=true]"), "Safe: acks=all");
  });

  await t.test("Open link keeps the run if there is no link, and Back returns to it", async () => {
    await open("sandbox");
    await advance(0);
    await actOn("Broker 2", "Kill");
    const own = await hash();
    await choose("#paste-link");
    for (const [pasted, problem] of [
      [" ", /empty/],
      ["http://localhost/playground.html", /after # is missing/],
    ]) {
      await page.fill("#shared", pasted);
      await press("#open-link");
      assert.match(await page.textContent("#share-status:visible"), problem);
      assert.equal(await hash(), own);
    }

    await page.fill("#shared", "playground.html%23kip-101");
    await press("#open-link");
    assert.equal(await page.inputValue("#scenario"), "kip-101");
    await page.goBack();
    await page.waitForSelector("[aria-label='Broker 2'].down");
    await idle();
    assert.equal(await hash(), own);
  });

  await t.test("a bad link gets an error", async () => {
    for (const link of ["v9/a/b/c/d", "v1/sandbox/safe/<img>/00000000", "x".repeat(100_000)]) {
      await open(link);
      assert.match(await text("#notice"), /^Cannot open this link: /);
      assert.equal(await page.locator("#notice *").count(), 0);
    }
  });

  await t.test("seeded random clicks leave the page working", async () => {
    await open("sandbox-5");
    await page.press("#play", "Home"); // paused, so that the run does not depend on real time
    await page.evaluate(async () => {
      for (let i = 0, seed = 1; i < 120; i++) {
        seed = (seed * 48271) % 2147483647;
        const buttons = document.querySelectorAll(["button.name[aria-pressed=false]", "#tools button", "#produce, #back, #messages button"][i % 3]);
        buttons[seed % buttons.length].click();
        await commands;
        if (seed % 3 === 0) await timeline.stepForward();
      }
    });
    await exportTest();
  });

  await t.test("the loader replaces the static picture with a frame that keeps its step", async () => {
    const frame = page.frameLocator("iframe");
    await page.goto(address("embedded.html"));
    await frame.locator("#next:text-is('Start')").press("Enter");
    await frame.locator("body[aria-busy=false] #position:has-text('Step 1 ')").waitFor();
    await page.waitForSelector("table", { state: "hidden" });
    await page.goto(address("embedded.html"));
    await frame.locator("#position:has-text('Step 1 ')").waitFor();
    assert.equal(await frame.locator("#scenario").inputValue(), "kip-966");
    await page.waitForFunction(() => document.querySelector("iframe").offsetHeight > 400);
    assert.ok((await page.locator("iframe").boundingBox()).height <= 600);
  });

  await t.test("in JupyterLab, the loader shows one message until the playground is built", async () => {
    const embedded = fs.readFileSync(path.join(dir, "embedded.html"), "utf8");
    await page.setContent(embedded.replace(/<iframe.*<\/iframe>/s, ""));
    assert.match(await text("body"), /press Shift\+Enter/);

    const config = '<script id="jupyter-config-data" type="application/json">{"baseUrl": "/"}</script>';
    await page.setContent(`<script>fetch = async () => ({ ok: false })</script>${config}`);
    await page.evaluate((html) => document.body.insertAdjacentHTML("beforeend", html), embedded);
    await page.getByText("still being built").waitFor();
    assert.doesNotMatch(await text("body"), /Shift\+Enter/);
  });

  await t.test("in JupyterLab, a lesson opens in the folder that the reader works in", async () => {
    const source = fs.readFileSync(path.join(dir, "playground.html"), "utf8").replaceAll("&", "&amp;").replaceAll('"', "&quot;");
    const config = '<script id="jupyter-config-data" type="application/json">{"baseUrl": "/base/"}</script>';
    for (const folder of ["lab/tree/mine", "lab/tree/notebooks"]) {
      fs.mkdirSync(path.join(dir, folder), { recursive: true });
      fs.writeFileSync(path.join(dir, folder, "lab.html"), `<meta charset="utf-8">${config}<iframe name="logbook:billed-twice" srcdoc="${source}"></iframe>`);
      await page.goto(address(`${folder}/lab.html`));
      assert.equal(await page.frameLocator("iframe").locator("#lesson[href]").getAttribute("href"), `/base/${folder}/26-billed-twice.ipynb`);
    }
  });

  await t.test("films use the same view", async () => {
    await page.goto(`${address("film.html")}#t=3`);
    assert.match(await text("[aria-label='Broker 2']"), /crashed/);
    assert.deepEqual(await log(2), ["v1"]);
    await page.goto(`${address("recording.html")}#t=9`);
    assert.equal(await text("h1"), "<b>title</b>");
    assert.deepEqual(await log(1), ["a", "c"]);
    assert.match(await text("#verdict"), /is lost/);
  });

  assert.deepEqual(errors, []);
});
