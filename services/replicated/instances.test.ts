import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, emit, enqueueActions, raise, setup } from 'xstate';
import { EntryGates } from './leader/entryGates.js';
import { attachSearch } from './leader/searchHooks.js';
import { limits } from './model/limits.js';
import { newestSemantics } from './model/semanticsVersions.js';
import { createMessage } from './model/state/outbox.js';
import { replicate } from './replicate.js';
import { now, random } from './sandbox/stepContext.js';
import { createActivityLog } from './testSupport/activityLog.fixture.js';
import { InstancesLog as Log } from './testSupport/instancesLog.fixture.js';
import { InstantGroup } from './testSupport/instantGroup.fixture.js';

const counter = setup({
  types: { context: {} as { n: number; list: number[] } },
  actions: {
    add: assign({ n: ({ context }) => context.n + 1 }),
    inPlace: assign(({ context }) => {
      context.list.push(1);
      return {};
    }),
    half: assign(({ context }) => {
      context.list.push(2);
      throw new Error('half done');
    }),
  },
}).createMachine({
  context: { n: 0, list: [] },
  on: { add: { actions: ['add', emit({ type: 'added' })] }, push: { actions: 'inPlace' } },
  initial: 'on',
  states: {
    on: { on: { half: { actions: ['add', 'half'] }, end: 'off' } },
    off: { type: 'final' },
  },
});

describe('an instance', () => {
  it('is created by its first event, one per key', () => {
    const log = new Log(counter);
    expect(log.state()).toBeUndefined();
    expect(log.send({ type: 'add' })).toEqual({
      index: 1,
      version: 1,
      snapshot: { status: 'active', value: 'on', context: { n: 1, list: [] } },
    });
    log.send({ type: 'add' }, 0, 'other');
    expect(log.send({ type: 'add' }, 0, 'other').snapshot.context).toEqual({ n: 2, list: [] });
    expect(log.state()?.context).toEqual({ n: 1, list: [] });
    expect(log.instances.size).toMatchObject({ instances: 2, timers: 0 });
  });

  it('shares no state with others, even if the machine mutates its context', () => {
    const log = new Log(counter);
    expect(log.send({ type: 'push' }).snapshot.context).toEqual({ n: 0, list: [1] });
    expect(log.send({ type: 'push' }, 0, 'other').snapshot.context).toEqual({ n: 0, list: [1] });
    expect(log.send({ type: 'push' }).snapshot.context).toEqual({ n: 0, list: [1, 1] });
  });

  it('gets its own initial context, even if an entry action mutates it', () => {
    const machine = createMachine({
      context: { list: [] as number[] },
      entry: assign(({ context }) => {
        context.list.push(1);
        return {};
      }),
    });
    const log = new Log(machine);
    for (const key of ['one', 'other']) {
      expect(log.send({ type: 'go' }, 0, key).snapshot.context).toEqual({ list: [1] });
    }
  });

  it('is unchanged if its machine throws, and the caller gets the error', () => {
    const log = new Log(counter);
    expect(() => log.send({ type: 'half' })).toThrow('half done');
    expect(log.state()).toBeUndefined();
    log.send({ type: 'add' });
    const seen = log.watch();
    const digest = log.instances.digest();
    expect(() => log.send({ type: 'half' })).toThrow('half done');
    expect(log.state()?.context).toEqual({ n: 1, list: [] });
    expect(log.instances.digest()).toBe(digest);
    expect(seen).toHaveLength(1);
  });

  it('keeps its version if an event changes nothing', () => {
    const log = new Log(counter);
    const { version } = log.send({ type: 'add' });
    expect(log.send({ type: 'unheard' })).toMatchObject({ index: 2, version });
    expect(log.instances.query({ machine: 'm', key: 'k' })!.version).toBe(version);
  });

  it.each([
    [
      { machine: 'x', key: 'k', event: { type: 'add' } },
      'there is no machine x; known machines: m',
    ],
    [{ machine: 'm', key: '', event: { type: 'add' } }, 'a key must be a string'],
    [{ machine: 'm', key: 7, event: { type: 'add' } }, 'a key must be a string'],
    [{ machine: 'm', key: 'k'.repeat(1_025), event: { type: 'add' } }, 'a key must be a string'],
    [{ machine: 'm', key: 'k', event: 'add' }, 'an event must be an object with a type'],
    [{ machine: 'm', key: 'k' }, 'an event must be an object with a type'],
    [{ machine: 'm', key: 'k', event: { type: 'xstate.stop' } }, 'reserved by XState'],
    [{ machine: 'm', key: 'k', event: { type: '*' } }, 'reserved by XState'],
  ])('rejects %j', (command, message) => {
    const { instances } = new Log(counter);
    const entry = { index: 1, term: 1, at: 0, random: () => 0 };
    expect(() => instances.apply(command as never, entry)).toThrow(message);
    expect(instances.size.instances).toBe(0);
  });

  it('rejects events once final, is retained for a while, and can then be recreated', () => {
    const log = new Log(counter);
    log.send({ type: 'add' }, 1_000);
    log.send({ type: 'end' }, 1_000);
    expect(() => log.send({ type: 'add' }, 1_050)).toThrow('m/k is final');
    expect(log.instances.dueMs()).toBe(1_100);
    log.instances.tick(1_099);
    expect(log.state()?.status).toBe('done');
    const seen = log.watch();
    log.instances.tick(1_100);
    expect(log.state()).toBeUndefined();
    expect(seen.at(-1)).toMatchObject({ state: undefined });
    expect(seen.at(-1)!.version).toBeGreaterThan(seen[0]!.version);
    expect(log.instances.digest()).toBe('0'.repeat(16));
    expect(log.send({ type: 'add' }, 1_200).snapshot.context).toEqual({ n: 1, list: [] });
  });

  it('emits events to its watchers in order', () => {
    const log = new Log(counter);
    const seen = log.watch();
    log.send({ type: 'add' });
    log.send({ type: 'push' });
    log.send({ type: 'add' }, 0, 'other');
    expect(seen.map(({ version, emitted }) => [version, emitted])).toEqual([
      [0, []],
      [1, [{ type: 'added' }]],
      [2, []],
    ]);
  });
});

