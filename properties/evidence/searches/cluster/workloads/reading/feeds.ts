/** Readers copy instances into tables, while those change, fail, expire, move and are removed. */

import { assign, createMachine } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { FeedChange } from '../../../../../../services/replicated/client/feedTypes.js';
import { shardOf } from '../../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, outcomeOf } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

export const feedLaw = 'A Reader’s Table Equals the Instances';
export const connectedReaderLaw = 'A Connected Reader Gets Every Final State';
export const feedSituations = ['changed', 'expired', 'forgotten', 'a new start'].map(
  (it) => `a feed: ${it}`,
);

const row = createMachine({
  context: { count: 0 },
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        end: 'ended',
        break: 'breaking',
      },
    },
    breaking: {
      after: {
        5: {
          actions: assign(() => {
            throw new Error('broken');
          }),
        },
      },
    },
    ended: { type: 'final' },
  },
});

const summaryOf = ({ status, value, context }: any): string =>
  `${status} ${value} ${context.count}`;

class Reader {
  readonly #world: World;
  readonly #mayExpire: boolean;
  readonly #latest = new Map<string, FeedChange<unknown>>();
  #cursor: string | undefined;

  constructor(world: World, mayExpire: boolean) {
    this.#world = world;
    this.#mayExpire = mayExpire;
  }

