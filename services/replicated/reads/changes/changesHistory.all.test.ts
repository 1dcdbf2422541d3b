/**
 * Tests watches over random histories in which servers apply entries, restart and install
 * snapshots.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Instances } from '../../instances.js';
import { pack } from '../../model/packing/pack.js';
import type { InstanceChange, InstanceChanges } from '../../model/state/instanceCommand.js';
import { replicate } from '../../replicate.js';
import { counter } from '../../testSupport/changesCounter.fixture.js';
import type { InstanceUpdate } from './watchable.js';

const query = { machine: 'm', key: 'k', watch: true } as const;

type Entry = { readonly at: number; readonly key?: string; readonly type?: string };

/** A model of a server: its applied prefix of the log, and its last snapshot. */
class Server {
  instances: Instances;
  applied = 0;
  readonly #createInstances: () => Instances;
  readonly #entries: readonly Entry[];
  #snapshot: { readonly chunks: readonly Uint8Array[]; readonly applied: number } | undefined;

  constructor(createInstances: () => Instances, entries: readonly Entry[]) {
    this.#createInstances = createInstances;
    this.#entries = entries;
    this.instances = createInstances();
  }

  apply(count: number): void {
    for (let left = count; left > 0 && this.applied < this.#entries.length; left--) {
      const { at, key, type } = this.#entries[this.applied++]!;
      if (key === undefined) this.instances.tick(at);
      else this.#send({ machine: 'm', key, event: { type: type! } }, at);
    }
  }

  #send(command: object, at: number): void {
    try {
      const entry = { index: this.applied, term: 1, at, random: () => 0 };
      this.instances.apply(command as never, entry);
    } catch {
      // A rejected command changes nothing on any server.
    }
  }

  takeSnapshot(): void {
    this.#snapshot = { chunks: [...this.instances.snapshot()], applied: this.applied };
  }

  restart(): void {
    this.instances = this.#createInstances();
    this.applied = 0;
    if (this.#snapshot !== undefined) this.install(this);
  }

  install(source: Server): void {
    const snapshot = source.#snapshot;
    if (snapshot === undefined || snapshot.applied < this.applied) return;
    this.instances.restore(snapshot.chunks);
    this.applied = snapshot.applied;
  }
}

describe('a watcher that switches between servers', () => {
  const server = fc.nat(2);
  const entry = fc.record({
    what: fc.constant('append' as const),
    key: fc.constantFrom('k', 'k', 'k', 'other'),
    type: fc.constantFrom('add', 'add', 'wait', 'idle', 'doom', 'end'),
    ms: fc.constantFrom(0, 4, 15, 120),
  });
  const step = fc.oneof(
    { weight: 6, arbitrary: entry },
    { weight: 2, arbitrary: fc.record({ what: fc.constant('tick' as const), ms: fc.nat(20) }) },
    {
      weight: 6,
      arbitrary: fc.record({ what: fc.constant('apply' as const), server, count: fc.nat(4) }),
    },
    {
      weight: 4,
      arbitrary: fc.record({
        what: fc.constantFrom('snapshot', 'restart', 'forget', 'watch', 'watch', 'expire'),
        server,
      }),
    },
    {
      weight: 1,
      arbitrary: fc.record({ what: fc.constant('install' as const), server, of: server }),
    },
  );

  it('receives each change once and in order, or learns that some were dropped', async () => {
    const caseCounts = {
      delivered: 0,
      compacted: 0,
      several: 0,
      removed: 0,
      rejected: 0,
      waited: 0,
    };
    const make = replicate({ m: counter }, { finalKeptMs: 100, traps: true });
    const fresh = () => make('s') as unknown as Instances;
    const property = fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
      const entries: Entry[] = [];
      const servers = [0, 1, 2].map(() => new Server(fresh, entries));
      const [allUpdates, source] = [[] as InstanceUpdate[], new Server(fresh, entries)];
      source.instances.observe('m', 'k', (update) => allUpdates.push(update));
      const watcher = new Watcher(caseCounts);
      let at = 0;
      const append = (ms: number, rest: Omit<Entry, 'at'> = {}) => {
        at += ms;
        entries.push({ at, ...rest });
        source.apply(1);
      };
      watcher.poll(servers[0]!);
      for (const action of steps) {
        if (action.what === 'append') append(action.ms, { key: action.key, type: action.type });
        else if (action.what === 'tick') append(action.ms);
        else {
          const target = servers[action.server]!;
          if (action.what === 'apply') target.apply(action.count);
          else if (action.what === 'snapshot') target.takeSnapshot();
          else if (action.what === 'install') target.install(servers[action.of]!);
          else if (action.what === 'watch') watcher.poll(target);
          else if (action.what === 'expire') watcher.expire();
          else {
            if (action.what === 'forget') target.takeSnapshot();
            target.restart();
            watcher.lost(target);
          }
        }
      }
      servers[0]!.apply(entries.length);
      watcher.poll(servers[0]!);
      watcher.check(allUpdates);
    });
    await fc.assert(property, { seed: 1, numRuns: 150 });
    expect(Object.entries(caseCounts).filter(([, times]) => times < 10)).toEqual([]);
  });
});

