/** The result of a run: the client history, fault statistics and invariant violations. */

import type { RaftErrorCode } from '../actors/raftError.js';
import type { ServerSnapshot } from '../machines/server.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Operation } from './clients/operation.js';
import type { Violation } from './law.js';
import type { Incident } from './timeline.js';

export type { Operation } from './clients/operation.js';

/** Records a process's correct refusal to start on a wrong, locked or damaged data folder. */
export interface Refusal {
  readonly server: ServerId;
  readonly code: RaftErrorCode;
  /** The error message for the operator. */
  readonly message: string;
  /** The virtual time at which the process refused to start, in ms. */
  readonly at: number;
}

/** The current state of one server. */
export interface ServerView {
  readonly id: ServerId;
  readonly isUp: boolean;
  readonly snapshot: ServerSnapshot | undefined;
  readonly lastApplied: number;
}

export interface FaultCount {
  fired: number;
  mattered: number;
}

export interface Run {
  readonly ok: boolean;
  readonly digest: string;
  readonly virtualMs: number;
  /** The number of messages, timers and disk completions delivered to servers. */
  readonly events: number;
  readonly violations: readonly Violation[];
  readonly history: readonly Operation[];
  /** For each fault kind, how often it was injected and how often it affected a server. */
  readonly faults: Readonly<Record<string, FaultCount>>;
  /** The cases in which a server detected a fault and correctly refused to start. */
  readonly detected: readonly Refusal[];
  readonly sometimes: Readonly<Record<string, number>>;
  /** @internal When and where faults were active, and which disruptions followed. */
  readonly incidents?: readonly Incident[];
}

/** Adds the incidents as a hidden property, so that they are not compared, printed or saved. */
export function withIncidents(run: Run, incidents: readonly Incident[]): Run {
  return Object.defineProperty(run, 'incidents', { value: incidents, enumerable: false });
}
