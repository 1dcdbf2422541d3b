/**
 * A catalogue of the faults that simulators of distributed systems inject. Each row says how this
 * simulator injects the fault, or why it does not.
 */
import type { FaultKind } from './fault.js';

export interface CatalogueRow {
  readonly what: string;
  /** The fault kinds that inject it. */
  readonly kinds?: readonly FaultKind[];
  /** Other mechanisms in a run that cause it. */
  readonly inRuns?: string;
  /** Why runs do not cover it, and which tests do instead, if any. */
  readonly notInRuns?: string;
}

const byDraw =
  'randomized settings: a snapshot every few entries, no trailing entries, small chunks';
const ofGroups = 'multi-group runs with shard moves';

export const catalogue: Readonly<Record<string, CatalogueRow>> = {
  N1: { what: 'independent loss', kinds: ['loss'] },
  N2: { what: 'duplicates, including very late ones', kinds: ['duplication', 'replay'] },
  N3: { what: 'reordering', kinds: ['delay', 'latency'] },
  N4: { what: 'latency with a heavy tail', kinds: ['delay', 'latency'] },
  N5: { what: 'a slow link, one way', kinds: ['slowLink'] },
  N6: { what: 'a throttled link', kinds: ['throttle'] },
  N7: { what: 'partition', kinds: ['partition'] },
  N8: { what: 'one isolated server, possibly the leader', kinds: ['isolate', 'flap'] },
  N9: {
    what: 'a server that cannot receive or cannot send, possibly forever',
    kinds: ['mute', 'deafen'],
  },
  N10: { what: 'a bridge between two halves', kinds: ['bridge'] },
  N11: { what: 'a ring of majorities', kinds: ['ring'] },
  N12: { what: 'a minority cut off', kinds: ['partition'] },
  N13: { what: 'a flapping link', kinds: ['flap'] },
  N14: { what: 'a clogged link, then a burst', kinds: ['clog'] },
  N15: {
    what: 'several clogs that start one by one and end in a different order',
    kinds: ['clog'],
  },
  N16: { what: 'loss of one message type', kinds: ['lossOf'] },
  N17: { what: 'corruption on the wire', kinds: ['corruption'] },
  N18: {
    what: 'half-open connections, frames split and merged',
    notInRuns: 'specific to sockets: the tests of the TCP transport cover it on real ones',
  },
  N19: { what: 'packets of an old incarnation', kinds: ['delay', 'replay'] },
  N20: { what: 'a server of another cluster or id', kinds: ['swap'] },

  P1: { what: 'crash and restart', kinds: ['crash', 'crashLoop', 'kill', 'secondProcess'] },
  P2: {
    what: 'crash before and after each point of persistence',
    kinds: ['crash', 'kill', 'stall', 'outOfMemory'],
    inRuns: 'at triggers; a crash during a stall falls between a transition and its effects',
  },
  P3: { what: 'crashes during recovery', kinds: ['crashLoop'] },
  P4: { what: 'all servers crash, at once or one by one', kinds: ['crashAll'] },
  P5: {
    what: 'an outage until the log is compacted past it',
    inRuns: `long partitions or crashes, with ${byDraw}`,
  },
  P6: { what: 'a pause, and then a stale clock', kinds: ['pause'] },
  P7: { what: 'a slow server', kinds: ['slowDisk', 'sluggish'] },
  P8: { what: 'a stall inside a handler', kinds: ['pause', 'stall'] },
  P9: {
    what: 'a different order of simultaneous events',
    notInRuns:
      'latencies are drawn in sixteenths of a ms, which reorders close events; the ' +
      'exhaustive search covers every order',
  },
  P10: { what: 'a lost disk', kinds: ['wipe', 'swap', 'rejoin'] },
  P11: { what: 'an old copy restored', kinds: ['restoreCopy'] },
  P12: {
    what: 'mixed versions',
    notInRuns: 'runs use one version; the tests of the handshake and the formats cover others',
  },
  P13: { what: 'out of memory inside apply', kinds: ['outOfMemory'] },

  C1: { what: 'constant skew', kinds: ['clockJump'] },
  C2: { what: 'drift', kinds: ['drift'] },
  C3: { what: 'a jump, forward or back', kinds: ['clockJump', 'strobe'] },
  C4: { what: 'a strobing clock', kinds: ['strobe'] },
  C5: { what: 'timers that are late, or equal on several servers', kinds: ['pause', 'impatient'] },

  D1: { what: 'a crash loses unsynced writes', kinds: ['crash'] },
  D2: { what: 'torn writes', kinds: ['crash'] },
  D3: { what: 'writes that become durable out of order', kinds: ['crash'] },
  D4: { what: 'a sync that fails', kinds: ['failSync'] },
  D5: { what: 'reads and writes that fail', kinds: ['failRead', 'failWrite'] },
  D6: { what: 'a full disk', kinds: ['fullDisk'] },
  D7: { what: 'rot', kinds: ['bitRot'] },
  D8: { what: 'misdirected writes', kinds: ['misdirected'] },
  D9: { what: 'a truncated or missing file', kinds: ['loseFile', 'truncateFile'] },
  D10: { what: 'slow and stalled syncs', kinds: ['slowDisk', 'stallDisk'] },
  D11: {
    what: 'short reads and writes',
    notInRuns: 'below the disk interface: a test of the Node disk covers partial reads and writes',
  },
  D12: { what: 'a directory entry that was not synced', kinds: ['crash'] },
  D13: {
    what: 'data loss that leaves a majority intact',
    kinds: ['wipe', 'swap', 'rejoin', 'bitRot', 'misdirected', 'loseFile', 'truncateFile'],
  },

  K1: { what: 'a retry on another server', inRuns: 'clients with a session' },
  K2: {
    what: 'a request that arrives twice',
    kinds: ['duplication'],
    inRuns: 'session clients, which resend unanswered requests',
  },
  K3: {
    what: 'a request that is abandoned',
    inRuns: 'clients without a session: requests pending on a dead server stay unknown',
  },
  K4: {
    what: 'a stale leader hint',
    inRuns: 'clients that keep using a deposed leader, and connections to any server',
  },
  K5: { what: 'sessions that expire', kinds: ['clockJump'] },
  K6: { what: 'concurrent calls on one session', inRuns: 'clients that never wait for a response' },
  K7: {
    what: 'reads while a leader is deposed',
    kinds: ['pause'],
    inRuns: 'reads sent to the deposed leader, with and without leases',
  },
  K8: {
    what: 'hostile keys and values; a hot key',
    inRuns: 'one value that all clients change; the tests of limits and the wire cover sizes',
  },

  M1: { what: 'adding or removing a server during a partition', kinds: ['change'] },
  M2: { what: 'a leader outside of the new configuration', kinds: ['change'] },
  M3: { what: 'two changes back to back', kinds: ['change'] },
  M4: { what: 'a removed server that campaigns', kinds: ['change'] },
  M5: { what: 'a learner that is promoted', kinds: ['change'] },
  M6: { what: 'leadership transfer under loss', kinds: ['transfer', 'lossOf'] },
  M7: { what: 'shrinking to one server and growing again', kinds: ['change'] },

  S1: { what: 'a snapshot is needed while the leader compacts', inRuns: byDraw },
  S2: { what: 'a crash during snapshot installation', kinds: ['crashLoop'], inRuns: byDraw },
  S3: {
    what: 'snapshot chunks lost, duplicated or reordered',
    kinds: ['duplication', 'lossOf'],
    inRuns: byDraw,
  },
  S4: { what: 'a stale snapshot after a newer log', kinds: ['replay'], inRuns: byDraw },
  S5: { what: 'a snapshot during a membership change', kinds: ['change'], inRuns: byDraw },
  S6: { what: 'a snapshot of the whole committed log', inRuns: byDraw },

  X1: {
    what: 'the controller fails during a shard move',
    inRuns: `${ofGroups}: the group with the plan crashes, is cut off, or has two active leaders`,
  },
  X2: {
    what: 'a group is down while shards move',
    inRuns: `${ofGroups}: all servers of one group crash`,
  },
  X3: {
    what: 'a shard that moves back and forth',
    inRuns: `${ofGroups}: clients send requests to its previous group`,
  },

  B1: {
    what: 'tiny limits',
    inRuns: 'randomized settings: one entry, one message, one or two sectors',
  },
  B2: {
    what: 'giving up early, or doing more than needed',
    kinds: ['impatient', 'transfer'],
    inRuns: 'very short election timeouts',
  },
};
