/**
 * Defines a schedule, the input of a simulation: cluster size, faults and client requests. Anything
 * that a schedule does not mention works normally, so a minimized schedule contains only what
 * causes the failure.
 */
import type { TickLimits } from '../actors/basics/tickLimits.js';
import type { ClientSettings } from '../machines/client/clientContext.js';
import type { Settings } from '../machines/state/settings.js';
import type { FaultWindow } from './faults/fault.js';

/**
 * Clients with this number or higher use a session and may connect to any server. Clients with
 * lower numbers call a leader directly and never retry.
 */
export const sessionClientsFrom = 5;

/** One client request: a write if it has a `command`, otherwise a read of `query`. */
export interface LoadItem<C = unknown> {
  readonly at: number;
  readonly client: number;
  readonly command?: C;
  readonly query?: unknown;
  /** The number of the server that a client without a session calls. Default: a leader. */
  readonly server?: number;
  /** A session client aborts the request after this many virtual ms; the outcome is unknown. */
  readonly abortAfterMs?: number;
  /** Stops a session client and closes its session. It rejects all later requests. */
  readonly stop?: true;
}

/** Drops or delays one message, given by its sequence number on the link `from` to `to`. */
export interface Deviation {
  readonly from: number;
  readonly to: number;
  readonly message: number;
  readonly drop?: true;
  readonly extraMs?: number;
}

/** Limits on a server's work per event-loop tick (called a turn), and the delay between ticks. */
export interface Turns extends Partial<TickLimits> {
  /** Delay of work deferred to the next tick, in virtual ms. Default 0. */
  readonly turnMs?: number;
}

export interface Schedule<C = unknown> {
  /** Cluster size, 1 to 7. */
  readonly servers: number;
  /**
   * The number of initial members, which are the lowest-numbered servers. Default: all. The other
   * servers start with an empty log and can be added later. If this is set, handshakes check the
   * store ids recorded in the log.
   */
  readonly founders?: number;
  /** Duration of the run, in virtual ms. */
  readonly forMs: number;
  /** The faults, each with its start and duration. */
  readonly windows: readonly FaultWindow[];
  /** The requests of the clients. */
  readonly load: readonly LoadItem<C>[];
  /** Single messages to drop or delay. */
  readonly deviations: readonly Deviation[];
  /**
   * The timeout of the liveness checks that follow `forMs`, in virtual ms. The default, 0, disables
   * the checks. Faults that end within this time are first allowed to heal. The checks then run
   * only if a connected quorum is up.
   */
  readonly quietMs?: number;
  /** The minimum latency of a Raft message, in ms. Default 1. */
  readonly latencyMs?: number;
  /**
   * Whether servers get the signals of TCP: closed connections, fragments of messages with entries,
   * and the time in a handshake. Simulated whole processes always get the last. Default false.
   */
  readonly connectionSignals?: boolean;
  /** The times at which the state machine has extra timers, in virtual ms. They change nothing. */
  readonly timersAtMs?: readonly number[];
  /** Multiplies the delay of each message: its latency and what faults add. Default 1. */
  readonly delayScale?: number;
  /** Extra fsync latency of each server's disk, by server number, in ms. */
  readonly slowDisksMs?: readonly number[];
  /** Size of a log segment, at least 2 KiB. Default 256 KiB. */
  readonly segmentBytes?: number;
  /** Maximum number of records in a segment, at least 1. Default: as many as fit. */
  readonly segmentRecordsMax?: number;
  /** Maximum number of sessions. Default 4,096. */
  readonly sessionsMax?: number;
  /** Limits a server's work per event-loop tick more tightly than the default does. */
  readonly turns?: Turns;
  /** Until `untilMs`, each server sees its peers at this feature level, as in a rolling upgrade. */
  readonly oldPeers?: { readonly featureLevel: number; readonly untilMs: number };
  /** Overrides of the default server settings. */
  readonly settings?: Partial<Settings>;
  /** Overrides of the simulator's settings for session clients. */
  readonly clients?: Partial<ClientSettings>;
}

/** Returns a schedule without faults or client requests. */
export function benign(servers: number, forMs: number): Schedule<never> {
  return { servers, forMs, windows: [], load: [], deviations: [] };
}
