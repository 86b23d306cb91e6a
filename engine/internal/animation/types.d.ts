// The JSON forms of the types in recording.go, which documents them.

interface Recording {
  frames: Frame[];
  messages: Message[];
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
}
interface Broker {
  down?: string;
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