describe('a step', () => {
  function errorMessageOf(actions: unknown, options: object = {}) {
    const log = new Log(createMachine({ on: { go: { actions } } } as never), options);
    log.send({ type: 'begin' });
    const digest = log.instances.digest();
    try {
      log.send({ type: 'go' });
    } catch (error) {
      expect(log.instances.digest()).toBe(digest);
      return (error as Error).message;
    }
    return 'nothing';
  }

  it.each([
    ['store a function', assign({ run: () => () => 1 }), 'context.run: a function'],
    ['enqueue a function', enqueueActions(({ enqueue }) => enqueue(() => {})), 'every server'],
    [
      'enqueue an event for others',
      enqueueActions(({ enqueue }) => enqueue.sendTo(({ self }: any) => self, { type: 'y' })),
      'action xstate.sendTo would happen on every server',
    ],
    [
      'send to itself from a guard or an assign',
      assign(({ self }) => {
        self.send({ type: 'x' });
        return {};
      }),
      'use raise()',
    ],
    [
      'spawn',
      assign(({ spawn }) => ({ child: (spawn as any)(createMachine({}), { id: 'c' }).id })),
      'child actor c would run on every server',
    ],
    ['read the clock', assign({ at: () => Date.now() }), 'use now()'],
    ['draw', assign({ drawn: () => Math.random() }), 'use random()'],
    ['wait forever', raise({ type: 'x' }, { delay: Number.POSITIVE_INFINITY }), 'a delay of'],
    ['wait for NaN ms', raise({ type: 'x' }, { delay: Number.NaN }), 'a delay of NaN'],
    ['loop forever', raise({ type: 'go' }), 'Infinite loop'],
    [
      'arm too many timers',
      enqueueActions(({ enqueue }) => {
        for (let n = 0; n <= limits.timersPerInstanceMax; n++) {
          enqueue.raise({ type: 'x' }, { delay: 1 });
        }
      }),
      'an instance has 257 timers',
    ],
    ['grow too large', assign({ text: () => 'x'.repeat(2 ** 20) }), 'stateLengthMax'],
  ])('may not %s', (_, actions, message) => {
    expect(errorMessageOf(actions)).toContain(message);
  });

  it('may read the clock if traps are disabled', () => {
    expect(errorMessageOf(assign({ at: () => Date.now() }), { traps: false })).toBe('nothing');
  });

  it('gets the same now() and random() on every server', () => {
    const machine = createMachine({
      on: { go: { actions: assign({ at: () => now(), drawn: () => [random(), random()] }) } },
    });
    const [log, other] = [new Log(machine), new Log(machine)];
    const result = log.send({ type: 'go' }, 77);
    expect(result.snapshot.context).toMatchObject({ at: 77 });
    expect(other.send({ type: 'go' }, 77)).toEqual(result);
    expect(log.send({ type: 'go' }, 77, 'other').snapshot).not.toEqual(result.snapshot);
    expect(log.send({ type: 'go' }, 77).snapshot).not.toEqual(result.snapshot);
  });
});

const add = { type: 'add' };
const allShards = { first: 0, last: 255 };
const chunkOf = ({ instances }: Pick<Log, 'instances'>) =>
  instances.give(allShards, undefined, 1e6).piece;
const changesOf = ({ instances }: Pick<Log, 'instances'>, after: number) =>
  instances.query({ machine: 'm', key: 'k', watch: true, after });
