// The JSON forms of the types in recording.go, which documents them.

interface Recording {
  frames: Frame[];
  messages: Message[];
  clientMessages?: ClientMessage[];
  events: LogEvent[];
  end: number;
}
interface Frame {
  at: number;
  leader: number;
  brokers: Broker[];
  writes?: Write[];
  consumed?: string[];
  settings?: Record<string, string>;
  controller?: { state: "active" | "electing" | "no quorum"; active: number; reachable: number; voters: number };
  stall?: { text: string; error?: string };
  verdict?: { kind: string; text: string };
  app?: App;
}
interface App {
  coordinator: number;
  losingAck: boolean;
  partitions: AppPartition[];
  consumers: AppConsumer[];
}
interface AppPartition {
  leader: number;
  owner: number;
  committed: number;
  lag: number;
  log: { value: string; processed: number; problem?: "duplicate" | "skipped" | "repeated" }[];
}
interface AppConsumer {
  state: "off" | "crashed" | "joining" | "polling" | "working" | "committing" | "evicted";
  partitions: number[];
  batch: string[];
  processed: { value: string; again?: boolean }[];
}
interface Broker {
  down?: string;
  wiped?: boolean;
  faults?: string[];
  controller?: boolean;
  replica: boolean;
  role: string;
  leader: number;
  epoch: number;
  isr?: number[];
  eligible?: number[];
  hw: number;
  log?: LogRecord[];
  unsynced?: number;
  removed?: LogRecord[];
  /** The log start offset, and why the replica is stuck. Only films set them. */
  start?: number;
  problem?: string;
}
interface LogRecord {
  value: string;
  epoch: number;
  cause?: string;
}
interface Write {
  value: string;
  acks: string;
  state: string;
  acknowledged: boolean;
  error?: string;
  attempts?: number;
}
interface ClientMessage {
  at: number;
  until: number;
  client: string;
  broker: number;
  partition?: number;
  request: boolean;
  class: "produce" | "ack" | "error" | "read" | "commit" | "group";
  text: string;
  fate?: "dropped";
}
interface Message {
  id: number;
  at: number;
  until: number;
  from: number;
  to: number;
  class: string;
  text: string;
  fields: string;
  fate?: string;
}
interface LogEvent {
  at: number;
  kind: string;
  text: string;
}

/** sim.Film in its compact form. Times are in microseconds. */
interface SimFilm {
  brokers: number;
  partitions: string[];
  end: number;
  texts: string[];
  messages: number[][];
  processes: { at: number; broker: number; up: boolean; paused?: boolean; failing?: boolean; cut?: number[] }[];
  replicas: {
    at: number;
    broker: number;
    partition: number;
    role: string;
    epoch: number;
    leader: number;
    in_sync?: number[];
    start: number;
    hw: number;
    problem?: string;
    keep: number;
    more?: string[];
  }[];
  events: (LogEvent & { partition: number })[] | null;
}

declare const film: SimFilm | Recording;
