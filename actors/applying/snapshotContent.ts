/** What a snapshot holds: the applied state at one log entry. */
import type { Configuration } from '../../machines/state/configuration.js';
import type { LogBase } from '../../machines/state/log.js';
import type { SessionSnapshot } from './sessions.js';

/** The metadata of a snapshot, which precedes the state. */
export interface SnapshotHead {
  /** The last log entry that the snapshot includes. */
  readonly base: LogBase;
  /** The latest configuration at or before `base`. */
  readonly configuration: Configuration;
  readonly sessions: readonly SessionSnapshot[];
}

export interface SnapshotContent extends SnapshotHead {
  /** The chunks returned by the state machine's `snapshot`. */
  readonly state: Iterable<Uint8Array>;
}
