import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, fromPromise, setup, toPromise } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import {
  assignActivity,
  claimActivities,
  findClaimedActivity,
  findPendingActivity,
  isClaimOutdated,
} from '../../log/applying/activityClaims.js';
import { limits } from '../../model/limits.js';
import { activity } from '../../step/activity.js';
import { charge, createActivityLog } from '../../testSupport/activityLog.fixture.js';
import { InstancesLog as Log } from '../../testSupport/instancesLog.fixture.js';
import {
  allShardsBut,
  chartsWith,
  emptyStore,
  put,
  putActivity,
} from '../../testSupport/stores.fixture.js';
import { attachSearch } from '../searchHooks.js';

describe('an activity', () => {
  it('is started only by the leader, once its claim is committed', () => {
    const { log, runs } = createActivityLog();
    log.send({ type: 'pay' });
    log.commit();
    expect([log.proposed, runs, log.instances.size.activities]).toEqual([[], [], 1]);
    log.becomeLeader();
    expect(log.proposed).toEqual([{ duty: 'claim', numbers: [1] }]);
    log.clock.settle();
    expect(runs).toEqual([]);
    log.commit();
    expect(runs).toMatchObject([{ input: { amount: 5 }, token: log.index }]);
    expect(runs[0]!.signal.aborted).toBe(false);
  });

  it('ends with an event that every server applies', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    const seen = log.watch();
    log.commit();
    runs[0]!.done({ output: 'paid' });
    log.commit();
    expect(log.state()!.value).toBe('open');
    expect(context().receipts).toEqual(['paid']);
    expect(seen.at(-1)!.emitted).toEqual([{ type: 'charged' }]);
    expect(log.instances.size.activities).toBe(0);
    expect(runs[0]!.signal.aborted).toBe(false);
    log.clock.advance(1_000);
    expect(log.proposed.filter(({ duty }) => duty === 'claim')).toEqual([]);
  });

  it('delivers its failure as a serializable value', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader();
    const errors = [
      Object.assign(new TypeError('no card'), { code: 'E_CARD', card: {} }),
      'a text',
      undefined,
    ];
    for (const [index, error] of errors.entries()) {
      log.send({ type: 'pay' });
      log.commit();
      runs[index]!.done({ error });
      log.commit();
    }
    expect(context().failures).toEqual([
      { name: 'TypeError', message: 'no card', code: 'E_CARD', card: {} },
      'a text',
      { $undefined: true },
    ]);
  });

  it('delivers the storable parts of its output below feature level 6, and no error', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader();
    const outputs = [
      { id: 1, call: () => 1 },
      { id: 2, body: 'x'.repeat(limits.stateLengthMax) },
    ];
    for (const [index, output] of outputs.entries()) {
      log.send({ type: 'pay' });
      log.commit();
      runs[index]!.done({ output });
      log.commit();
    }
    expect([context().receipts, context().failures]).toEqual([[{ id: 1 }, { id: 2 }], []]);
  });

  it('is aborted when its state is exited, and its outcome is ignored', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    log.commit();
    log.send({ type: 'cancel' });
    log.clock.settle();
    expect(runs[0]!.signal.aborted).toBe(true);
    runs[0]!.done({ output: 'late' });
    log.commit();
    expect(context().receipts).toEqual([]);
    expect(log.instances.size.activities).toBe(0);
  });

  it('runs again with a higher token when its state is re-entered', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    log.commit();
    log.send({ type: 'again' });
    log.commit();
    expect(runs).toHaveLength(2);
    expect(runs[0]!.signal.aborted).toBe(true);
    expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token);
    runs[1]!.done({ output: 'second' });
    runs[0]!.done({ output: 'first' });
    log.commit();
    expect(context().receipts).toEqual(['second']);
  });

  it('keeps running while its state is active', () => {
    const { log, runs } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    log.commit();
    log.send({ type: 'look' });
    log.commit();
    expect(runs).toHaveLength(1);
    expect(runs[0]!.signal.aborted).toBe(false);
  });

  it('runs independently of its siblings, including inline ones', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'both' });
    log.commit();
    expect(runs.map(({ input }) => input)).toEqual([{ amount: 1 }, undefined]);
    runs[1]!.done({ output: 'two' });
    log.commit();
    expect([context().receipts, log.instances.size.activities]).toEqual([['two'], 1]);
    expect(runs[0]!.signal.aborted).toBe(false);
    runs[0]!.done({ output: 'one' });
    log.commit();
    expect(context().receipts).toEqual(['two', 'one']);
  });

  it('does not start if its state is exited in the same step', () => {
    const { log, runs } = createActivityLog();
    log.becomeLeader().send({ type: 'blink' });
    log.commit();
    expect([runs, log.instances.size.activities]).toEqual([[], 0]);
  });

  it('waits while too many are running', slow, () => {
    const { log, runs } = createActivityLog();
    log.becomeLeader();
    const max = limits.activitiesAtOnceMax;
    for (let n = 0; n < max + 3; n++) log.send({ type: 'pay' }, 0, `key${n}`);
    log.commit();
    log.clock.advance(200);
    log.commit();
    expect(runs).toHaveLength(max);
    for (const work of runs.slice(0, 2)) {
      work.done({ output: 'paid' });
      log.commit();
    }
    log.clock.advance(100);
    log.commit();
    expect(runs).toHaveLength(max + 2);
  });

  it('is stored in snapshots with its claim, and can be settled after a restore', () => {
    const { log, runs } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    log.commit();
    const { log: other, runs: otherRuns, context } = createActivityLog();
    other.instances.restore(log.instances.snapshot());
    expect(other.instances.digest()).toBe(log.instances.digest());
    other.apply({ duty: 'settle', number: 1, token: runs[0]!.token, output: 'paid' });
    expect(context().receipts).toEqual(['paid']);
    expect(otherRuns).toEqual([]);
  });

  it('ends if the machine throws on its outcome, and watchers are notified', () => {
    const fragile = setup({
      actors: { charge },
      actions: {
        fail: assign(() => {
          throw new Error('no room');
        }),
      },
    }).createMachine({
      initial: 'charging',
      states: {
        charging: {
          invoke: { id: 'card', src: 'charge', input: { amount: 1 }, onDone: { actions: 'fail' } },
        },
      },
    });
    const { log, runs } = createActivityLog(fragile);
    log.becomeLeader().send({ type: 'any' });
    const seen = log.watch();
    log.commit();
    runs[0]!.done({ output: 1 });
    log.commit();
    expect(seen.at(-1)!.rejected).toMatchObject({ error: { message: 'no room' } });
    expect(log.instances.size.activities).toBe(0);
  });

  it('ends the instance if it fails without onError under rules 1', () => {
    const unhandled = setup({ actors: { charge } }).createMachine({
      initial: 'charging',
      states: { charging: { invoke: { id: 'card', src: 'charge', input: { amount: 1 } } } },
    });
    const { log, runs } = createActivityLog(unhandled);
    log.becomeLeader().send({ type: 'any' });
    log.commit();
    runs[0]!.done({ error: new Error('no card') });
    log.commit();
    expect(log.state()).toMatchObject({ status: 'error', error: { message: 'no card' } });
    expect(() => log.send({ type: 'any' })).toThrow('is final');
  });

  it('behaves like fromPromise outside a cluster', async () => {
    const tokens: number[] = [];
    const work = activity<number, number>(({ input, token }) => {
      tokens.push(token);
      return Promise.resolve(input + 1);
    });
    expect(await toPromise(createActor(work, { input: 1 }).start())).toBe(2);
    expect(tokens).toEqual([0]);
  });
});

