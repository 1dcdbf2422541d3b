import { describe, expect, it, vi } from 'vitest';
import { RaftError } from '../../../actors/raftError.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { PackedState } from '../model/packing/packedState.js';
import type { InstanceChanges } from '../model/state/instanceCommand.js';
import { Watchers } from '../reads/changes/changeFeed.js';
import {
  type InstanceUpdate,
  type LocalQuery,
  localInstances,
  type Watchable,
} from '../reads/changes/watchable.js';
import { type ActorConnection, localStateOf, subscribeToInstance } from './followChanges.js';

const state: PackedState = { status: 'active', value: 'on', context: {} };
const query = { machine: 'order', key: '1' };

function update(version: number, overrides: Partial<InstanceUpdate> = {}): InstanceUpdate {
  return { version, state, emitted: [], ...overrides };
}

/** A clock that never advances and records its callbacks. */
class FrozenClock implements Clock {
  readonly deferred: (() => void)[] = [];
  readonly waiting: { ms: number; run: () => void }[] = [];
  monotonicMs = () => 0;
  wallMs = () => 0;
  defer = (run: () => void) => void this.deferred.push(run);
  schedule = (ms: number, run: () => void) => {
    const timer = { ms, run };
    this.waiting.push(timer);
    return () => {
      if (this.waiting.includes(timer)) this.waiting.splice(this.waiting.indexOf(timer), 1);
    };
  };

  /** Runs the deferred callbacks. */
  runDeferred(): void {
    for (const run of this.deferred.splice(0)) run();
  }
}

/** A fake local server whose changes the test makes. */
class LocalServer implements ActorConnection, Watchable {
  readonly propose = () => {};
  readonly #watchers = new Watchers();
  #current: InstanceUpdate;

  constructor(first: InstanceUpdate) {
    this.#current = first;
  }

  execute = () => Promise.reject(new Error('no'));

  query(request: Partial<LocalQuery>): Promise<undefined> {
    request[localInstances]?.(this);
    return Promise.resolve(undefined);
  }

  watch = () => Promise.reject(new Error('no'));

