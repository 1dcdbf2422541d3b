/**
 * Episodes: short sequences of requests and faults that depend on each other, and that independent
 * draws rarely combine. Each has clients and keys of its own, so its history is easy to check.
 */
import * as fc from 'fast-check';
import type { GroupLoadItem, GroupWindow } from '../../../../sim/groups/groupsSchedule.js';
import { backupRequest } from '../../../services/kv/kvBackups.js';
import type { Pipeline } from '../../../services/kv/loadWriter.js';

/** Where an episode takes place. */
export interface Stage {
  readonly at: number;
  readonly key: string;
  readonly group: string;
  /** Another group, if the cluster has several. */
  readonly otherGroup: string;
  /** The server in whose process `client` connects, and another client, in another process. */
  readonly server: number;
  readonly client: number;
  readonly rival: number;
}

export type Episode = (stage: Stage) => {
  readonly load: readonly GroupLoadItem<Pipeline>[];
  readonly windows: readonly GroupWindow[];
};

/** In these requests, `#` stands for the episode's key. */
const writes = ['INCR #', 'INCR #', 'SET # 1', 'GETDEL #', 'SETNX # 1', 'RENAME # {#}2', 'DEL #'];
const watcherRequests = ['WATCH #', 'WATCH {#}2', 'WATCH {#}2 #', 'GET #'];
const transaction = 'MULTI; INCR #; GET {#}2; EXEC';

function request(at: number, client: number, key: string, text: string): GroupLoadItem<Pipeline> {
  return { at, client, command: [text.replaceAll('#', key)] };
}

/** A client watches a key, and goes on watching and reading while a rival writes. */
export function contendedWatch(): fc.Arbitrary<Episode> {
  const middle = fc.oneof(fc.constantFrom(...writes), fc.constantFrom(...watcherRequests));
  return fc
    .tuple(
      fc.constantFrom('SET # 1', 'SET # 1', 'GET #'),
      fc.array(middle, { minLength: 2, maxLength: 4 }),
      fc.constantFrom(1, 15, 25),
    )
    .map(([first, requests, gapMs]) => ({ at, key, client, rival }) => ({
      load: [first, 'WATCH #', ...requests, transaction].map((text, n) =>
        request(at + gapMs * n, writes.includes(text) ? rival : client, key, text),
      ),
      windows: [],
    }));
}

/** Clients block on an empty key, and a rival then adds one element after another. */
export function handOver(): fc.Arbitrary<Episode> {
  const commands = fc.constantFrom(
    ['BLPOP # 0.2', 'RPUSH #'],
    ['BLMOVE # {#}2 LEFT RIGHT 0.2', 'RPUSH #'],
    ['BZPOPMIN # 0.2', 'ZADD # 1'],
  );
  return fc
    .tuple(commands, fc.integer({ min: 1, max: 3 }), fc.constantFrom(1, 15))
    .map(([[pop, push], count, gapMs]) => ({ at, key, client, rival }) => ({
      load: Array.from({ length: count }, (_, n) => [
        request(at, client + 2 * n, key, pop),
        request(at + 20 + gapMs * n, rival, key, `${push} v9${rival}${n}.`),
      ]).flat(),
      windows: [],
    }));
}

/**
 * A server stops hearing just after its client's request. Meanwhile the leader changes and the log
 * grows, so that the server learns the outcome from a later leader or from a snapshot.
 */
export function laggingServer(): fc.Arbitrary<Episode> {
  const parameters = fc.record({
    text: fc.constantFrom('INCR #', 'INCR #', transaction, 'GET #', 'BLPOP # 0.05'),
    delayMs: fc.constantFrom(0, 1, 2),
    kind: fc.constantFrom('deafen' as const, 'deafen' as const, 'isolate' as const),
    dur: fc.constantFrom(120, 250, 250, 450),
    leaderFault: fc.constantFrom('transfer' as const, 'transfer' as const, 'kill' as const),
  });
  return parameters.map(({ text, delayMs, kind, dur, leaderFault }) => (stage) => {
    const { at, key, group, server, client, rival } = stage;
    const later = [4, 5, 6, 7].map((eighths) => at + Math.floor((dur * eighths) / 8));
    return {
      load: [
        request(at, client, text.startsWith('BLPOP') ? `${key}.list` : key, text),
        ...later.map((ms) => request(ms, rival, key, 'INCR #')),
      ],
      windows: [
        { at: at + delayMs, dur, group, fault: { kind, server } },
        { at: at + 15, dur: 5, group, fault: { kind: leaderFault, server: 'leader' } },
      ],
    };
  });
}

/**
 * A transaction reads a key that is about to expire, and writes another. Its coordinator pauses
 * around the decision, while a rival reads both keys.
 */
export function expiryUnderLock(): fc.Arbitrary<Episode> {
  return fc.integer({ min: 8, max: 20 }).map((pauseAtMs) => (stage) => {
    const { at, key, group, server, client, rival } = stage;
    const [startMs, pause] = [at + 30, { kind: 'pause', server } as const];
    return {
      load: [
        request(at, client, key, 'SET #.a 1 PX 120'),
        request(startMs, client, key, 'MULTI; GET #.a; INCR #.n; EXEC'),
        request(startMs + 30, rival, key, 'MGET #.a #.n'),
      ],
      windows: [{ at: startMs + pauseAtMs, dur: 110, group, fault: pause }],
    };
  });
}

/**
 * A backup begins while a client writes to all groups. One group is slow to freeze, and another
 * changes its leader, which ends that group's pause.
 */
export function disturbedBackup(): fc.Arbitrary<Episode> {
  const parameters = fc.record({
    stallAtMs: fc.nat(12),
    transferAtMs: fc.nat(16),
    stallMs: fc.constantFrom(40, 170),
  });
  return parameters.map(({ stallAtMs, transferAtMs, stallMs }) => (stage) => {
    const { at, key, group, otherGroup, client, rival } = stage;
    const increments = [0, 1, 2, 3, 4, 5].flatMap((round) =>
      [0, 1, 2, 3].map((n) => request(at + 10 * round, rival + 3 * n, key, `INCR #.${n}`)),
    );
    const pause = { kind: 'pause', server: 'leader' } as const;
    const transfer = { kind: 'transfer', server: 'leader' } as const;
    return {
      load: [request(at, client, key, backupRequest), ...increments],
      windows: [
        { at: at + stallAtMs, dur: stallMs, group: otherGroup, fault: pause },
        { at: at + transferAtMs, dur: 5, group, fault: transfer },
      ],
    };
  });
}