describe('an invoked actor that is not an activity', () => {
  const invoking = (logic: object, overrides: object = {}) =>
    setup({ actors: { work: logic as never } }).createMachine({
      id: 'm',
      initial: 'busy',
      states: { busy: { invoke: { src: 'work', ...overrides } as never } },
    });

  it('is rejected by name before a cluster starts', () => {
    expect(() => new Log(invoking(fromPromise(() => Promise.resolve(1))))).toThrow(
      'm.busy: invokes work, which would run on every server; wrap it in activity()',
    );
    const missing = setup({}).createMachine({
      id: 'm',
      initial: 'busy',
      states: { busy: { invoke: { src: 'nowhere' } as never } },
    });
    expect(() => new Log(missing)).toThrow('actor nowhere has no implementation');
  });
});

describe('an activity across leader changes', () => {
  it('is rerun by the next leader with a higher token, and only that outcome is applied', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader(1).send({ type: 'pay' });
    log.commit();
    log.stepDown();
    log.clock.settle();
    expect(runs[0]!.signal.aborted).toBe(true);
    log.becomeLeader(2).commit();
    expect(runs).toHaveLength(2);
    expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token);
    log.apply({ duty: 'settle', number: 1, token: runs[0]!.token, output: 'of the first' });
    expect(context().receipts).toEqual([]);
    runs[1]!.done({ output: 'of the second' });
    log.commit();
    expect(context().receipts).toEqual(['of the second']);
  });

  it('runs once even if its claim and outcome must be proposed again', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    for (let lost = 0; lost < 3; lost++) {
      expect(log.proposed).toMatchObject([{ duty: 'claim' }]);
      log.dropProposals();
      log.clock.advance(100);
    }
    log.commit();
    expect(runs).toHaveLength(1);
    runs[0]!.done({ output: 'paid' });
    for (let lost = 0; lost < 3; lost++) {
      log.clock.settle();
      expect(log.proposed).toMatchObject([{ duty: 'settle' }]);
      log.dropProposals();
      log.clock.advance(100);
    }
    log.commit();
    expect(runs).toHaveLength(1);
    expect(context().receipts).toEqual(['paid']);
  });

  it('is granted once per term and settled once, despite duplicate commands', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    log.commit();
    log.apply({ duty: 'claim', numbers: [1] });
    log.clock.settle();
    expect(runs).toHaveLength(1);
    const { token } = runs[0]!;
    for (const output of ['once', 'twice']) log.apply({ duty: 'settle', number: 1, token, output });
    expect(context().receipts).toEqual(['once']);
  });
});