  get rows(): string[] {
    return [...this.#latest.values()]
      .flatMap((it) => (it.type === 'changed' ? `${it.key} ${summaryOf(it.snapshot)}` : []))
      .sort();
  }

  /** Continues from the saved cursor, until `isDone` or the signal ends the loop. */
  async read(isDone: (isCurrent: boolean) => boolean, signal?: AbortSignal): Promise<void> {
    const { client, dice, sleep, reach } = this.#world;
    const options = { machine: 'row', cursor: this.#cursor, limit: dice.pick([1, 3, 100]), signal };
    try {
      for await (const { changes, cursor, isCurrent } of client.changes(options)) {
        for (const change of changes) {
          const before = this.#latest.get(change.keyHash)?.version ?? 0;
          check(change.version > before, 'a version does not rise:', before, change);
          this.#latest.set(change.keyHash, change);
          reach(`a feed: ${change.type}`);
        }
        this.#cursor = cursor;
        if (isDone(isCurrent)) return;
        await sleep(dice.pick([0, 0, 60]));
      }
    } catch (error) {
      if (error === signal?.reason) return;
      if (!this.#mayExpire || (error as RaftError).code !== 'RAFT_CURSOR_EXPIRED') throw error;
      reach('a feed: a new start');
      this.#latest.clear();
      this.#cursor = undefined;
      await this.read(isDone, signal);
    }
  }
}

export function feedWorkload(dice: Dice): Workload {
  const isTiny = dice.oneIn(3);
  const feeds = { row: isTiny ? { keptBytes: 1_024 } : true };
  const machines = replicate(
    { row },
    { create: { row: true }, feeds, finalKeptMs: { row: dice.pick([0, 200]) } },
  );
  const keyCount = dice.pick([4, 20]);

  async function write(world: World): Promise<void> {
    const { connection, cluster, sleep, below, faults, hasFaults } = world;
    for (let n = 0; n < 30; n++) {
      // With such a key, a tiny feed keeps a single removal.
      const key = `${below(keyCount)}`.padEnd(isTiny ? 200 : 0, '.');
      const logic = machines.actor(connection, 'row', key);
      const type = world.dice.pick(['add', 'add', 'add', 'end', 'forget', 'forget', 'break']);
      await outcomeOf(type === 'forget' ? logic.forget() : logic.execute({ type }));
      if (hasFaults && below(12) === 0) {
        faults.add(60);
        cluster.moveAway(shardOf('row', key));
      }
      await sleep(below(160));
    }
  }

  async function copy(world: World): Promise<void> {
    const { connection, healed, sleep, below } = world;
    const writing = new AbortController();
    const list = async () => (await machines.list(connection, { machine: 'row' })).instances;
    const expected = Promise.all([write(world), write(world), healed]).then(async () => {
      const isSettled = async () =>
        (await list()).every(
          ({ snapshot }) => snapshot.status === 'error' || snapshot.value === 'open',
        );
      await until(world, isSettled, 'the timers have fired');
      writing.abort('the writes have ended');
      return (await list()).map(({ key, snapshot }) => `${key} ${summaryOf(snapshot)}`).sort();
    });
    const readers = [1, 400, 2_000].map(async (awayMs) => {
      const reader = new Reader(world, isTiny);
      while (!writing.signal.aborted) {
        await sleep(below(awayMs));
        await reader.read(() => awayMs > 1 && below(4) === 0, writing.signal);
      }
      await reader.read((isCurrent) => isCurrent);
      checkEqual('the table', reader.rows, await expected);
    });
    await Promise.all([expected, ...readers]);
  }

  // With so short a lease, the groups soon drop what the readers still need.
  return { code: () => machines, programs: { [feedLaw]: copy }, limits: { feedLeaseMs: 100 } };
}

/** How long `connectedReaderWorkload` ends instances, in ms. It is longer than a lease. */
export const burstPhaseMs = 20_000;

/** Bursts of removals exceed `keptBytes`, while one reader keeps up on average and one is stuck. */
export function connectedReaderWorkload(dice: Dice): Workload {
  const [feedLeaseMs, keptBytes] = [10_000, 1_024];
  const options = { feeds: { job: { keptBytes } }, finalKeptMs: { job: dice.pick([0, 200]) } };
  const machines = replicate({ job: row }, options);

  async function write(world: World, ended: string[]): Promise<void> {
    const { connection, cluster, sleep, below, faults, hasFaults } = world;
    const end = async (key: string): Promise<void> => {
      const logic = machines.actor(connection, 'job', key);
      await logic.start();
      await logic.execute({ type: 'end' });
      ended.push(key);
    };
    for (let burst = 0; burst < 10; burst++) {
      await Promise.all(
        Array.from({ length: below(16) }, (_, n) => outcomeOf(end(`${burst}.${n}`))),
      );
      if (hasFaults && below(3) === 0) {
        faults.add(60);
        cluster.moveAway(shardOf('job', `${burst}.0`));
      }
      await sleep(below(burstPhaseMs / 5));
    }
  }

  async function follow(world: World): Promise<void> {
    const { client, healed, sleep, below, reach } = world;
    const [ended, expired] = [[] as string[], new Map<string, string>()];
    const reading = new AbortController();
    const open = () => client.changes({ machine: 'job', limit: 2, signal: reading.signal });
    const [pages, stuck] = [open(), open()];
    for (const reader of [pages, stuck]) while (!(await reader.next()).value.isCurrent);
    const read = async (): Promise<void> => {
      for await (const { changes } of pages) {
        for (const { type, key, snapshot } of changes)
          if (type === 'expired') expired.set(key, summaryOf(snapshot));
        await sleep(below(200 * changes.length + 1));
      }
    };
    const verify = async (): Promise<void> => {
      await Promise.all([write(world, ended), healed]);
      await until(world, () => ended.every((key) => expired.has(key)), 'the reader has caught up');
      for (const key of ended) checkEqual(key, expired.get(key), 'done ended 0');
      await sleep(feedLeaseMs + 3_000);
      let keptCount = 0;
      for await (const { changes, isCurrent } of client.changes({ machine: 'job' })) {
        keptCount += changes.filter(({ type }) => type === 'expired').length;
        if (isCurrent) break;
      }
      const countMax = (world.cluster.groups.length * keptBytes) / 160;
      check(keptCount <= countMax, 'the groups keep too many removals:', keptCount);
      if (keptCount < ended.length) reach('a feed: a stuck reader was given up');
    };
    await Promise.race([read(), verify()]);
    reading.abort('the run has ended');
    await stuck.return!();
  }

  return {
    code: () => machines,
    programs: { [connectedReaderLaw]: follow },
    limits: { feedLeaseMs },
  };
}
