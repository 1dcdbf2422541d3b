import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, emit, raise } from 'xstate';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { entryHeaderBytes } from '../../../../actors/wire/entryFormat.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { slow } from '../../../../testSupport/sampling.js';
import { attachSearch, type Searchable } from '../../leader/searchHooks.js';
import { limits } from '../../model/limits.js';
import { pack } from '../../model/packing/pack.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { toStored } from '../../model/state/commandCodec.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { replicate } from '../../replicate.js';
import type { Step } from '../../step/stepRunner.js';
import { Backpressure } from '../../step/stepRunner.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import { emptyStore, put } from '../../testSupport/stores.fixture.js';
import { entryKeyOf } from './entryKey.js';
import { asLastStep, recordStep } from './loggedStep.js';
import { ResultGate } from './resultGate.js';
import { mayStep, Seals } from './seals.js';
import { SpeculativeStore } from './speculativeStore.js';

async function start(actions: unknown, context: object = {}) {
  const machine = createMachine({ context, on: { go: { actions } } } as never);
  const machines = replicate({ machine });
  const deployment = new Deployment(machines);
  await deployment.wait(1_000);
  const logic = machines.actor(deployment.connection, 'machine', 'k');
  await deployment.settle(logic.start());
  const go = () => deployment.settle(logic.execute({ type: 'go' }));
  return { deployment, machines, logic, go };
}

/** Returns a list that gets the bytes of each further write to the leader's log. */
function recordWrites(deployment: Deployment) {
  const { actor } = deployment.cluster.simulation.servers.find((it) => it.actor!.isLeader)!;
  const writes: number[] = [];
  actor!.steps$.subscribe(({ effects }) => {
    for (const effect of effects) {
      if (effect.type === 'persist')
        writes.push(
          effect.entries.reduce((sum, { bytes }) => sum + entryHeaderBytes + bytes.length, 0),
        );
    }
  });
  return writes;
}

it('a step runs once, on no follower and in no replay, so it may be nondeterministic', async () => {
  let runCount = 0;
  const { deployment, machines, logic, go } = await start(assign({ run: () => ++runCount }));
  for (let n = 0; n < 3; n++) await go();
  await deployment.deploy(machines);
  expect((await deployment.settle(logic.read())).context).toEqual({ run: 3 });
  expect([runCount, deployment.violations]).toEqual([3, []]);
});

it('a small change to 100 kB takes one write of under 320 bytes', slow, async () => {
  const lines = Array.from({ length: 5_000 }, (_, id) => ({ id, cents: 100 }));
  const edit = assign(({ context: { count, lines: old } }) => ({
    count: count + 1,
    lines: old.with(2_000 + count, { id: 2_000 + count, cents: 5 }),
  }));
  const { deployment, go } = await start(edit, { count: 0, lines });
  const writes = recordWrites(deployment);
  for (let n = 0; n < 3; n++) await go();
  expect(writes).toHaveLength(3);
  expect(Math.max(...writes)).toBeLessThan(320);
});

it('a long input is logged once, and a replay builds the same state from it', async () => {
  const context = ({ input }: any) => ({ count: 0, lines: input.lines });
  const machines = replicate({ machine: createMachine({ context }) });
  const deployment = new Deployment(machines);
  await deployment.wait(1_000);
  const lines = Array.from({ length: 1_000 }, (_, id) => ({ id, note: '"€😀', at: new Date(id) }));
  const logic = machines.actor(deployment.connection, 'machine', 'k');
  const writes = recordWrites(deployment);
  await deployment.settle(logic.start({ input: { lines } }));
  const inputBytes = Buffer.byteLength(JSON.stringify(pack(lines, 'lines')));
  expect(writes.reduce((sum, bytes) => sum + bytes) / inputBytes).toBeCloseTo(1, 1);
  await deployment.deploy(machines);
  expect((await deployment.settle(logic.read())).context).toEqual({ count: 0, lines });
  expect(deployment.violations).toEqual([]);
});

it.each([
  ['an error that stops servers', new CannotApply('RAFT_DIVERGED', 'stop'), 'stop'],
  ['an object without a prototype', Object.create(null), 'the machine threw an object'],
  ['a symbol', Symbol('odd'), 'Symbol(odd)'],
])('%s from a machine rejects only its event', async (_, thrown, message) => {
  const { deployment, go } = await start(
    assign(() => {
      throw thrown;
    }),
  );
  await expect(go()).rejects.toThrow(message);
  await deployment.wait(200);
  expect(deployment.violations).toEqual([]);
});

it('an object that a machine changes after its step does not change the result', async () => {
  const shared = { count: 0 };
  const later = raise(() => ({ type: 'later', shared, n: shared.count++ }), { delay: 60_000 });
  const { deployment, logic, go } = await start(later);
  await deployment.settle(Promise.all([1, 2, 3].map(() => logic.execute({ type: 'go' }))));
  await go();
  await deployment.wait(200);
  expect(deployment.violations).toEqual([]);
});