it.each([
  ['timeoutMs', 1, 2 ** 31 - 1],
  ['concurrency', 1, Infinity],
  ['interruptionsMax', 1, Infinity],
  ['retry.attempts', 1, Infinity],
  ['retry.delayMs', 0, 2 ** 31 - 1],
  ['retry.delayMsMax', 0, 2 ** 31 - 1],
  ['retry.factor', 1, 1_000],
])('the option %s goes from %d to %d', (path, min, max) => {
  const [name, inner] = path.split('.');
  const create = (value: number) => () =>
    activity(async () => {}, { [name!]: inner ? { attempts: 1, [inner]: value } : value });
  for (const value of [min, max]) expect(create(value)).not.toThrow();
  for (const value of [min - 1, max === Infinity ? Number.NaN : max + 1])
    expect(create(value)).toThrow(`${path}: `);
});

it('outside a cluster, each call has an id of its own, with a random prefix', async () => {
  const logics = [0, 1].map(() => activity(async ({ id }) => id.split('-')[0]));
  const [first, second] = await Promise.all(
    logics.map((logic) => toPromise(createActor(logic).start())),
  );
  expect(first).not.toBe(second);
});

describe('a claim', () => {
  const entry = { term: 3, index: 9, at: 0 };

  it.each([
    [undefined, undefined, undefined],
    [2, undefined, 1],
    [2, true, undefined],
    [1, true, 1],
  ] as const)(
    'after one of term %s, with the transfer %s, gives %s interruptions',
    (term, isTransferred, interruptions) => {
      const store = Object.assign(emptyStore(), { tokenOffset: 100 });
      putActivity(store, 1, { notBeforeMs: 5, claim: term && { term, token: 1 } });
      for (let n = 0; n < 2; n++)
        claimActivities(store, { kind: 'claim', numbers: [1], isTransferred }, entry);
      const { instance, activity: claimed } = findClaimedActivity(store, {
        number: 1,
        token: 109,
      })!;
      expect([instance.version, claimed.interruptions, claimed.notBeforeMs]).toEqual([
        2,
        interruptions,
        undefined,
      ]);
    },
  );

  it.each([
    [8, 1],
    [9, undefined],
  ])('that replaces an offer at level %i gives %s interruptions', (semanticsLevel, count) => {
    const log = new Log(createMachine({}));
    const store = Object.assign(log.instances[attachSearch]().store, { semanticsLevel });
    const claim = { term: 2, token: 1, worker: 'w', isOffer: true };
    putActivity(store, 1, { uid: 'key', attempt: 0, claim });
    log.apply({ duty: 'claim', numbers: [1] });
    const claimed = findPendingActivity(store, 1);
    expect([claimed!.activity.attempt, claimed!.activity.interruptions]).toEqual([1, count]);
  });

  it('leaves out a moving shard, and all but one instance beyond the budget', () => {
    const store = emptyStore();
    for (const number of [1, 2, 3, 4]) putActivity(store, number, { claim: { term: 1, token: 1 } });
    store.setServed(allShardsBut('m/1'));
    Object.assign(store, { work: 0, workMax: 1 });
    const claim = (...numbers: number[]) =>
      claimActivities(store, { kind: 'claim', numbers }, entry).map(
        ({ instance }) => instance.address,
      );
    expect([claim(9, 1, 2, 3), claim(3, 4)]).toEqual([['m/2'], ['m/3']]);
    assignActivity(store, { number: 1, replaces: 1 }, entry);
    expect([
      store.get('m/1')!.version,
      findClaimedActivity(store, { number: 1, token: 1 }),
    ]).toEqual([1, undefined]);
  });

  it.each([
    [0, { release: 0 }, false],
    [1, {}, false],
    [1, { release: 0 }, true],
    [1, { layout: 'b' }, true],
  ])(
    'in an upgrade from %i, for an instance with %j, is outdated: %s',
    (upgradedFrom, fields, expected) => {
      const store = Object.assign(emptyStore(), { upgradedFrom, charts: chartsWith() });
      const pending = {
        ...putActivity(store, 1, { claim: {} }),
        instance: put(store, 'm/1', fields),
      };
      expect(isClaimOutdated(store, pending)).toBe(expected);
    },
  );
});