const fullMemory = {
  own: {
    limit: { bytes: 1_600, heapBytes: 1_600 },
    used: { bytes: 9_000, heapBytes: 9_000 },
    groupCount: 1,
  },
} as never;

/** Lets the instances read ahead in a log with 5,000 committed entries. Returns their gate. */
function readAhead({ instances, clock }: Log) {
  return instances.lookAhead({
    clock,
    commitIndex: () => 5_000,
    lowestKnownLevel: () => newestSemantics,
    entryAt: (index: number) => (index <= 100 ? { index, term: 1, stampMs: 0 } : undefined),
    callsAt: () => ({ commands: [] }),
    decisionAt: () => undefined,
    beforeAppend: () => {},
  } as never);
}

describe('during a deploy', () => {
  const chartWith = (states: object) =>
    createMachine({
      initial: 'a',
      on: { add: { actions: emit({ type: 'added' }) } },
      states: { a: { after: { 60_000: 'b' } }, b: {}, ...states },
    });
  const [first, edited] = [chartWith({}), chartWith({ c: {} })];

  function start(size = 1): InstantGroup {
    const group = new InstantGroup(replicate({ m: first }), size);
    for (let n = 0; n < 2; n++) group.send('k', 'add');
    return group;
  }

  it('a server asks for no tick that it lacks the code for', () => {
    const [group, { instances }] = [start(), new Log(edited)];
    readAhead(new Log(instances));
    instances.restore(group.instances.snapshot());
    expect(group.instances.dueMs()).toBe(group.clock.wallMs() + 60_000);
    expect(instances.dueMs()).toBeUndefined();
  });

  it.each([
    [1, false],
    [2, true],
  ])('to version %i, watchers lose the buffered changes: %s', (version, isCompacted) => {
    const group = start(3);
    for (const id of ['s2', 's1']) group.restart(replicate({ m: edited }, { version }), id);
    group.clock.advance(500);
    expect(group.instances.deployment()!.lacksCode).toBe(false);
    expect('compacted' in changesOf(group.members.get('s3')!, 1)).toBe(isCompacted);
  });

  it('a server checks the instances of each snapshot anew, unless it lags', () => {
    const [chunks, log] = [[...start().instances.snapshot()], new Log(edited)];
    const [admit, { instances, clock }] = [readAhead(log), log];
    const unfitAfter = (ms: number) => (clock.advance(ms), instances.deployment()!.unfit);
    instances.restore(chunks);
    admit(1);
    expect(unfitAfter(500)).toBeUndefined();
    for (let n = 0; n < 2; n++) {
      instances.restore(chunks);
      expect([unfitAfter(0), unfitAfter(500)]).toEqual([undefined, []]);
    }
    instances.memory = fullMemory;
    instances.beginRestore().push(Buffer.concat(chunks));
    expect(unfitAfter(0)).toBeUndefined();
  });

  it.each<[string, (group: InstantGroup) => void]>([
    ['a restore', ({ instances }) => instances.restore([...instances.snapshot()])],
    ['a change of the served shards', ({ instances }) => instances.whenServing(() => true)],
    ['an arrival of shards', (group) => group.instances.take(chunkOf(group), 9)],
    ['a drop of shards', ({ instances }) => instances.drop(allShards)],
  ])('%s resumes a sweep that waits, and voids speculations', (_, change) => {
    const [group, voids] = [start(), vi.spyOn(EntryGates.prototype, 'onOtherChange')];
    onTestFinished(() => voids.mockRestore());
    group.store.upgradedFrom = 1;
    Object(group.instances[attachSearch]()).sweep.nextPage = undefined;
    change(group);
    expect([group.instances.dueMs(), voids.mock.calls.length]).toEqual([0, 1]);
  });
});

describe('with full memory', () => {
  function start(): Log {
    const log = new Log(counter).adoptNewestSemantics();
    log.send(add);
    return log;
  }

  it.each<[string, (log: Log) => void]>([
    ['a tick', ({ instances }) => instances.tick(1)],
    ['an arrival of shards', (log) => log.instances.take(chunkOf(log), 9)],
    ['a restore', ({ instances }) => instances.restore([...instances.snapshot()])],
  ])('histories and buffered changes give way after %s', (_, change) => {
    const log = start();
    const views = log.instances[attachSearch]();
    expect(views.store.histories.length).toBeGreaterThan(0);
    log.instances.memory = fullMemory;
    change(log);
    expect([views.store.histories.length, views.watchers.recent.lengthMax]).toEqual([0, 100]);
  });

  it('a restore drops the old state first, whose usage counts until the end', () => {
    const [{ instances }, source] = [start(), start()];
    source.send(add, 0, 'other');
    const { heldBytes } = instances.usage;
    instances.memory = fullMemory;
    const restore = instances.beginRestore();
    for (const chunk of [...source.instances.snapshot(), new Uint8Array()]) restore.push(chunk);
    expect([instances.size.instances, instances.usage.heldBytes]).toEqual([0, heldBytes]);
    expect(instances[attachSearch]().watchers.recent.changesAfter('m/k', 0)).toBeUndefined();
    const claims = { claimsOf: 'w', after: 0, known: [] };
    expect(() => instances.watch(claims as never, () => {})).toThrow('installing a snapshot');
    restore.finish();
    expect(instances.usage.heldBytes).toBeGreaterThan(heldBytes);
  });
});