it('the results of a step and of an entry are bounded', async () => {
  const saved = { ...limits };
  onTestFinished(() => void Object.assign(limits, saved));
  Object.assign(limits, { resultBytesMax: 5_000, resultBytesPerEntryMax: 2_000 });
  const { deployment } = await start(emit(({ event }: any) => ({ type: 'x'.repeat(event.size) })));
  const events = [9_000, 3_000, 1].map((size) => ({ type: 'go', size }));
  const command = { duty: 'send', machine: 'machine', key: 'k', events };
  const result = await deployment.settle(deployment.connection.execute(command as never));
  expect(result.outcomes).toEqual([
    { error: expect.stringContaining('resultBytesMax is 5000'), reason: 'tooLarge' },
    { handled: true },
    { error: expect.stringContaining('try again later'), reason: 'overloaded' },
  ]);
  await deployment.wait(200);
  expect(deployment.violations).toEqual([]);
});

it('a first event from a client with a newer version is applied', async () => {
  const charts = {
    door: createMachine({ initial: 'shut', states: { shut: { on: { knock: {} } } } }),
  };
  const deployment = new Deployment(replicate(charts));
  const door = replicate(charts, { version: 2 }).actor(deployment.connection, 'door', 'k');
  await deployment.wait(1_000);
  await deployment.settle(door.execute({ type: 'knock' }));
  expect(deployment.leader.versions!.active).toBe(1);
});

/** Returns a follower with an event at index 2, and its seal at index 3. */
function sealedFollower(commitIndex: () => number) {
  const follower = replicate({ machine: createMachine({}) })('s2');
  const { store } = (follower as unknown as Searchable)[attachSearch]();
  store.semanticsLevel = newestSemantics;
  const entryAt = (index: number) => (index <= 3 ? { index, term: 1, stampMs: 0 } : undefined);
  const calls = { commands: [{ machine: 'machine', key: 'k', event: { type: 'go' } }] };
  const entries = [[entryKeyOf(store, entryAt(2)!, calls), []]];
  const admit = follower.lookAhead!({
    clock: { wallMs: () => 0, monotonicMs: () => 0 },
    commitIndex,
    term: () => 1,
    role: () => 'following',
    entryAt,
    callsAt: () => calls,
    decisionAt: () => toStored({ kind: 'results', index: 2, run: 1, entries }),
    beforeAppend: () => {},
  } as never);
  return { store, admit };
}

it('a follower that has a seal applies its entry only once the seal is committed', () => {
  let commitIndex = 2;
  const { admit } = sealedFollower(() => commitIndex);
  expect(admit(2)).toBe(false);
  commitIndex = 3;
  expect(admit(2)).toBe(true);
});

it('a follower whose state differs from the sealed one stops', () => {
  const { store, admit } = sealedFollower(() => 3);
  const text = '{"status":"active","value":{},"context":{}}';
  store.change({
    address: 'machine/extra',
    text,
    timers: [],
    activities: [],
    release: 1,
    lastNumber: 0,
  });
  expect(() => admit(2)).toThrow(expect.objectContaining({ code: 'RAFT_DIVERGED' }));
});

it('a thrown object whose fields cannot be read is logged as an error', () => {
  const value = {
    get message() {
      throw new Error('unreadable');
    },
  };
  expect(recordStep({ seed: 1 } as never, { hasThrown: true, value }).value).toMatchObject({
    message: 'the machine threw an object',
  });
});

it('the table of a speculation omits a removed instance, which the real table keeps', () => {
  const store = new InstanceStore();
  const text = '{"status":"active","value":{},"context":{}}';
  const instance = store.change({
    address: 'm/k',
    text,
    timers: [],
    activities: [],
    release: 1,
    lastNumber: 0,
  });
  const speculation = new SpeculativeStore(store);
  const listed = ({ table }: InstanceStore) => [...table.instancesOfShard(shardOfAddress('m/k'))];
  expect(listed(speculation)).toEqual([instance]);
  speculation.remove(instance);
  expect([listed(speculation), listed(store)]).toEqual([[], [instance]]);
});

