// Edits notebooks in the JupyterLab of make notebook, in Chromium. Run it with: make test-jupyterlab
const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { chromium } = require("playwright-core");

const root = path.join(__dirname, "../..");
const [, moduleName] = fs.readFileSync(path.join(root, "go.mod"), "utf8").match(/^module (\S+)/m);
const timeout = 300_000;

/** Starts JupyterLab on a folder, and returns the address of a page below it. */
async function startLab(t, folder) {
  const flags = "--no-browser --ip=127.0.0.1 --port=0 --LabApp.expose_app_in_browser=True";
  const options = { stdio: ["ignore", "ignore", "pipe"], detached: true };
  const server = spawn("make", ["-C", root, "notebook", `DIR=${folder}`, `JUPYTER_FLAGS=${flags}`], options);
  const closed = once(server, "close");
  t.after(async () => {
    if (server.exitCode === null) process.kill(-server.pid, "SIGTERM");
    await closed;
  });

  let log = "";
  server.stderr.on("data", (data) => {
    log += data;
  });
  while (server.exitCode === null) {
    const [, origin, token] = log.match(/(http:\/\/127\.0\.0\.1:[1-9]\d*)\/lab\?token=(\w+)\s/) ?? [];
    const address = (page) => `${origin}/${page}?token=${token}`;
    if (origin && (await fetch(address("api/status")).catch(() => null))) return address;
    await sleep(100); // Jupyter prints its address before it listens
  }
  assert.fail(log);
}

/** A notebook in a page. Cells are given by their index. */
class Notebook {
  constructor(page) {
    this.page = page;
  }

  /** Replaces all cells with new ones. */
  write(...texts) {
    return this.page.evaluate((texts) => {
      const shared = jupyterapp.shell.currentWidget.model.sharedModel;
      const old = shared.cells.length;
      for (const source of texts) shared.addCell({ cell_type: "code", source });
      shared.deleteCellRange(0, old);
    }, texts);
  }

  edit(i, text) {
    return this.page.evaluate(([i, text]) => jupyterapp.shell.currentWidget.model.cells.get(i).sharedModel.setSource(text), [i, text]);
  }

  /** Selects some cells, and chooses a command of the notebook's menus. */
  choose(command, first = 0, last = first) {
    return this.page.evaluate(
      async ([command, first, last]) => {
        const { content, sessionContext } = jupyterapp.shell.currentWidget;
        content.deselectAll();
        content.activeCellIndex = first;
        content.extendContiguousSelectionTo(last);
        await jupyterapp.commands.execute(`notebook:${command}`);
        await sessionContext.session.kernel.requestKernelInfo(); // Run All returns at the first error
      },
      [command, first, last],
    );
  }

  cell(i) {
    return this.page.evaluate((i) => jupyterapp.shell.currentWidget.model.toJSON().cells[i], i);
  }

  async run(i) {
    await this.choose("run-cell", i);
    const { outputs } = await this.cell(i);
    return outputs.map((output) => output.text ?? output.evalue ?? output.data["text/plain"] ?? "").join("");
  }
}

test("JupyterLab", { timeout: 4 * timeout }, async (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "logbook-"));
  const metadata = { kernelspec: { name: "logbook", display_name: "Logbook (Go)", language: "go" } };
  fs.writeFileSync(path.join(folder, "n.ipynb"), JSON.stringify({ nbformat: 4, nbformat_minor: 5, metadata, cells: [] }));

  const address = await startLab(t, folder);
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
  t.after(() => browser.close());

  const page = await browser.newPage();
  page.setDefaultTimeout(timeout);
  await page.goto(address("lab/tree/n.ipynb"));
  await page.waitForFunction(() => window.jupyterapp?.shell.currentWidget?.sessionContext?.session?.kernel?.status === "idle");
  const notebook = new Notebook(page);

  await t.test("a result follows the cells on the screen", async () => {
    await notebook.write("var total = 100", "func init() { total += 20 }", "func init() { total *= 2 }", "%%\nprint(total)");
    assert.match(await notebook.run(3), /total is declared above, in the cell with `var total = 100`, which has not run/);

    await notebook.choose("run-all-cells");
    await notebook.choose("move-cell-up", 2);
    assert.equal(await notebook.run(3), "220");

    await notebook.choose("delete-cell", 1);
    assert.equal(await notebook.run(2), "120");
    await notebook.choose("undo-cell-action");
    assert.equal(await notebook.run(3), "220");

    await notebook.choose("change-cell-to-markdown", 2);
    assert.equal(await notebook.run(3), "200");

    await notebook.choose("merge-cells", 0, 1);
    await notebook.run(0);
    await notebook.edit(0, "var total = 7");
    assert.match(await notebook.run(2), /^Note: cell \[\d+\] was edited since it ran, so this cell has its old total\.200$/);
  });

  await t.test("an answer that is pasted over an exercise gets its grader back", async () => {
    const grader = "%%\nlab.Grade(check)";
    const answer = "func check() error { return nil }";
    await notebook.write(`import "${moduleName}/engine/lab"\nfunc check() error { panic(lab.YourTurn("a")) }\n${grader}`);
    assert.match(await notebook.run(0), /NOT STARTED/);

    await notebook.edit(0, answer);
    assert.equal(await notebook.run(0), "PASSED\n");
    assert.ok((await notebook.cell(0)).source.endsWith(`${answer}\n\n${grader}`));
  });

  await t.test("an unanswered input box ends with its cell", async () => {
    await notebook.write("%with_inputs\n!until [ -e end ]; do sleep 0.1; done", "%%\nprint(1)");
    const running = notebook.run(0);
    await page.locator(".jp-Stdin-input").waitFor();
    fs.writeFileSync(path.join(folder, "end"), "");
    await running;

    assert.equal(await page.locator(".jp-Stdin-input").count(), 0);
    assert.equal(await notebook.run(1), "1");
  });
});