type CaseCounts = Record<
  'delivered' | 'compacted' | 'several' | 'removed' | 'rejected' | 'waited',
  number
>;

/** Long-polls any server, and records the responses. */
class Watcher {
  readonly #caseCounts: CaseCounts;
  readonly #responses: { readonly after: number | undefined; readonly answer: InstanceChanges }[] =
    [];
  #after: number | undefined;
  #server: Server | undefined;
  #cancel = () => {};

  constructor(caseCounts: CaseCounts) {
    this.#caseCounts = caseCounts;
  }

  poll(server: Server): void {
    this.#cancel();
    this.#server = server;
    let isSynchronous = true;
    let isDone = false;
    const request = { ...query, ...(this.#after === undefined ? {} : { after: this.#after }) };
    const cancel = server.instances.watch(request, (answer) => {
      expect(isDone).toBe(false);
      isDone = true;
      if (!isSynchronous) this.#caseCounts.waited++;
      this.#record(answer);
      if (isSynchronous) this.poll(server);
      else this.#server = undefined;
    });
    isSynchronous = false;
    if (isDone) return;
    this.#cancel = () => {
      isDone = true;
      cancel();
    };
  }

  /** Simulates the timeout of a long poll. */
  expire(): void {
    if (this.#server === undefined) return;
    const server = this.#server;
    this.#cancel();
    this.#record(server.instances.query({ ...query, after: this.#after! }));
    this.poll(server);
  }

  lost(server: Server): void {
    if (this.#server === server) this.#server = undefined;
  }

  #record(answer: InstanceChanges): void {
    this.#responses.push({ after: this.#after, answer });
    this.#after = answer.version;
  }

  /** Checks the responses against the complete list of changes. */
  check(allUpdates: readonly InstanceUpdate[]): void {
    for (const { after, answer } of this.#responses) {
      const { version } = answer;
      if (after !== undefined) expect(version).toBeGreaterThanOrEqual(after);
      if ('compacted' in answer) {
        const last = allUpdates.findLast((update) => update.version <= version);
        if (after !== undefined) this.#caseCounts.compacted++;
        expect(answer.snapshot).toEqual(last?.state);
        continue;
      }
      const expected = allUpdates.filter(
        (update) => update.version > after! && update.version <= version,
      );
      expect(answer.changes).toEqual(expected.map(toWireChange));
      if (expected.length > 0) this.#caseCounts.delivered++;
      if (expected.length > 1) this.#caseCounts.several++;
      for (const { state, rejected } of expected) {
        if (state === undefined) this.#caseCounts.removed++;
        if (rejected !== undefined) this.#caseCounts.rejected++;
      }
    }
    const last = allUpdates.at(-1);
    if (last !== undefined) expect(this.#after).toBeGreaterThanOrEqual(last.version);
  }
}

/** Converts an update to its wire form. */
function toWireChange({ version, state, emitted, rejected }: InstanceUpdate): InstanceChange {
  return {
    version,
    ...(state === undefined ? {} : { snapshot: state }),
    ...(emitted.length === 0 ? {} : { emitted: emitted.map((event) => pack(event, 'event')) }),
    ...(rejected === undefined
      ? {}
      : {
          rejected: {
            event: pack(rejected.event, 'event'),
            message: rejected.error.message,
            reason: 'threw',
            cause: { name: 'Error' },
          },
        }),
  };
}