describe('the gate before entry 2', () => {
  const [command, step] = [{ machine: 'm' }, { seed: 1 } as Step];
  const loggedAs = (value: string, seed = 1) =>
    recordStep({ ...step, seed }, { hasThrown: false, value }).logged;

  function setUp(commands: unknown[] = [command], fields: object = {}) {
    const [store, stored] = [emptyStore(), [] as object[]];
    const log = {
      clock: new ManualClock(),
      resume: vi.fn(),
      commitIndex: () => 9,
      term: () => 1,
      role: () => 'following',
      entryAt: (index: number) =>
        index < 3 + stored.length ? { index, term: 1, stampMs: 0 } : undefined,
      callsAt: () => ({ commands }),
      decisionAt: (index: number) => stored[index - 3],
    };
    const host: any = {
      log,
      getStore: () => store,
      rewriteHistoryBeforeMs: 0,
      interrupter: {},
      activate: vi.fn(),
      ...fields,
    };
    const slowSteps = { tolerate: vi.fn(), onSlowEntry: vi.fn() };
    const writer = { requestSeal: vi.fn(), evaluator: { ownSteps: vi.fn(), dropBefore: vi.fn() } };
    const gate = new ResultGate(host, new Seals(host), slowSteps as never, writer);
    const key = entryKeyOf(store, log.entryAt(2)!, { commands });
    const seal = (steps: unknown[], more: object = {}) =>
      stored.push({ duty: 'results', index: 2, entries: [[key, steps]], ...more });
    return {
      gate,
      store,
      stored,
      log,
      host,
      key,
      seal,
      ...slowSteps,
      ...writer,
      run: () => gate.runStep(step, () => 'computed'),
    };
  }

  it.each([
    [undefined, [true, false, false]],
    [{ duty: 'heartbeat' }, [true, false, false]],
    [{ duty: 'results' }, [true, true, true]],
    [{ duty: 'flush' }, [false, false, false]],
  ])('admits %j unsealed when idle, in an upgrade, and with a due timer: %j', (call, expected) => {
    const setUps = [setUp([call]), setUp([call]), setUp([call])] as const;
    setUps[1].store.upgradedFrom = 1;
    put(setUps[2].store, 'm/k', { timers: [{ dueMs: 0, number: 1 }] });
    expect(setUps.map(({ gate }) => gate.admit(2))).toEqual(expected);
  });

  it.each([
    ['deciding', {}, [1, [], 1]],
    ['following', {}, [0, [[3, 70]], 1]],
    ['following', undefined, [0, [], 0]],
  ])(
    'when %s with the interrupter %j, requests, tolerates and polls %j',
    (role, interrupter, expected) => {
      const { gate, log, stored, requestSeal, tolerate } = setUp([command], { interrupter });
      log.role = () => role;
      stored.push({ duty: 'notice', index: 2, silenceMs: 70 });
      expect(gate.admit(2)).toBe(false);
      expect([requestSeal.mock.calls.length, tolerate.mock.calls, log.clock.timers]).toEqual(
        expected,
      );
    },
  );

  it('reads on in the next tick if the log is long', () => {
    onTestFinished(overrideLimits({ entriesPerScanMax: 1 }));
    const { gate, log, seal } = setUp();
    seal([]);
    expect(gate.admit(2)).toBe(false);
    log.clock.settle();
    expect([log.resume.mock.calls.length, gate.admit(2)]).toEqual([1, true]);
  });

  it('takes results from the first seal with its key, until one belongs to another step', () => {
    const { gate, key, seal, run, store, evaluator } = setUp();
    seal([], { entries: [[`${key}x`, [loggedAs('other calls')]]] });
    seal([
      loggedAs('a'),
      asLastStep({ logged: loggedAs('b') } as never).logged,
      loggedAs('c', 2),
      loggedAs('d'),
    ]);
    seal([loggedAs('late')]);
    gate.admit(2);
    gate.beginCall(command);
    expect([run(), store.isOverBudget, run(), store.isOverBudget]).toEqual(['a', false, 'b', true]);
    for (let n = 0; n < 2; n++) expect(run).toThrow(Backpressure);
    expect(evaluator.dropBefore).toHaveBeenCalledWith(2);
  });

  it.each([[[{}]], [[command, undefined]], [[]]])(
    'has no results for the unexpected calls %j, or for a later entry',
    (calls) => {
      const { gate, seal, run } = setUp();
      seal([loggedAs('a')]);
      gate.admit(2);
      if (calls.length === 0) gate.admit(3);
      for (const call of calls) gate.beginCall(call);
      expect(run()).toBe('computed');
    },
  );

  it.each([
    [2, 1],
    [1, 0],
  ])('acts on the activation and the slowness of a seal from entry %i %i times', (index, count) => {
    const { gate, key, seal, host, onSlowEntry } = setUp();
    seal([], {
      index,
      entries: Array.from({ length: 3 - index }, () => [key, []]),
      activation: {},
      wasSlow: true,
    });
    expect([gate.admit(2), host.activate.mock.calls.length, onSlowEntry.mock.calls.length]).toEqual(
      [true, count, count],
    );
  });

  it('checks the state even for an entry without steps, unless history may be rewritten', () => {
    const { gate, seal, store, host } = setUp([]);
    seal([]);
    store.reserveRevision();
    expect(() => gate.admit(2)).toThrow('another state');
    host.rewriteHistoryBeforeMs = 1;
    expect(gate.admit(2)).toBe(true);
  });
});

it('the keys of entries never change, because stored logs have them', () => {
  const keys = [[undefined], [{}]].map((commands) =>
    entryKeyOf(emptyStore(), { index: 1, term: 2, stampMs: 3 }, { commands }),
  );
  expect(keys).toEqual(['16wqs3hbtwg2c', '16wqs3hc8ltjr']);
});

it.each([
  [6, true],
  [7, false],
])('under rules %i, the wait of a link needs a seal: %s', (level, needsSeal) => {
  const calls = { commands: [{ duty: 'linkWait' }] };
  expect(mayStep(emptyStore(level), { index: 1, term: 1, stampMs: 0 }, calls)).toBe(needsSeal);
});