describe('after a move', () => {
  it('the source has no instances, and only a watcher that lags gets the whole state', () => {
    const [source, target] = [new Log(counter), new Log(counter)];
    for (let n = 0; n < 2; n++) source.send(add);
    target.instances.take(chunkOf(source), 1);
    source.instances.drop(allShards);
    expect([1, 2].map((after) => 'compacted' in changesOf(target, after))).toEqual([true, false]);
    expect([source.state(), target.instances.stateReports.versions(0).oldestNeeded]).toEqual([
      undefined,
      1,
    ]);
  });

  it.each([
    [1, false],
    [2, true],
  ])('from version %i, other watchers lose the buffered changes: %s', (release, isCompacted) => {
    const source = new Log(counter);
    const target = new Log(counter, { version: 2, before: replicate({ m: counter }) });
    source.instances[attachSearch]().store.machinesVersion = release;
    for (let n = 0; n < 2; n++) target.send(add);
    target.instances.take(source.instances.give({ first: 0, last: 0 }, undefined, 1).piece, 3);
    expect('compacted' in changesOf(target, 1)).toBe(isCompacted);
  });

  it('fencing tokens exceed the index of an entry that made no call', () => {
    const [source, { instances }] = [new Log(counter), new Log(counter)];
    readAhead(source)(100);
    instances.take(chunkOf(source), 5);
    expect(6 + instances[attachSearch]().store.tokenOffset).toBe(101);
  });

  it('the leader delivers the messages of its new shards without a further entry', () => {
    const log = new Log(counter).adoptNewestSemantics().becomeLeader();
    log.instances[attachSearch]().store.outbox.add(createMessage('m/a', 'm/k', add), 0);
    log.instances.whenServing(() => true);
    expect(log.commit().state()?.context).toMatchObject({ n: 1 });
  });
});

describe('a server', () => {
  it('of a new group needs no old code, and starts at the level of the members it knows', () => {
    const log = new Log(counter);
    readAhead(log);
    expect(log.instances.stateReports.versions(0).needsOldCode).toBeUndefined();
    log.apply(log.instances.elected(1)!);
    expect(log.instances.stateReports.loggedFeatureLevel()).toBe(newestSemantics);
  });

  it('whose replay contradicts a digest stops before the first sealed entry', () => {
    const log = new Log(counter);
    const admit = readAhead(log);
    log.instances.replay();
    log.send(add);
    log.apply({ duty: 'check', index: 1, digest: '0'.repeat(16) });
    log.adoptNewestSemantics();
    expect(() => admit(4)).toThrow('another state after entry 1');
  });

  it('reports no failure again in a replay', () => {
    const machine = createMachine({ after: { 1: { actions: assign(() => JSON.parse('{')) } } });
    const [log, onFailure] = [new Log(machine).adoptNewestSemantics(), vi.fn()];
    log.instances.whenFailed(onFailure);
    log.showLog().instances.replay();
    log.send(add);
    log.instances.tick(1);
    expect([log.instances.failures().count, onFailure.mock.calls]).toEqual([1, []]);
  });

  it('runs no action after it has stepped down', () => {
    let count = 0;
    const machine = createMachine({
      on: {
        add: {
          actions: () => {
            count++;
          },
        },
      },
    });
    const log = new Log(machine, { effects: 'leader' }).adoptNewestSemantics().becomeLeader();
    for (let n = 0; n < 2; n++) {
      log.send(add);
      log.commit().stepDown();
    }
    expect(count).toBe(1);
  });

  it('that drains waits for its attempts, starts no others, and does not want to lead', () => {
    const { log, runs } = createActivityLog();
    log.adoptNewestSemantics().becomeLeader().send({ type: 'pay' });
    expect(log.commit().instances.drain()).toBe(false);
    log.send({ type: 'pay' }, 0, 'other');
    runs[0]!.done({ output: 'paid' });
    expect([log.commit().instances.drain(), runs.length]).toEqual([true, 1]);
    expect(log.instances.stateReports.versions(0).wantsToLead).toBe(false);
  });

  it('refuses a plain read of the progress of a deploy', () => {
    const { instances } = new Log(counter);
    expect(() => instances.query({ inspect: 'deploy' } as never)).toThrow('must be watched');
  });
});
