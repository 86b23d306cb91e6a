// The JupyterLab extension that tells Logbook's kernel the notebook's cells, just before it runs any.
// It is a Module Federation container, which is what JupyterLab loads, so it needs no build.
// install.py installs it, and extension.d.ts has the parts of JupyterLab that it uses.
(() => {
  const name = "logbook-kernel";

  /** @param {NotebookPanel | undefined} panel */
  function logbookKernel(panel) {
    const kernel = panel?.sessionContext.session?.kernel;
    return kernel?.name === "logbook" ? kernel : undefined;
  }

  /**
   * An empty, silent execution is queued in order with the cells, and has no state that a restart could lose.
   * @param {Kernel} kernel
   * @param {Notebook} notebook
   */
  function sendCells(kernel, notebook) {
    const code = [...notebook.model.cells].filter((cell) => cell.type === "code");
    const logbookCells = code.map((cell) => ({ id: cell.id, text: cell.sharedModel.getSource() }));
    kernel.requestExecute({ code: "", silent: true, store_history: false }, true, { logbookCells });
  }

  /**
   * @param {NotebookTracker} tracker
   * @param {NotebookActions} actions
   */
  function activate(tracker, actions) {
    const kernelOf = (/** @type {Notebook} */ notebook) => logbookKernel(tracker.find((panel) => panel.content === notebook));

    /** @type {Set<Notebook>} */
    const sent = new Set(); // Run All schedules every cell in one turn of the event loop
    actions.executionScheduled.connect((_, { notebook }) => {
      const kernel = kernelOf(notebook);
      if (!kernel || sent.has(notebook)) return;

      sent.add(notebook);
      queueMicrotask(() => sent.delete(notebook));
      sendCells(kernel, notebook);
    });

    // A program can end while its input box is open, and JupyterLab would then refuse to run any cell.
    actions.executed.connect((_, { notebook, cell }) => {
      const kernel = kernelOf(notebook);
      const boxes = cell.outputArea?.widgets.filter((widget) => widget.hasClass("jp-OutputArea-stdin-item")) ?? [];
      if (!kernel || boxes.length === 0) return;

      const hadFocus = boxes.some((box) => box.node.contains(document.activeElement));
      kernel.removeInputGuard();
      for (const box of boxes) box.dispose();
      if (hadFocus) notebook.activate();
    });
  }

  /** @type {ShareScope} */
  let shared;

  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[name] = {
    init(scope) {
      shared = scope;
    },
    async get() {
      const versions = Object.values(shared["@jupyterlab/notebook"]);
      const factory = await (versions.find((version) => version.loaded) ?? versions[0]).get();
      const { INotebookTracker, NotebookActions } = factory();

      /** @type {LabPlugin} */
      const plugin = {
        id: `${name}:cells`,
        autoStart: true,
        requires: [INotebookTracker],
        activate: (_, tracker) => activate(tracker, NotebookActions),
      };
      return () => ({ __esModule: true, default: plugin });
    },
  };
})();
