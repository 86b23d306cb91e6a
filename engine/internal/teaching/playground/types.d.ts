// The JSON forms of the types in scenarios.go and server.go.

interface Scenario {
  name: string;
  group: string;
  title: string;
  summary: string;
  fix: string;
  note: string;
  source: string;
  url: string;
  unsafe: { label: string; acks: string };
  safe: { label: string; acks: string };
  moves: number;
  writeTime: number;
  next: string;
  lesson?: string;
  app?: boolean;
}
interface EngineRequest {
  op: "open" | "advance" | "act" | "switch" | "link" | "export";
  safe?: boolean;
  text?: string;
  at?: number;
  message?: number;
}
interface EngineResponse {
  error?: string;
  notice?: string;
  at?: number;
  reset: boolean;
  added: Recording;
  scenario: string;
  safe: boolean;
  guide?: { text: string; end: number }[];
  moves: number;
  movedAt?: number[];
  link?: string;
  test?: string;
}

// Defined by page.go.
declare const scenarios: Scenario[];
declare const workerSource: string;
declare const packedModule: string;

// Defined in the worker, by Go's wasm_exec.js and by the module.
declare class Go {
  importObject: WebAssembly.Imports;
  run(instance: WebAssembly.Instance): Promise<void>;
}
declare function handleRequest(json: string): string;
