// The parts of JupyterLab that extension.js uses. The container and its share scope are what JupyterLab's builder emits, and
// not a promised API, so extension_test.cjs runs it in a browser.

interface Signal<T> {
  connect(slot: (sender: unknown, args: T) => void): void;
}

interface Kernel {
  name: string;
  requestExecute(content: { code: string; silent: boolean; store_history: boolean }, disposeOnDone: boolean, metadata: object): void;
  removeInputGuard(): void;
}

interface Widget {
  node: HTMLElement;
  hasClass(name: string): boolean;
  dispose(): void;
}

interface Notebook {
  model: { cells: Iterable<{ id: string; type: string; sharedModel: { getSource(): string } }> };
  activate(): void;
}

interface NotebookPanel {
  content: Notebook;
  sessionContext: { session: { kernel: Kernel | null } | null };
}

interface NotebookTracker {
  find(matches: (panel: NotebookPanel) => boolean): NotebookPanel | undefined;
}

interface NotebookActions {
  executionScheduled: Signal<{ notebook: Notebook }>;
  executed: Signal<{ notebook: Notebook; cell: { outputArea?: { widgets: Widget[] } } }>;
}

interface LabPlugin {
  id: string;
  autoStart: boolean;
  requires: unknown[];
  activate(app: unknown, tracker: NotebookTracker): void;
}

type NotebookPackage = { INotebookTracker: unknown; NotebookActions: NotebookActions };

/** The packages that JupyterLab shares, by name and version. */
type ShareScope = Record<string, Record<string, { loaded?: boolean; get(): Promise<() => NotebookPackage> }>>;

interface Window {
  _JUPYTERLAB: Record<string, { init(scope: ShareScope): void; get(): Promise<() => object> }>;
}