  observe(machine: string, key: string, listener: (update: InstanceUpdate) => void) {
    listener(this.#current);
    return this.#watchers.follow(`${machine}/${key}`, -1, (update) => listener(update()));
  }

  change(to: InstanceUpdate): void {
    this.#current = to;
    const text = to.state === undefined ? undefined : JSON.stringify(to.state);
    this.#watchers.notify({ ...to, address: 'order/1', text, rejected: undefined });
  }

  /** Simulates the installation of a snapshot. */
  install(to: InstanceUpdate): void {
    this.#current = to;
    this.#watchers.notifyAll(to.version, () => to);
  }
}

function subscribe(connection: unknown) {
  const clock = new FrozenClock();
  const seen: InstanceUpdate[] = [];
  const lost: RaftError[] = [];
  const cancel = subscribeToInstance(connection as ActorConnection, query, clock, {
    onUpdate: (received) => seen.push(received),
    onStopped: (error) => lost.push(error),
  });
  return { clock, seen, lost, cancel };
}

describe('a local subscription', () => {
  it('delivers changes in order, but not while entries are being applied', () => {
    const server = new LocalServer(update(3));
    const { clock, seen } = subscribe(server);
    server.change(update(5, { emitted: [{ type: 'added' }] }));
    server.change(update(7));
    expect(seen).toEqual([]);
    clock.runDeferred();
    expect(seen.map(({ version }) => version)).toEqual([3, 5, 7]);
    expect(seen[1]?.emitted).toEqual([{ type: 'added' }]);
  });

  it('delivers each change once, from the first server that reports it', () => {
    const [first, other] = [new LocalServer(update(3)), new LocalServer(update(1))];
    const { clock, seen } = subscribe({
      servers: new Map([
        ['s1', first],
        ['s2', other],
      ]),
    });
    other.change(update(3, { emitted: [{ type: 'late' }] }));
    first.change(update(4));
    other.change(update(4));
    other.change(update(6));
    clock.runDeferred();
    expect(seen.map(({ version }) => version)).toEqual([3, 4, 6]);
    expect(seen.flatMap(({ emitted }) => emitted)).toEqual([]);
  });

  it('reports the removal of an instance, but not its initial absence', () => {
    const server = new LocalServer(update(3, { state: undefined }));
    const { clock, seen } = subscribe(server);
    server.change(update(4));
    server.change(update(5, { state: undefined }));
    clock.runDeferred();
    expect(seen.map(({ version, state: current }) => [version, current === undefined])).toEqual([
      [4, false],
      [5, true],
    ]);
  });

  it('delivers nothing after it is cancelled, not even queued updates', () => {
    const server = new LocalServer(update(3));
    const { clock, seen, cancel } = subscribe(server);
    cancel();
    server.change(update(4));
    clock.runDeferred();
    expect(seen).toEqual([]);
  });

  it('reports changes skipped by a snapshot, unless the instance is new to it', () => {
    const server = new LocalServer(update(3, { state: undefined }));
    const { clock, seen } = subscribe(server);
    server.install(update(4));
    server.install(update(4));
    server.install(update(6));
    clock.runDeferred();
    expect(seen.map(({ version, isCompacted }) => [version, isCompacted])).toEqual([
      [4, undefined],
      [6, true],
    ]);
  });
});

describe('a remote subscription', () => {
  /** Fakes a server that returns these responses or errors in order, and then hangs. */
  function remote(responses: (InstanceChanges | Error)[]) {
    const asked: { after?: number }[] = [];
    const signals: AbortSignal[] = [];
    const connection: ActorConnection = {
      execute: () => Promise.reject(new Error('no')),
      query: () => Promise.reject(new Error('no')),
      watch(request, options) {
        asked.push(request);
        signals.push(options!.signal!);
        const response = responses.shift();
        if (response === undefined) return new Promise(() => {});
        return response instanceof Error ? Promise.reject(response) : Promise.resolve(response);
      },
    };
    return { asked, signals, ...subscribe(connection) };
  }

  /** Lets all available responses arrive and be delivered. */
  async function flush({ clock }: { clock: FrozenClock }): Promise<void> {
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    clock.runDeferred();
  }

  const absent = (version: number): InstanceChanges => ({ version, compacted: true });
  const present = (version: number): InstanceChanges => ({ ...absent(version), snapshot: state });

  it('polls again from the new version after each response', async () => {
    const client = remote([
      present(3),
      { version: 6, changes: [] },
      { version: 9, changes: [{ version: 8, snapshot: state }] },
    ]);
    await flush(client);
    expect(client.asked).toEqual(
      [undefined, 3, 6, 9].map((after) => ({ ...query, watch: true, after })),
    );
    expect(client.seen).toEqual([update(3), update(8)]);
  });

  it('skips a state that it has seen, or an older one', async () => {
    const client = remote([present(3), present(3), present(2)]);
    await flush(client);
    expect(client.seen).toEqual([update(3)]);
  });

  it('goes on after a final state, once that is delivered', async () => {
    const client = remote([{ ...absent(3), snapshot: { ...state, status: 'done' } }]);
    await flush(client);
    expect(client.asked).toMatchObject([{}, { after: 3 }]);
  });

  it('delivers each change in order, with its emitted and rejected events', async () => {
    const emitted = [{ type: 'added', at: { $date: 5 } }];
    const rejected = { event: { type: 'tick', n: { $bigint: '7' } }, message: 'it broke' };
    const changes = [
      { version: 4, snapshot: state, emitted },
      { version: 5, snapshot: state, rejected },
      { version: 6, snapshot: state },
    ];
    const client = remote([present(3), { version: 7, changes }]);
    await flush(client);
    expect(client.seen).toEqual([
      update(3),
      update(4, { emitted: [{ type: 'added', at: new Date(5) } as never] }),
      update(5, {
        rejected: {
          event: { type: 'tick', n: 7n },
          error: expect.objectContaining({ message: 'it broke', reason: 'threw' }),
        },
      }),
      update(6),
    ]);
  });

  it('reports dropped changes, except in the first response', async () => {
    const client = remote([present(3), present(9)]);
    await flush(client);
    expect(client.seen).toEqual([update(3), update(9, { isCompacted: true })]);
  });

  it('reports the removal of an instance, but not its initial absence', async () => {
    const changes = [{ version: 5, snapshot: state }, { version: 6 }];
    const client = remote([absent(3), { version: 7, changes }]);
    await flush(client);
    expect(client.seen).toEqual([update(5), update(6, { state: undefined })]);
    const late = remote([present(3), absent(8)]);
    await flush(late);
    expect(late.seen.map(({ state: current }) => current === undefined)).toEqual([false, true]);
  });

  it('retries a rejected watch after a second, from the same version', async () => {
    const client = remote([present(3), new Error('there is no machine order'), present(4)]);
    await flush(client);
    expect(client.asked).toHaveLength(2);
    expect(client.clock.waiting.map(({ ms }) => ms)).toEqual([1_000]);
    client.clock.waiting[0]!.run();
    await flush(client);
    expect(client.asked.map(({ after }) => after)).toEqual([undefined, 3, 3, 4]);
  });

  it('stops polling and reports the error once its connection has stopped', async () => {
    const stopped = new RaftError('RAFT_STOPPED', 'notDone', 'the client was stopped');
    const client = remote([stopped]);
    await flush(client);
    expect([client.asked.length, client.clock.waiting, client.lost]).toEqual([1, [], [stopped]]);
  });

  it('stops polling and ignores the pending response once it is cancelled', async () => {
    const client = remote([present(3)]);
    client.cancel();
    await flush(client);
    expect(client.asked).toHaveLength(1);
    expect(client.signals[0]!.aborted).toBe(true);
    expect(client.seen).toEqual([]);
    const rejectedClient = remote([new Error('no')]);
    await flush(rejectedClient);
    rejectedClient.cancel();
    expect(rejectedClient.clock.waiting).toEqual([]);
  });
});

it('a local read and a cancelled subscription leave no listener on their server', () => {
  const [cancel, unsubscribe] = [vi.fn(), vi.fn()];
  const server = Object.assign(new LocalServer(update(1)), {
    observe: () => cancel,
    events$: { subscribe: () => ({ unsubscribe }) },
  });
  localStateOf(server, query);
  subscribe(server).cancel();
  expect([cancel.mock.calls.length, unsubscribe.mock.calls.length]).toEqual([2, 1]);
});

it('a client has no local state, and sends no request for it', () => {
  const client = { query: vi.fn(async () => {}) };
  expect([localStateOf(client as never, query), client.query.mock.calls]).toEqual([undefined, []]);
});

it('a local subscription delivers a rejected event with its reason', () => {
  const rejected = { event: { type: 'tick' }, error: new Error('it broke') };
  const { clock, seen } = subscribe(new LocalServer(update(1, { rejected })));
  clock.runDeferred();
  expect(seen).toMatchObject([{ rejected: { ...rejected, error: { reason: 'threw' } } }]);
});
