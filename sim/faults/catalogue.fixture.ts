/** Lists the faults known from other simulators, and says whether and how this one injects each. */
import type { FaultKind } from './fault.js';

export interface CatalogueRow {
  readonly description: string;
  /** The simulator's fault kinds that inject this fault. */
  readonly kinds?: readonly FaultKind[];
  /** How simulations produce this fault other than through the fault kinds in `kinds`. */
  readonly inRuns?: string;
  /** Why simulations do not cover this fault, and which tests do, if any. */
  readonly notInRuns?: string;
}

const randomSettingsNote =
  'randomized settings: a snapshot every few entries, no trailing entries, small chunks';
const multiGroupNote = 'multi-group runs with shard moves';

export const catalogue: Readonly<Record<string, CatalogueRow>> = {
  N1: { description: 'independent loss', kinds: ['loss'] },
  N2: { description: 'duplicates, including very late ones', kinds: ['duplication', 'replay'] },
  N3: { description: 'reordering', kinds: ['delay', 'latency'] },
  N4: { description: 'latency with a heavy tail', kinds: ['delay', 'latency'] },
  N5: { description: 'a slow link, one way', kinds: ['slowLink'] },
  N6: { description: 'a throttled link', kinds: ['throttle'] },
  N7: { description: 'partition', kinds: ['partition'] },
  N8: { description: 'one isolated server, possibly the leader', kinds: ['isolate', 'flap'] },
  N9: {
    description: 'a server that cannot receive or cannot send, possibly forever',
    kinds: ['mute', 'deafen'],
  },
  N10: { description: 'a bridge between two halves', kinds: ['bridge'] },
  N11: { description: 'a ring of majorities', kinds: ['ring'] },
  N12: { description: 'a minority cut off', kinds: ['partition'] },
  N13: { description: 'a flapping link', kinds: ['flap'] },
  N14: { description: 'a clogged link, then a burst', kinds: ['clog'] },
  N15: {
    description: 'several clogs that start one by one and end in a different order',
    kinds: ['clog'],
  },
  N16: { description: 'loss of one message type', kinds: ['lossOf'] },
  N17: { description: 'corruption on the wire', kinds: ['corruption'] },
  N18: {
    description: 'half-open connections, frames split and merged',
    notInRuns: 'specific to sockets: the tests of the TCP transport cover it on real ones',
  },
  N19: { description: 'packets of an old incarnation', kinds: ['delay', 'replay'] },
  N20: { description: 'a server of another cluster or id', kinds: ['swap'] },

  P1: { description: 'crash and restart', kinds: ['crash', 'crashLoop', 'kill', 'secondProcess'] },
  P2: {
    description: 'crash before and after each point of persistence',
    kinds: ['crash', 'kill', 'stall', 'outOfMemory'],
    inRuns: 'at triggers; a crash during a stall falls between a transition and its effects',
  },
  P3: { description: 'crashes during recovery', kinds: ['crashLoop'] },
  P4: { description: 'all servers crash, at once or one by one', kinds: ['crashAll'] },
  P5: {
    description: 'an outage until the log is compacted past it',
    inRuns: `long partitions or crashes, with ${randomSettingsNote}`,
  },
  P6: { description: 'a pause, and then a stale clock', kinds: ['pause'] },
  P7: { description: 'a slow server', kinds: ['slowDisk', 'sluggish', 'cpuLoad'] },
  P8: { description: 'a stall inside a handler', kinds: ['pause', 'stall', 'longEntry'] },
  P9: {
    description: 'a different order of simultaneous events',
    notInRuns:
      'latencies are drawn in sixteenths of a ms, which reorders close events; the ' +
      'exhaustive search covers every order',
  },
  P10: { description: 'a lost disk', kinds: ['wipe', 'swap', 'rejoin'] },
  P11: { description: 'an old copy restored', kinds: ['restoreCopy'] },
  P12: {
    description: 'mixed versions',
    notInRuns: 'runs use one version; the tests of the handshake and the formats cover others',
  },
  P13: { description: 'out of memory inside apply', kinds: ['outOfMemory'] },

  C1: { description: 'constant skew', kinds: ['clockJump'] },
  C2: { description: 'drift', kinds: ['drift'] },
  C3: { description: 'a jump, forward or back', kinds: ['clockJump', 'strobe'] },
  C4: { description: 'a strobing clock', kinds: ['strobe'] },
  C5: {
    description: 'timers that are late, or equal on several servers',
    kinds: ['pause', 'impatient', 'reconfigure'],
  },

  D1: { description: 'a crash loses unsynced writes', kinds: ['crash'] },
  D2: { description: 'torn writes', kinds: ['crash'] },
  D3: { description: 'writes that become durable out of order', kinds: ['crash'] },
  D4: { description: 'a sync that fails', kinds: ['failSync'] },
  D5: { description: 'reads and writes that fail', kinds: ['failRead', 'failWrite'] },
  D6: { description: 'a full disk', kinds: ['fullDisk'] },
  D7: { description: 'rot', kinds: ['bitRot', 'damageSnapshot'] },
  D8: { description: 'misdirected writes', kinds: ['misdirected'] },
  D9: {
    description: 'a truncated or missing file',
    kinds: ['loseFile', 'truncateFile', 'damageSnapshot'],
  },
  D10: { description: 'slow and stalled syncs', kinds: ['slowDisk', 'stallDisk'] },
  D11: {
    description: 'short reads and writes',
    notInRuns: 'below the disk interface: a test of the Node disk covers partial reads and writes',
  },
  D12: { description: 'a directory entry that was not synced', kinds: ['crash'] },
  D13: {
    description: 'data loss that leaves a majority intact',
    kinds: ['wipe', 'swap', 'rejoin', 'bitRot', 'misdirected', 'loseFile', 'truncateFile'],
  },

  K1: { description: 'a retry on another server', inRuns: 'clients with a session' },
  K2: {
    description: 'a request that arrives twice',
    kinds: ['duplication'],
    inRuns: 'session clients, which resend unanswered requests',
  },
  K3: {
    description: 'a request that is abandoned',
    inRuns: 'clients without a session: requests pending on a dead server stay unknown',
  },
  K4: {
    description: 'a stale leader hint',
    inRuns: 'clients that keep using a deposed leader, and connections to any server',
  },
  K5: { description: 'sessions that expire', kinds: ['clockJump'] },
  K6: {
    description: 'concurrent calls on one session',
    inRuns: 'clients that never wait for a response',
  },
  K7: {
    description: 'reads while a leader is deposed',
    kinds: ['pause'],
    inRuns: 'reads sent to the deposed leader, with and without leases',
  },
  K8: {
    description: 'hostile keys and values; a hot key',
    inRuns: 'one value that all clients change; the tests of limits and the wire cover sizes',
  },

  M1: { description: 'adding or removing a server during a partition', kinds: ['change'] },
  M2: { description: 'a leader outside of the new configuration', kinds: ['change'] },
  M3: { description: 'two changes back to back', kinds: ['change'] },
  M4: { description: 'a removed server that campaigns', kinds: ['change'] },
  M5: { description: 'a learner that is promoted', kinds: ['change'] },
  M6: { description: 'leadership transfer under loss', kinds: ['transfer', 'lossOf'] },
  M7: { description: 'shrinking to one server and growing again', kinds: ['change'] },

  S1: { description: 'a snapshot is needed while the leader compacts', inRuns: randomSettingsNote },
  S2: {
    description: 'a crash during snapshot installation',
    kinds: ['crashLoop'],
    inRuns: randomSettingsNote,
  },
  S3: {
    description: 'snapshot chunks lost, duplicated or reordered',
    kinds: ['duplication', 'lossOf'],
    inRuns: randomSettingsNote,
  },
  S4: {
    description: 'a stale snapshot after a newer log',
    kinds: ['replay'],
    inRuns: randomSettingsNote,
  },
  S5: {
    description: 'a snapshot during a membership change',
    kinds: ['change'],
    inRuns: randomSettingsNote,
  },
  S6: { description: 'a snapshot of the whole committed log', inRuns: randomSettingsNote },

  X1: {
    description: 'the controller fails during a shard move',
    inRuns: `${multiGroupNote}: the plan's group crashes, is cut off, or has two leaders`,
  },
  X2: {
    description: 'a group is down while shards move',
    inRuns: `${multiGroupNote}: all servers of one group crash`,
  },
  X3: {
    description: 'a shard that moves back and forth',
    inRuns: `${multiGroupNote}: clients send requests to its previous group`,
  },

  B1: {
    description: 'tiny limits',
    inRuns: 'randomized settings: one entry, one message, one or two sectors',
  },
  B2: {
    description: 'giving up early, or doing more than needed',
    kinds: ['impatient', 'transfer'],
    inRuns: 'very short election timeouts',
  },
};
