/**
 * Describes faults as plain data: kind, target server, start time and duration. `faults.ts` maps
 * each kind to its implementation, and `docs/internals/faults.md` lists all kinds.
 */
import type { MessageType } from '../../machines/state/messages.js';
import type { Deed } from './trigger.js';

export type { Deed } from './trigger.js';

/**
 * Selects the server that a fault affects:
 * - by number, starting at 0;
 * - by its state when the fault starts: `leader`, `follower` (any non-leader), `candidate`,
 *   `upToDate` (the follower with the longest log), or `onlyUpToDate` (the same, if it is unique);
 * - by a trigger: the next server that fires it, at that moment.
 */
export type Target =
  number | 'leader' | 'follower' | 'candidate' | 'upToDate' | 'onlyUpToDate' | Deed;

/**
 * A fault to inject. It lasts for the duration given in its {@link FaultWindow}, and then heals.
 */
export type Fault =
  /** Cuts all links between the servers in `side` and the others. */
  | { readonly kind: 'partition'; readonly side: readonly number[] }
  /** Cuts all links from and to one server, or only its links with server number `peer`. */
  | { readonly kind: 'isolate'; readonly server: Target; readonly peer?: number }
  /** Drops the messages from one server, or only those to `peer`. It still receives messages. */
  | { readonly kind: 'mute'; readonly server: Target; readonly peer?: number }
  /** Drops all messages to one server. The server still sends messages. */
  | { readonly kind: 'deafen'; readonly server: Target }
  /** Drops `percent` percent of all messages. */
  | { readonly kind: 'loss'; readonly percent: number }
  /** Delivers `percent` percent of all messages a second time, slightly later. */
  | { readonly kind: 'duplication'; readonly percent: number }
  /** Delays `percent` percent of all messages by up to `maxMs`, which reorders them. */
  | { readonly kind: 'delay'; readonly percent: number; readonly maxMs: number }
  /** Delays messages from `server` to server number `to` by `extraMs`, in that direction only. */
  | {
      readonly kind: 'slowLink';
      readonly server: Target;
      readonly to: number;
      readonly extraMs: number;
    }
  /** Adds exponentially distributed latency with a mean of about `meanMs` to every message. */
  | { readonly kind: 'latency'; readonly meanMs: number }
  /** Limits each link to `messages` messages per 100 ms, and drops the rest. */
  | { readonly kind: 'throttle'; readonly messages: number }
  /** Partitions the cluster into two halves that both stay connected to `server`. */
  | { readonly kind: 'bridge'; readonly server: Target }
  /** Connects each server only to its neighbours, so that each sees a different majority. */
  | { readonly kind: 'ring' }
  /** Alternately isolates and reconnects one server, every `everyMs`. */
  | { readonly kind: 'flap'; readonly server: Target; readonly everyMs: number }
  /** Holds back all messages to one server, and delivers them in a burst when the fault ends. */
  | { readonly kind: 'clog'; readonly server: Target }
  /** Drops `percent` percent of the messages of one type. */
  | { readonly kind: 'lossOf'; readonly type: MessageType; readonly percent: number }
  /**
   * Delivers `percent` percent of all messages again up to `maxMs` later, even if the sender or the
   * receiver has restarted meanwhile.
   */
  | { readonly kind: 'replay'; readonly percent: number; readonly maxMs: number }
  /**
   * Corrupts or truncates `percent` percent of all messages. They are then dropped, as the decoder
   * or the checksum of TCP or TLS would reject them.
   */
  | { readonly kind: 'corruption'; readonly percent: number }
  /** Power loss: kills the process, and each unsynced sector is lost at random. */
  | { readonly kind: 'crash'; readonly server: Target }
  /** Kills the process but not the machine, so completed writes survive. */
  | { readonly kind: 'kill'; readonly server: Target }
  /** Suspends the process and later resumes it, like SIGSTOP or a long GC pause. */
  | { readonly kind: 'pause'; readonly server: Target }
  /** Crashes the machine repeatedly, each time `everyMs` after it has started. */
  | { readonly kind: 'crashLoop'; readonly server: Target; readonly everyMs: number }
  /**
   * Crashes the machines one after another, each for `everyMs`. If `everyMs` is 0, all machines
   * crash at once.
   */
  | { readonly kind: 'crashAll'; readonly everyMs: number }
  /** Delays all inputs and timers of a process by `extraMs`. */
  | { readonly kind: 'sluggish'; readonly server: Target; readonly extraMs: number }
  /** Suspends the process in its next step, after the transition and before its effects. */
  | { readonly kind: 'stall'; readonly server: Target }
  /** Makes the next entry that the server applies block its process until the fault ends. */
  | { readonly kind: 'longEntry'; readonly server: Target }
  /** Makes the server measure `tasks` runnable tasks per processor, which extends its timeouts. */
  | { readonly kind: 'cpuLoad'; readonly server: Target; readonly tasks: number }
  /**
   * Kills the process. When the fault ends, it restarts with other settings, and keeps them. Its
   * election timeout is then between 1 and 1.5 times `electionTimeoutMs`.
   */
  | {
      readonly kind: 'reconfigure';
      readonly server: Target;
      readonly electionTimeoutMs: number;
      readonly leaseReads: boolean;
    }
  /** Kills the process while it applies its next command. */
  | { readonly kind: 'outOfMemory'; readonly server: Target }
  /** Adds `extraMs` to every fsync of one server. */
  | { readonly kind: 'slowDisk'; readonly server: Target; readonly extraMs: number }
  /** Blocks the fsyncs of one server until the fault ends. */
  | { readonly kind: 'stallDisk'; readonly server: Target }
  /** Fails one server's fsyncs. The server must stop, and restarts when the fault ends. */
  | { readonly kind: 'failSync'; readonly server: Target }
  /** Like `failSync`, but for writes. A snapshot that cannot be written is abandoned. */
  | { readonly kind: 'failWrite'; readonly server: Target }
  /** Kills the process and fails its disk reads, so that it cannot start until the fault ends. */
  | { readonly kind: 'failRead'; readonly server: Target }
  /** Fails every operation that needs more disk space with ENOSPC. */
  | { readonly kind: 'fullDisk'; readonly server: Target }
  /** Shifts the wall clock of one server by `ms` until the fault ends. */
  | { readonly kind: 'clockJump'; readonly server: Target; readonly ms: number }
  /** Speeds up the clock of one server by `percent`, or slows it down if negative. */
  | { readonly kind: 'drift'; readonly server: Target; readonly percent: number }
  /** Alternately shifts the wall clock of one server by `ms` and back, every `everyMs`. */
  | {
      readonly kind: 'strobe';
      readonly server: Target;
      readonly ms: number;
      readonly everyMs: number;
    }
  /** Makes a server's random timeouts as short as possible. Two such servers split the vote. */
  | { readonly kind: 'impatient'; readonly server: Target }
  /** Requests a leadership transfer from one server. */
  | { readonly kind: 'transfer'; readonly server: Target }
  /**
   * Requests a membership change to the servers in `to`, and retries until a leader accepts it.
   * Servers that were removed earlier are left out. If the members are already right, the fault
   * requests the addresses in `move`, by server id.
   */
  | {
      readonly kind: 'change';
      readonly to: readonly number[];
      readonly move?: Readonly<Record<string, string>>;
    }
  /**
   * Kills the process and bootstraps its folder again. The server returns under its old id without
   * its durable state, and its peers reject it.
   */
  | { readonly kind: 'rejoin'; readonly server: Target }
  /**
   * Kills the process and empties its folder. When the fault ends, the server refuses to start
   * (`RAFT_NOT_FOUNDED`) and stays down.
   */
  | { readonly kind: 'wipe'; readonly server: Target }
  /**
   * Kills the servers `server` and `with` (default: the next by number) and exchanges their
   * folders. When the fault ends, both refuse to start (`RAFT_WRONG_CLUSTER`) and stay down. A
   * second swap restores their folders.
   */
  | { readonly kind: 'swap'; readonly server: Target; readonly with?: number }
  /**
   * Copies a server's folder when the fault starts, and restarts the server on that copy when the
   * fault ends. The server cannot detect the rollback. If a quorum depended on the lost state,
   * acknowledged entries are lost and invariants are violated.
   */
  | { readonly kind: 'restoreCopy'; readonly server: Target }
  /**
   * Flips a bit on the disk of one server, and kills the server when the fault ends. If recovery
   * reads that bit, the server refuses to start (`RAFT_STORE_DAMAGED`) and stays down.
   */
  | { readonly kind: 'bitRot'; readonly server: Target }
  /** Copies one sector of the log over another. The consequences are those of `bitRot`. */
  | { readonly kind: 'misdirected'; readonly server: Target }
  /** Kills the process and deletes one of its files. The consequences are those of `bitRot`. */
  | { readonly kind: 'loseFile'; readonly server: Target }
  /** Kills the process and truncates one of its files. The consequences are those of `bitRot`. */
  | { readonly kind: 'truncateFile'; readonly server: Target }
  /**
   * Damages the snapshot file of a server that keeps running. The fault flips a bit in the file,
   * truncates the file, or deletes it. The server replaces the file when a follower needs the
   * snapshot. If the server restarts before then, the effect is like that of `bitRot`.
   */
  | { readonly kind: 'damageSnapshot'; readonly server: Target }
  /**
   * Starts a second process on the folder of a running server. It is refused (`RAFT_STORE_LOCKED`),
   * and the first process is unaffected.
   */
  | { readonly kind: 'secondProcess'; readonly server: Target };

export type FaultKind = Fault['kind'];

/**
 * A fault that starts at time `at` and lasts for `dur`, both in virtual ms. If `when` is set, the
 * fault starts only once a server fires that trigger, at or after `at`.
 */
export interface FaultWindow {
  readonly at: number;
  readonly when?: Deed;
  readonly dur: number;
  readonly fault: Fault;
}

/** Returns the target of a fault, if it has one. */
export function targetOf(fault: Fault): Target | undefined {
  return 'server' in fault ? fault.server : undefined;
}
