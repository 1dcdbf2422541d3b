/** Tests all that an entry leaves behind: its result, the store, histories, and notifications. */

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { capabilities } from '../../../../actors/capabilities.js';
import type { LimitOverrides } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { limits } from '../../model/limits.js';
import { Rejection } from '../../model/rejection.js';
import { encodeVersions, newestSemantics } from '../../model/semanticsVersions.js';
import { firesAtMs } from '../../model/state/instance.js';
import { workOf } from '../../model/state/instanceStore.js';
import { createMessage, lengthOf, messageLimits, watermarksOf } from '../../model/state/outbox.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { activity } from '../../step/activity.js';
import { CodeVersions } from '../../step/machineVersions.js';
import { cancellationOf } from '../../step/messages/links.js';
import { reply } from '../../step/messages/reply.js';
import { messageType, sendToInstance } from '../../step/messages/sendToInstance.js';
import { Backpressure, endOfSpeculation, inboxEvent, StepTimeout } from '../../step/stepRunner.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { allShardsBut, chartsWith, put, stateJson } from '../../testSupport/stores.fixture.js';
import { Replica } from '../replica.js';
import type { EntryObserver } from './entryContext.js';
import { HistoryRecorder, parseHistory } from './historyRecorder.js';
import { upgraderHostOf } from './upgradeSteps.js';

const note = assign(({ context, event }: any) => ({
  notes: [...context.notes, event.reason ?? event.type],
}));
const on = {
  note: { actions: note },
  '@undelivered': { actions: note },
  arm: { actions: raise(({ event }: any) => event.event, { delay: ({ event }: any) => event.ms }) },
  tell: {
    actions: sendToInstance(
      'm',
      ({ event }: any) => event.to,
      ({ event }: any) => event.event,
    ),
  },
  ask: { actions: reply('x'.repeat(5_000)) },
  work: '.working',
  end: '.ended',
};
const working = { invoke: { src: 'work', onDone: 'idle' } };
const machine = createMachine(
  {
    context: { notes: [] },
    initial: 'idle',
    on,
    states: { idle: {}, working, ended: { type: 'final' } },
  } as never,
  { actors: { work: activity(async () => {}) } },
);
const codeVersions = new CodeVersions([{ ...versionCodeOf(machine), finalKeptMs: () => 100 }]);

const eventOf = (event: string | object): object =>
  typeof event === 'string' ? { type: event } : event;
const arm = (event: string | object, ms = 10) => ({ type: 'arm', event: eventOf(event), ms });
const tell = (to: string, event: string | object = 'note') => ({
  type: 'tell',
  to,
  event: eventOf(event),
});
const lower = (overrides: LimitOverrides): void => onTestFinished(overrideLimits(overrides));
const trace = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`;

function setUp(level: number = newestSemantics) {
  const replica = new Replica({ codeVersions });
  const { context } = replica;
  const store = Object.assign(context.store, {
    semanticsLevel: level,
    charts: chartsWith({
      skeleton: { config: {}, actors: { work: 'activity' }, events: ['note', '@undelivered'] },
      handlers: { note: 'h' },
    }),
  });
  /** By the type of its event, what a step throws instead of running. */
  const errors = new Map<string, unknown>();
  const [calls, changes] = [[] as any[][], [] as any[]];
  context.observer = new Proxy({} as EntryObserver, {
    get:
      (_, name) =>
      (...args: unknown[]) =>
        calls.push([name, ...args]),
  });
  context.history = new HistoryRecorder(context, {});
  context.watchers.notify = (change) => void changes.push(change);
  context.runner = {
    runStep(step, compute) {
      if (errors.has(Object(step.event).type)) throw errors.get(Object(step.event).type);
      return compute(step);
    },
  };
  const [entries, entry] = [
    replica.chooseSemantics(),
    { index: 0, term: 1, at: 0, random: () => 0, purge: vi.fn() },
  ];
  const apply = (command: object): any =>
    entries.apply(
      { machine: 'm', key: 'k', why: true, ...command },
      { ...entry, index: ++entry.index },
    );
  let number = 0;
  return {
    replica,
    context,
    store,
    errors,
    changes,
    entry,
    apply,
    parts: entries.parts,
    tick: (at: number) => entries.tick((entry.at = at), entry.index),
    send: (event: string | object, fields: object = {}) =>
      apply({ event: eventOf(event), ...fields }),
    sendAll: (events: (string | object)[], fields: object = {}) =>
      apply({ duty: 'send', events: events.map(eventOf), ...fields }),
    repair: (operation: string, fields: object = {}) =>
      apply({ duty: 'repair', operation, ...fields }),
    deliver: (list: object[], fields: object = {}) =>
      apply({
        duty: 'deliver',
        messages: list.map((each) => ({
          ...createMessage('m/far', 'm/k', { type: 'note' }),
          number: ++number,
          ...each,
        })),
        ...fields,
      }),
    notes: (key = 'k') => Object(context.updateOf(`m/${key}`).state?.context).notes?.join(' '),
    history: () =>
      parseHistory(store.histories.get('m/k'))
        .map(({ cause, error }) => (error ? `${cause}!` : cause))
        .join(' '),
    observed: (name: keyof EntryObserver) =>
      calls.flatMap(([other, ...args]) => (other === name ? [args] : [])),
  };
}

/** The instance `k` runs an activity under `claim`. */
function setUpWork(level?: number) {
  const group = setUp(level);
  group.send('work', { trace });
  return {
    ...group,
    claim: { number: 1, token: group.apply({ duty: 'claim', numbers: [1] }).index },
  };
}

describe('a step', () => {
  it('that fails an instance is recorded and published, and so is each retry', () => {
    const { sendAll, send, tick, apply, errors, history, observed, changes, notes } = setUp();
    sendAll([arm('note')], { start: {} });
    errors.set('note', new Error('no'));
    tick(10);
    expect([send('end').reason, apply({ duty: 'retry' }).error]).toEqual(['failed', 'no']);
    errors.clear();
    expect([apply({ duty: 'retry' }).snapshot.status, notes()]).toEqual(['active', 'note']);
    expect(history()).toBe('start event timer! retry! retry');
    expect([
      observed('onFailure').length,
      observed('onRejection').length,
      observed('onTracedStep'),
      observed('onSideEffects'),
    ]).toEqual([1, 1, [], []]);
    expect(apply({ duty: 'forget' }).version).toBe(5);
    expect(changes.map(({ text, rejected }) => rejected?.error.message ?? typeof text)).toEqual([
      'string',
      'string',
      'no',
      'string',
      'undefined',
    ]);
    expect([apply({ duty: 'forget' }).version, apply({ duty: 'retry' }).reason]).toEqual([
      5,
      'invalid',
    ]);
  });

  it.each([
    [new Error('no'), 'no'],
    [{}, 'the machine threw an object'],
    ['text', 'text'],
    [new Backpressure('wait'), undefined],
  ])('that throws %o is reported as %s', (thrown, message) => {
    const { send, sendAll, errors, observed, history } = setUp();
    errors.set('xstate.init', thrown);
    expect(sendAll([], { start: {}, trace })).toHaveProperty('error');
    send('note', { trace });
    const expected = message ? [message, message] : [];
    expect([
      observed('onRejection').map((args) => args[2].message),
      observed('onTracedStep').map(([step]) => step.outcome.message),
      history(),
    ]).toEqual([expected, expected, '']);
  });

  it('of an event that times out fails even a new instance, which resumes without it', () => {
    const { send, errors, store, changes, repair, notes, history } = setUp();
    errors.set('note', new StepTimeout('slow'));
    expect([send('note').reason, store.isOverBudget]).toEqual(['timedOut', true]);
    errors.clear();
    repair('retry');
    expect([changes.map(({ text }) => JSON.parse(text).status), notes(), history()]).toEqual([
      ['active', 'error', 'active'],
      '',
      'event! retry',
    ]);
    expect(parseHistory(store.histories.get('m/k'))[1]).not.toHaveProperty('event');
  });

  it.each(['note', 'xstate.init'])(
    'that times out on %s uses up the budget until the next tick',
    (type) => {
      const { send, errors, entry, context, tick } = setUp();
      send(arm('note'));
      errors.set(type, new StepTimeout('slow'));
      entry.at = 10;
      send('other', { key: 'b' });
      expect(context.isOverBudget).toBe(true);
      tick(10);
      expect([context.isOverBudget, context.store.work, context.isInEntry]).toEqual([
        false,
        0,
        false,
      ]);
    },
  );

  const event = { type: 'note' };
  const message = { ...createMessage('m/b', 'm/k', event), number: 1 };

  it.each<object>([
    { event },
    { duty: 'send', events: [event] },
    { duty: 'batch', commands: [{ machine: 'm', key: 'k', event }] },
    { duty: 'relay', address: 'm/k', delivery: { event } },
    { duty: 'deliver', messages: [message] },
    { duty: 'deliver', messages: [{ ...message, to: 'm/c', link: { kind: 'start' } }] },
    { duty: 'settleAll', outcomes: [{ number: 1, token: 2 }] },
    { duty: 'report', after: 0, reports: [{ kind: 'progress', checkpoint: 1 }] },
  ])('that ends a speculation is no error of the machine, in %j', (command) => {
    const { apply, context, claim, store } = setUpWork();
    context.runner = {
      runStep() {
        throw endOfSpeculation;
      },
    };
    expect(() => apply({ ...claim, ...command })).toThrow(endOfSpeculation);
    expect(store.revision).toBe(2);
  });

  it('passes its trace to its messages and new activities, and not to timers', () => {
    lower({ firedPerCommandMax: 0 });
    const { send, sendAll, apply, claim, entry, observed } = setUpWork();
    send(arm('note'), { trace: 'invalid' });
    entry.at = 10;
    const other = trace.replace('2', '3');
    send(tell('b'), { trace: other });
    sendAll([], { key: 'c', start: {}, trace: other });
    apply({ duty: 'report', ...claim, after: 0, reports: [{ kind: 'event', value: event }] });
    apply({ duty: 'relay', address: 'm/k', delivery: { event } });
    apply({ duty: 'settle', ...claim, unstorable: 'no' });
    expect(observed('onTracedStep').flat()).toMatchObject([
      { trace, cause: 'event', outcome: 'working' },
      ...['event', 'message', 'start'].map((cause) => ({ trace: other, cause })),
      { trace, cause: 'activity' },
      { trace, outcome: { code: 'ACTIVITY_OUTPUT' } },
    ]);
  });

  it.each([{ instancesMax: 1 }, { timersMax: 1 }])(
    'may reach %j, and not exceed it',
    (overrides) => {
      lower(overrides);
      const { send } = setUp();
      expect(['a', 'b'].map((key) => send(arm('note'), { key }).reason)).toEqual([
        undefined,
        'overloaded',
      ]);
    },
  );
});

describe('a call', () => {
  it.each([1, 2])('at version %i gets the same view alone, in a list and in a batch', (release) => {
    const { send, sendAll, apply, store } = setUp();
    store.machinesVersion = release;
    const target = { machine: 'm', key: 'k' };
    const commands = [
      { ...target, event: { type: 'note' } },
      { ...target, event: { type: 'other' } },
      { ...target, duty: 'send', events: [{ type: 'note' }] },
    ];
    const results = [
      send('note'),
      sendAll(['note']),
      ...apply({ duty: 'batch', commands }).results,
    ];
    send('note', { key: 'b' });
    results.push(send('other'), sendAll(['other']));
    expect(
      results.map((each) => [each.version, each.snapshot.context.notes.length, each.release]),
    ).toEqual([1, 2, 3, 3, 4, 4, 4].map((n) => [n, n, release === 1 ? undefined : 2]));
    expect([
      send('note', { releaseMin: release + 1 }).reason,
      sendAll(['note'], { releaseMin: release + 1 }).reason,
      send('note', { releaseMin: release }).handled,
    ]).toEqual(['unfit', 'unfit', true]);
  });

  it.each([{ event: { type: 'other' } }, { duty: 'send', events: [] }])(
    'with %j ends a batch whose states reach their limit',
    (fields) => {
      const { send, apply, store } = setUp();
      send('other');
      lower({ batchResultLengthMax: 2 * store.get('m/k')!.text.length });
      const commands = [{ duty: 'send', events: [1, 2] }, fields, fields, fields].map((each) => ({
        machine: 'm',
        key: 'k',
        ...each,
      }));
      expect(apply({ duty: 'batch', commands }).results).toMatchObject([
        { reason: 'invalid' },
        { version: 1 },
        { version: 1 },
      ]);
    },
  );

  it('applies its first event even without a budget, unless that is reserved', () => {
    lower({ workPerEntryMax: 0 });
    const { sendAll } = setUp();
    expect(
      ['note', 'xstate.stop'].map(
        (type) => sendAll([type, 'note'], { isDivisible: true }).outcomes,
      ),
    ).toMatchObject([[{ handled: true }], [{ reason: 'invalid' }]]);
  });

  it('lets no event of a watcher overtake one that is refused for overload', () => {
    const { sendAll, errors } = setUp();
    errors.set('stuck', new Backpressure('wait'));
    const { outcomes } = sendAll(['note', 'stuck', 'note'], { isDivisible: true });
    expect(outcomes).toMatchObject([{ handled: true }, { reason: 'overloaded' }]);
  });

  it('keeps what it has created under its id, while its events wait', () => {
    const { sendAll, errors, store } = setUp();
    const call = () => sendAll(['note', 'note'], { id: 'i', start: {} });
    errors.set('note', new Backpressure('wait'));
    for (let n = 0; n < 2; n++) call();
    expect([sendAll(['note'], { id: 'lone' }).reason, store.receipts.count]).toEqual([
      'overloaded',
      1,
    ]);
    errors.set('note', new Error('x'.repeat(400)));
    expect([call().created, call().outcomes[1].error.length]).toEqual([true, 300]);
  });

  it.each([
    [['x'.repeat(256)], undefined],
    [['x'.repeat(257)], true],
    [['x', 'x'], true],
  ])(
    'that no chart knew may use its id again after a deploy, if it is short (%#)',
    (types, duplicate) => {
      const { sendAll, store } = setUp();
      const call = () => sendAll(types, { id: 'i' }).duplicate;
      expect([call(), call()]).toEqual([undefined, true]);
      store.charts = chartsWith({ skeleton: { config: {}, actors: {}, events: ['*'] } });
      expect([call(), call()]).toEqual([duplicate, true]);
    },
  );

  it('of level 9 is refused only for a new id while ids fill the memory', () => {
    const { sendAll, apply } = setUp(9);
    sendAll(['note'], { id: 'old' });
    apply({ duty: 'expireIds', keptMs: 1, count: 1, isFull: true });
    expect(['old', 'new', undefined].map((id) => sendAll(['note'], { id }).reason)).toEqual([
      undefined,
      'overloaded',
      undefined,
    ]);
  });
});

describe('timers', () => {
  it('fire before a system command, which has a budget of its own', () => {
    const { send, apply, claim, entry, history } = setUpWork();
    send(arm('ignored'));
    lower({ workPerEntryMax: 1 });
    entry.at = 10;
    apply({ duty: 'settleAll', outcomes: [claim] });
    apply({ duty: 'flush' });
    expect(history()).toBe('start event event timer activity');
  });

  it('back off under backpressure, and hold back events', () => {
    const { send, tick, errors, store } = setUp();
    for (const ms of [1_000, 0]) send(arm('note', ms));
    errors.set('note', new Backpressure('wait'));
    const deadlines = [0, 8_000, 1e6].map((at) => {
      tick(at);
      return store.get('m/k')!.timers.map((timer) => firesAtMs(timer) - at);
    });
    expect([deadlines, send('end').reason]).toEqual([
      [
        [1_000, 500],
        [1_000, 1_000],
        [30_000, 30_000],
      ],
      'overloaded',
    ]);
  });

  it('and held messages take effect in the order in which they came due', () => {
    const { send, repair, deliver, tick, history } = setUp();
    for (const ms of [11, 10]) send(arm('note', ms));
    repair('pause');
    tick(10);
    deliver([{}]);
    tick(20);
    repair('resume');
    tick(20);
    expect(history()).toBe('start event event pause resume timer message timer');
  });

  it.each(['done', 'error'])(
    'remove an instance with the status %s only if that is no error',
    (status) => {
      lower({ firedPerCommandMax: 0 });
      const { store, send } = setUp();
      put(store, 'm/k', {
        text: JSON.stringify({ status, value: 'idle', context: {}, error: 'no' }),
        timers: [{ dueMs: 0, number: 0 }],
      });
      expect(send('note').reason).toBe(status === 'error' ? 'failed' : 'ended');
    },
  );
});

it.each([
  [9, 'overloaded'],
  [10, undefined],
])('at level %i, full ids give the event of a running instance the reason %s', (level, reason) => {
  const { apply, send, store } = setUp(level);
  send('note');
  apply({ duty: 'expireIds', keptMs: 0, count: 0, isFull: true });
  const call = (key: string, type: string) =>
    apply({ duty: 'send', machine: 'm', key, id: type, events: [{ type }], why: true }).reason;
  expect([call('k', 'end'), call('other', 'note')]).toEqual([reason, 'overloaded']);
  if (level === 10) expect([call('k', 'note'), store.receipts.count]).toEqual(['overloaded', 1]);
});

it('an early removal takes only finished instances of served shards, and keeps their keys', () => {
  const { apply, send, store } = setUp();
  const finished = { text: '{"status":"done"}', timers: [{ dueMs: 1e6, number: 99 }] };
  put(store, 'm/far', finished);
  put(store, 'm/running');
  store.setServed(allShardsBut('m/far'));
  send('end');
  const addresses = ['m/k', 'm/far', 'm/running', 'm/missing'];
  apply({ duty: 'removeFinished', addresses });
  expect(addresses.filter((it) => store.get(it))).toEqual(['m/far', 'm/running']);
  expect(addresses.filter((it) => store.receipts.isKeyUsed(it))).toEqual(['m/k']);
});

describe('an operator', () => {
  it('frees a used key, unless the command has a filter', () => {
    const { repair, store } = setUp();
    store.receipts.markKeyUsed('m/k', 0);
    const outcomes = [{ where: {} }, {}, {}].map((fields) => repair('forget', fields).outcome);
    expect([outcomes, store.receipts.isKeyUsed('m/k')]).toEqual([
      ['skipped', 'done', 'skipped'],
      false,
    ]);
  });

  it('learns what has become of an event', () => {
    lower({ firedPerCommandMax: 0 });
    const { repair, send } = setUp();
    const sendAs = (type: string, fields?: object) =>
      repair('send', { event: { type }, ...fields });
    expect([
      repair('pause'),
      sendAs('note', { where: {} }),
      sendAs('note', { id: 'i' }),
      sendAs('note', { id: 'i' }),
      sendAs('other'),
    ]).toMatchObject([
      { outcome: 'skipped' },
      { outcome: 'skipped' },
      { outcome: 'done', value: 'idle' },
      { outcome: 'skipped' },
      { outcome: 'rejected', reason: expect.stringContaining('no transition') },
    ]);
    send(arm('work', 0));
    expect(sendAs('note', { where: { state: 'idle' } })).toMatchObject({
      outcome: 'skipped',
      value: 'working',
    });
  });

  it('resumes an instance in parts, and cannot retry it meanwhile', () => {
    const { send, repair, deliver, apply, notes } = setUp();
    send('other');
    repair('pause');
    deliver([{}, {}]);
    lower({ workPerEntryMax: 1 });
    expect([
      repair('resume').backlog,
      apply({ duty: 'retry' }).reason,
      apply({ duty: 'catchUp' }).backlog,
      notes(),
    ]).toEqual([1, 'paused', undefined, 'note note']);
  });

  it('returns the held messages of an instance by forgetting it', () => {
    const { send, repair, notes } = setUp();
    send('other');
    repair('pause');
    send(tell('k'), { key: 'b' });
    repair('forget');
    expect([notes(), notes('b')]).toEqual([undefined, 'final']);
  });

  it('ends the delay after a failed attempt', () => {
    const { apply, claim, repair, store, history, observed } = setUpWork();
    const lastError = { name: 'Error', message: 'no' };
    apply({ duty: 'settle', ...claim, retryInMs: 50, lastError });
    apply({ duty: 'settleAll', outcomes: [claim] });
    const { notBeforeMs, ...rest } = store.get('m/k')!.activities[0]!;
    expect([notBeforeMs, rest, observed('onOutcome').length]).toMatchObject([
      50,
      { failures: 1, lastError },
      2,
    ]);
    repair('retry');
    expect([store.get('m/k')!.activities, history()]).toEqual([
      [{ ...rest, number: 2 }],
      'start event attempt! retry',
    ]);
  });
});

it.each([
  [0, [], undefined],
  [1, [1], 1],
])(
  'with a budget of %i, an entry begins %j and applies %s reports',
  (workPerEntryMax, begun, count) => {
    const { apply, claim, notes } = setUpWork();
    lower({ workPerEntryMax });
    const reports = Array.from({ length: 2 }, () => ({
      kind: 'delivery',
      value: { event: { type: 'note' } },
    }));
    expect([
      apply({ duty: 'begin', claims: [{ number: 1, token: 9 }, claim] }).begun,
      apply({ duty: 'report', ...claim, after: 0, reports }).reports,
      notes(),
    ]).toEqual([begun, count, count ? 'note' : '']);
  },
);

it.each<object>([
  { duty: 'claim', numbers: [1] },
  { duty: 'assign', assignments: [{ number: 1, replaces: 2 }] },
  { duty: 'begin', claims: [{ number: 1, token: 2 }] },
  { duty: 'settle' },
  { duty: 'report', after: 0, reports: [] },
  { duty: 'relay', address: 'm/k', delivery: { event: { type: 'note' } } },
  { duty: 'send', events: [] },
  { duty: 'retry' },
  { duty: 'repair', operation: 'pause' },
])('the command %j adapts its instance to a deploy before it changes it', (command) => {
  const [{ apply, claim, parts, store }, adapted] = [setUpWork(), [] as unknown[]];
  parts.upgrader.adapt = (address) => void adapted.push([address, store.revision]) as never;
  apply({ ...claim, ...command });
  expect(adapted).toEqual([['m/k', 2]]);
});

it('versions never fall, and unknown rules stop the server', () => {
  const { apply, store } = setUp();
  const upgrade = (release: number, level: number) =>
    apply({ duty: 'upgrade', release: encodeVersions({ release, rules: level }) }).reason;
  store.machinesVersion = 2;
  expect([
    upgrade(1, 1),
    upgrade(2, 1),
    upgrade(0, 2),
    store.semanticsLevel,
    store.upgradedFrom,
  ]).toEqual(['invalid', undefined, undefined, newestSemantics, 0]);
  const release = encodeVersions({ release: 0, rules: capabilities.separateRules });
  expect(() => apply({ duty: 'upgrade', release, rules: newestSemantics + 1 })).toThrow(
    CannotApply,
  );
});

it.each(['work', 'end'])(
  'an instance that a deploy refuses after "%s" is reported, and can come back as it was',
  (type) => {
    const { send, parts, store, history, observed, changes } = setUp();
    const { snapshot } = send(type);
    const host = upgraderHostOf(parts, parts.steps);
    host.fail(
      put(store, 'm/k', { ...store.get('m/k'), parent: { address: 'm/p', id: 'i' } }),
      new Error('unfit'),
    );
    const failed = store.get('m/k')!;
    expect([failed.failure, observed('onFailure').length]).toMatchObject([
      { refusedBy: 1, refusedByCharts: 'own' },
      1,
    ]);
    store.outbox.park(createMessage('m/b', 'm/k', {}), 0);
    host.restore({ ...failed, failure: { ...failed.failure!, refusedBy: undefined } });
    expect([history(), changes[1].rejected.error.message, JSON.parse(changes[2].text)]).toEqual([
      'start event upgrade! upgrade',
      'unfit',
      snapshot,
    ]);
    expect(parts.outgoing.take()!.map(({ to }) => to)).toEqual(
      type === 'end' ? ['m/k', 'm/p'] : ['m/k'],
    );
  },
);

it('a migration gives the old version to the waiting messages that name none', () => {
  const { send, parts, store, history } = setUp();
  send('other');
  const draft = parts.steps.draft(store.get('m/k')!, { event: { type: 'note' } }, 0);
  const inbox = [undefined, 1].map((release) => ({ ...createMessage('m/b', 'm/k', {}), release }));
  put(store, 'm/k', { release: 2, failure: {}, pause: { inbox } });
  for (const message of inbox) store.outbox.park(message, 0);
  upgraderHostOf(parts, parts.steps).store(draft);
  expect(
    [...store.get('m/k')!.pause!.inbox, ...store.outbox.messages()].map(({ release }) => release),
  ).toEqual([2, 1, 2, 1]);
  expect(history()).toBe('start event upgrade');
});

describe('a message', () => {
  it.each([
    ['is applied', { handlers: 'h' }, 'other'],
    ['is applied', {}, 'other'],
    ['waits', { release: 2 }, 'own'],
    ['waits', { handlers: 'changed' }, 'other'],
    ['returns if ignored', { handlers: 'changed' }, 'own'],
    ['returns if ignored', { handlers: '', event: '{"type":"gone"}' }, 'own'],
    ['is applied', { handlers: '' }, 'own'],
  ])('%s with %j from a group with the charts "%s"', (outcome, fields, charts) => {
    // From level 10 on, every ignored message returns or is kept.
    const { deliver, store, notes, history } = setUp(outcome === 'waits' ? newestSemantics : 9);
    store.charts = chartsWith({
      skeleton: { config: {}, actors: {}, events: ['x'] },
      handlers: { x: 'h' },
    });
    store.setServed(allShardsBut('m/far'));
    const { reason } = deliver([{ event: '{"type":"x"}', ...fields }, {}, { to: 'm/b' }], {
      charts,
      release: 1,
    });
    expect([reason, history()]).toEqual(
      outcome === 'waits' ? ['overloaded', ''] : [undefined, 'start message message'],
    );
    expect([notes('b'), store.outbox.messages().length]).toEqual([
      'note',
      Number(outcome === 'returns if ignored'),
    ]);
  });

  it('for another group names its code, and stays until it is confirmed in a served shard', () => {
    const { send, apply, store, replica } = setUp();
    store.setServed(allShardsBut('m/far'));
    send(tell('b', tell('far')));
    expect([store.outbox.messages(), replica.flushPauseMs]).toMatchObject([
      [{ release: 1, handlers: 'h' }],
      0,
    ]);
    apply({ duty: 'flush' });
    const counts = ['m/b', 'm/far'].map((address) => {
      store.setServed(allShardsBut(address));
      apply({ duty: 'delivered', watermarks: watermarksOf(store.outbox.messages()) });
      return store.outbox.messages().length;
    });
    expect([counts, replica.flushPauseMs]).toEqual([[1, 0], 100]);
  });

  it.each([{ chainLengthMax: 1 }, { deliveredPerEntryMax: 1 }])(
    'beyond %j goes on in a later entry, after a pause',
    (overrides) => {
      lower({ ...overrides, ownMessagesMax: 0 });
      const { send, apply, notes, replica, store } = setUp();
      send(tell('b', tell('c')));
      expect([notes('b'), notes('c'), replica.flushPauseMs]).toEqual(['', undefined, 10]);
      apply({ duty: 'flush' });
      expect([notes('c'), replica.flushPauseMs, store.outbox.length]).toEqual(['note', 0, 0]);
    },
  );

  it('that must wait does not starve other channels', () => {
    lower({ batchCountMax: 1, deliveredPerEntryMax: 1 });
    const { apply, errors, notes, store } = setUp();
    errors.set('stuck', new Backpressure('wait'));
    for (const [from, to, type] of [
      ['a', 'k', 'stuck'],
      ['b', 'k', 'note'],
      ['a', 'c', 'note'],
    ])
      store.outbox.add(createMessage(`m/${from}`, `m/${to}`, { type: type! }), 0);
    apply({ duty: 'flush' });
    store.outbox.add(createMessage('m/a', 'm/c', { type: 'note' }), 0);
    apply({ duty: 'flush' });
    expect([notes(), notes('c')]).toEqual(['note', 'note']);
  });

  it.each([
    [newestSemantics, 256, 'note'],
    [newestSemantics, 3, 'note'],
    [7, 256, undefined],
  ])(
    'gets a turn behind refusals that use up the budget: level %i, batches of %i',
    (level, batchCountMax, expected) => {
      lower({ batchCountMax, workPerEntryMax: 1 });
      const { apply, errors, notes, store, entry } = setUp(level);
      errors.set('stuck', new Backpressure('wait'));
      for (const from of 'abcdef') {
        const event = { type: from === 'e' ? 'note' : 'stuck' };
        store.outbox.add(createMessage(`m/${from}`, 'm/k', event), 0);
      }
      for (; entry.at < 5_000; entry.at += 100) apply({ duty: 'flush' });
      expect(notes()).toBe(expected);
    },
  );

  it('may have exactly the longest event, and may cause another in a full outbox', () => {
    lower({
      eventLengthMax: '{"type":"note"}'.length,
      outboxLengthMax: 0,
      reservedLengthPerShard: 0,
    });
    const { send, deliver, apply, notes } = setUp();
    deliver([{ event: JSON.stringify(tell('b')) }]);
    apply({ duty: 'relay', address: 'm/k', delivery: { event: tell('b') } });
    expect([notes('b'), send(tell('b')).reason, send(tell('b', 'notes')).reason]).toEqual([
      'note note',
      'overloaded',
      'tooLarge',
    ]);
  });

  it('from another group enters an inbox only if the leader finds memory', () => {
    const { send, repair, deliver, errors, store } = setUp();
    send('other');
    repair('pause');
    store.setServed(allShardsBut('m/far'));
    deliver([{}]);
    errors.set(inboxEvent.type, new Backpressure('full'));
    expect(deliver([{}, { from: 'm/b' }]).reason).toBe('overloaded');
    expect(store.outbox.inboxes.of('m/k')).toMatchObject([
      { from: 'm/far', handlers: 'h' },
      { from: 'm/b' },
    ]);
    errors.set(inboxEvent.type, endOfSpeculation);
    expect(() => deliver([{}])).toThrow(endOfSpeculation);
  });

  it('from another group becomes a dead letter only if the leader finds memory', () => {
    const { deliver, errors, store } = setUp();
    store.charts = chartsWith({ skeleton: { config: {}, actors: {}, events: ['note'] } });
    store.setServed(allShardsBut('m/far'));
    const ignored = { event: '{"type":"other"}', number: 1 };
    errors.set(inboxEvent.type, new Backpressure('full'));
    expect([deliver([ignored]).reason, store.outbox.deadLetters.count]).toEqual(['overloaded', 0]);
    errors.clear();
    expect([deliver([ignored]).reason, store.outbox.deadLetters.count]).toEqual([undefined, 1]);
  });

  it('that fails its receiver returns, and the watchers of both hear of it', () => {
    const { send, apply, errors, notes, changes } = setUp();
    errors.set('note', new StepTimeout('slow'));
    send(tell('b'));
    apply({ duty: 'flush' });
    expect([
      notes(),
      changes.flatMap(({ address, rejected }) => (rejected ? address : [])),
    ]).toEqual(['failed', ['m/b', 'm/k']]);
    expect(changes.map(({ version }) => version)).toEqual([1, 2, 3, 4, 5, 6]);
  });
});

it.each([
  [6, undefined, 'note note note change'],
  [newestSemantics, undefined, 'note change'],
  [newestSemantics, new Error('no'), 'note @undelivered'],
])(
  'under rules %i, a bounce that waits twice and then throws %s shows watchers "%s"',
  (level, error, seen) => {
    const { send, apply, errors, changes } = setUp(level);
    errors.set('note', new Error('no')).set('@undelivered', new Backpressure('full'));
    send(tell('b'));
    apply({ duty: 'flush' });
    errors.clear();
    if (error) errors.set('@undelivered', error);
    apply({ duty: 'flush' });
    expect(
      changes
        .slice(1)
        .map(({ rejected }) => rejected?.event.type ?? 'change')
        .join(' '),
    ).toBe(seen);
  },
);

const [long, link] = [
  { type: 'other', text: 'x'.repeat(5_000) },
  { kind: 'start', id: 'i' },
];

it.each<[string, object]>([
  ['the reply to an event', { event: { type: 'ask' } }],
  ['the reply to a list', { duty: 'send', events: [{ type: 'ask' }] }],
  ['a sent message', { event: tell('far', long) }],
  [
    'a received message',
    { duty: 'deliver', messages: [{ ...createMessage('m/far', 'm/k', long), number: 1 }] },
  ],
  [
    'the failure of a child',
    { duty: 'deliver', messages: [{ ...createMessage('m/far', 'm/c', {}), number: 1, link }] },
  ],
])('the budget of an entry includes %s', (_, command) => {
  const { send, apply, store, errors } = setUp();
  store.setServed(allShardsBut('m/far'));
  send('other');
  errors.set('xstate.init', new Error(long.text));
  apply(command);
  expect(store.work).toBeGreaterThan(5_000);
});

it('the leader learns whether a step is that of a client, and has an id', () => {
  const [{ send, sendAll, context }, steps] = [setUp(), [] as unknown[]];
  send('other');
  context.runner = {
    runStep(step, compute) {
      steps.push([context.isInEntry, context.isFromClient, Object(step).delivery.call]);
      return compute(step);
    },
  };
  sendAll([tell('k')], { id: 'i' });
  expect(steps).toEqual([
    [true, true, 'withId'],
    [true, false, undefined],
  ]);
});

it.each([
  [{}, 'with a type'],
  [{ type: '*' }, 'reserved'],
])('the event %j creates no instance', (event, message) => {
  const { send, notes } = setUp();
  expect([send(event).error, notes()]).toEqual([expect.stringContaining(message), undefined]);
});

it('a batch gives an ignored event the version of its own instance, and takes no lists', () => {
  const { apply } = setUp();
  const event = { type: 'other' };
  const commands = [
    ...['a', 'b', 'a'].map((key) => ({ machine: 'm', key, event })),
    { duty: 'send', events: [event, event] },
  ];
  expect(apply({ duty: 'batch', commands }).results).toMatchObject([
    { version: 1 },
    { version: 2 },
    { version: 1 },
    { error: expect.stringContaining('one event for each') },
  ]);
});

it('a duplicate does not hide the end of a speculation in a timer', () => {
  lower({ firedPerCommandMax: 0 });
  const { sendAll, errors } = setUp();
  const call = () => sendAll([arm('note', 0)], { id: 'i' });
  call();
  errors.set('note', endOfSpeculation);
  expect(call).toThrow(endOfSpeculation);
});

it('a report that must wait is not confirmed, and a checkpoint waits only to grow', () => {
  const { apply, claim, errors } = setUpWork();
  const save = (checkpoint: number, after: number) =>
    apply({ duty: 'report', ...claim, after, reports: [{ kind: 'progress', checkpoint }] }).reports;
  save(1, 0);
  errors.set('xstate.replicated.checkpoint', new Backpressure('full'));
  expect([save(2, 1), save(10, 2)]).toEqual([2, undefined]);
});

it('an activity keeps its trace through later steps', () => {
  const { send, store } = setUpWork();
  send('note', { trace: trace.replace('2', '3') });
  expect(store.get('m/k')!.activities).toMatchObject([{ trace }]);
});

it('an erasure spares an instance that exists, and a purge needs its bound', () => {
  const { send, apply, entry } = setUp();
  send('other');
  expect(['k', 'b'].map((key) => apply({ duty: 'erase', key }).exists)).toEqual([true, undefined]);
  for (const resultsUntil of [undefined, 2]) apply({ duty: 'purge', resultsUntil });
  expect(entry.purge.mock.calls).toEqual([[5, 2]]);
});

it('a new version drops the recent changes, and each upgrade and tick adapts instances', () => {
  const {
    send,
    apply,
    tick,
    context,
    parts: { upgrader },
  } = setUp();
  send('other');
  upgrader.begin = () => {};
  const spies = [vi.spyOn(context.watchers.recent, 'reset'), vi.spyOn(upgrader, 'sweep')];
  for (const release of [1, 1, 2]) apply({ duty: 'upgrade', release });
  tick(0);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 4]);
});

it('a waiting message causes a pause only if a delivery has sent it', () => {
  lower({ deliveredPerEntryMax: 1 });
  const { send, apply, store, replica } = setUp();
  store.outbox.add(createMessage('m/k', 'm/b', tell('c') as never), 0);
  send(tell('b'));
  expect(replica.flushPauseMs).toBe(0);
  apply({ duty: 'flush' });
  expect(replica.flushPauseMs).toBe(10);
});

describe('a child', () => {
  it.each([
    [9, undefined],
    [10, 'INSTANCE_EXISTS'],
  ])('at level %i, the key of an expired instance gives the error %s', (level, code) => {
    lower({ firedPerCommandMax: 0 });
    const { send, deliver, entry, store } = setUp(level);
    store.setServed(allShardsBut('m/far'));
    send('end');
    entry.at = 100;
    deliver([{ link }]);
    const codes = store.outbox.messages().map(({ event }) => JSON.parse(event).error.$error.code);
    expect([codes[0], store.get('m/k')?.parent?.id]).toEqual([code, code ? undefined : 'i']);
  });

  it('waits under backpressure, and starts once', () => {
    const { deliver, errors, store } = setUp();
    store.setServed(allShardsBut('m/far'));
    errors.set('xstate.init', new Backpressure('full'));
    expect(deliver([{ link }]).reason).toBe('overloaded');
    errors.clear();
    deliver([{ link }, {}, { link: { ...link, id: 'other' } }, { link, to: 'unknown/k' }]);
    expect(store.get('m/k')).toMatchObject({
      parent: { id: 'i' },
      text: expect.stringContaining('["note"]'),
    });
    expect(
      store.outbox.messages().map(({ event }) => JSON.parse(event).error.$error.message),
    ).toEqual(['m/k exists already', expect.stringContaining('there is no machine')]);
  });

  it('gets nothing from another link, and no cancellation after its end', () => {
    const { send, deliver, history, notes } = setUp();
    deliver([
      { link },
      ...['event', 'cancel', 'outcome'].map((kind) => ({ link: { kind, id: 'other' } })),
    ]);
    send('end');
    expect(
      deliver(['m/k', 'm/none'].map((to) => ({ to, link: { ...link, kind: 'cancel' } }))),
    ).toEqual({ index: 3 });
    // The history has the outcome as an ignored message.
    expect([history(), notes('far')]).toEqual(['start message event', undefined]);
  });

  it('waits for a group that lacks its machine, and can be cancelled without that machine', () => {
    const { deliver, parts, store } = setUp();
    expect(
      ['m', 'new'].map(
        (name) => deliver([{ link, to: `${name}/k`, handlers: name }], { charts: 'other' }).reason,
      ),
    ).toEqual([undefined, 'overloaded']);
    store.setServed(() => false);
    parts.outgoing.send('m/k', [cancellationOf({ address: 'removed/k', id: 'i' })]);
    expect(parts.outgoing.take()).toMatchObject([{ to: 'removed/k' }]);
  });
});

it('an entry is charged for reading and for writing, and ends exactly at its budget', () => {
  const { send, store, context, tick } = setUp();
  send('other');
  tick(0);
  const workPerEntryMax = 2 * workOf(store.get('m/k')!) + '"note"'.length;
  lower({ workPerEntryMax });
  send('note');
  expect([store.work, context.isOverBudget]).toEqual([workPerEntryMax, true]);
});

it('a timer at the very end of a hold is held too, as in earlier releases', () => {
  const { send, tick, errors, store } = setUp();
  for (const ms of [500, 0]) send(arm('note', ms));
  errors.set('note', new Backpressure('wait'));
  tick(0);
  expect(store.get('m/k')!.timers).toMatchObject([{ heldUntilMs: 500 }, { heldUntilMs: 500 }]);
});

it('a message finds a renamed machine, and a higher outbox limit ends with its step', () => {
  lower({ outboxLengthMax: 0, reservedLengthPerShard: 0 });
  const { store, parts } = setUp();
  store.charts = chartsWith({ publicName: 'new' });
  const send = () =>
    parts.outgoing.send('m/k', [
      { type: messageType, machine: 'new', key: 'b', event: { type: 'a' } },
    ]);
  parts.outgoing.withOutboxLimit(Infinity, send);
  expect(parts.outgoing.take()).toMatchObject([{ to: 'm/b' }]);
  expect(send).toThrow(Backpressure);
});

it('a bounce whose step cannot be stored is published once', () => {
  const { send, parts, changes, deliver } = setUp();
  send('other');
  parts.writer.store = () => JSON.parse('');
  deliver([{ isBounce: true, event: '{"type":"@undelivered","event":{"type":"note"}}' }]);
  expect(changes.flatMap(({ rejected }) => rejected?.event.type ?? [])).toEqual([
    'note',
    '@undelivered',
  ]);
});

it('a held message counts among the deliveries of its entry', () => {
  lower({ ownMessagesMax: 0, deliveredPerEntryMax: 1 });
  const { send, sendAll, repair, notes } = setUp();
  send('other');
  repair('pause');
  sendAll([tell('k'), tell('c')], { key: 'b' });
  expect([notes('b'), notes('c')]).toEqual(['', undefined]);
});

it('the watchers of a sender that has ended still hear of a rejection', () => {
  const { sendAll, errors, changes, observed } = setUp();
  errors.set('note', new Rejection('missing'));
  sendAll([tell('b'), 'end']);
  expect([
    changes.at(-1).rejected.error.reason,
    observed('onUndelivered').length,
    observed('onRejection'),
  ]).toEqual(['missing', 1, []]);
});

it('an outcome without its link is dropped, and a cancellation may send into a full outbox', () => {
  lower({ outboxLengthForRepliesMax: 0, reservedLengthPerShard: 0 });
  const { deliver, notes } = setUp();
  const cancel = { link: { ...link, kind: 'cancel' }, event: JSON.stringify(tell('b')) };
  expect([deliver([{ link }, { link: { ...link, kind: 'outcome' } }, cancel]), notes('b')]).toEqual(
    [{ index: 1 }, 'note'],
  );
});

describe('the bookkeeping', () => {
  const failure = { timers: [], activities: [] };
  const outcome = {
    ...createMessage('m/far', 'm/k', {}),
    link: { kind: 'outcome', id: 'a' },
  } as const;

  /** Makes every step wait. Returns the spy that counts them. */
  function refuseSteps({ context }: ReturnType<typeof setUp>) {
    const runStep = vi.fn(() => {
      throw new Backpressure('full');
    });
    context.runner = { runStep };
    return runStep;
  }

  it('charges the reply of a duplicate to its entry', () => {
    const { sendAll, store } = setUp();
    sendAll(['ask'], { id: 'a' });
    expect([sendAll(['ask'], { id: 'a' }).duplicate, store.work > 5_000]).toEqual([true, true]);
  });

  it('keeps the outcomes of a partly applied id while the rest must wait and ids are full', () => {
    const { sendAll, errors, store } = setUp();
    errors.set('end', new Backpressure('full'));
    sendAll(['note', 'end'], { id: 'a' });
    store.receipts.reserve = () => {
      throw new Backpressure('no room for ids');
    };
    const { outcomes } = sendAll(['note', 'end'], { id: 'a', releaseMin: 2 });
    expect(outcomes).toMatchObject([{ handled: true }, { reason: 'unfit' }]);
  });

  it('returns the failed state if the last event of a list times out', () => {
    const { sendAll, errors } = setUp();
    errors.set('end', new StepTimeout('slow'));
    expect(sendAll(['note', 'end']).snapshot.status).toBe('error');
  });

  it('fails an instance if the step of its checkpoint throws', () => {
    const { apply, claim, errors, store } = setUpWork();
    errors.set('xstate.replicated.checkpoint', new Error('no'));
    apply({ duty: 'report', ...claim, after: 0, reports: [{ kind: 'progress', checkpoint: 1 }] });
    expect([...store.failed]).toEqual(['m/k']);
  });

  it('tries only once in an entry to adapt the instance of a due timer', () => {
    const group = setUp();
    group.send(arm('note'));
    Object.assign(group.store, { machinesVersion: 2, upgradedFrom: 1 });
    const runStep = refuseSteps(group);
    group.parts.timers.fireDue(10, 5);
    expect(runStep).toHaveBeenCalledTimes(1);
  });

  it('tells a sending group which of its messages have arrived', () => {
    const { deliver, errors } = setUp();
    errors.set('end', new Backpressure('full'));
    const { received } = deliver([{}, { event: '{"type":"end"}' }], { duty: 'deliverExtended' });
    expect(received).toEqual([[shardOfAddress('m/far'), shardOfAddress('m/k'), 1]]);
  });

  it('does not delay the flush of messages that clients have caused', () => {
    lower({ ownMessagesMax: 0, deliveredPerEntryMax: 1 });
    const { sendAll, apply, replica } = setUp();
    for (let n = 0; n < 2; n++) {
      sendAll([tell('a'), tell('b')]);
      expect(replica.flushPauseMs).toBe(0);
      apply({ duty: 'flush' });
    }
  });

  it.each([
    [{ kind: 'start', id: 'a' }, 64],
    [undefined, 70],
  ] as const)('with the link %j, tries %i of 70 shards that refuse in one flush', (link, count) => {
    const group = setUp();
    const { outbox } = group.store;
    for (let n = 0; outbox.destinations().length < 70; n++)
      outbox.add({ ...createMessage('m/k', `m/${n}`, { type: 'note' }), ...(link && { link }) }, 0);
    const runStep = refuseSteps(group);
    group.apply({ duty: 'flush' });
    expect(runStep).toHaveBeenCalledTimes(count);
  });

  it('grants the priority and the outbox limit of a message only to its own steps', () => {
    const { context, parts, send } = setUp();
    const [message, seen] = [createMessage('m/far', 'm/k', { type: 'note' }), [] as unknown[]];
    send('note');
    context.runner = { runStep: (step, compute) => (seen.push(context.message), compute(step)) };
    parts.messages.deliver(message);
    expect([seen, context.message]).toEqual([[message], undefined]);
    expect(parts.outgoing.setOutboxLimit(0)).toBe(messageLimits.outboxLengthMax);
  });

  it('delivers no outcome if the speculation ends in a timer before it', () => {
    const { send, errors, context, parts } = setUp();
    send(arm('note'));
    errors.set('note', endOfSpeculation);
    context.logTimeMs = 10;
    expect(() => parts.messages.deliver(outcome)).toThrow(endOfSpeculation);
  });

  it.each([
    ['refuses a long outcome for a failed parent', 1, { failure }, undefined, false],
    ['takes a short one', 0, { failure }, undefined, true],
    ['takes one from an inbox at feature level 7', 1, { failure }, 0, true],
    ['takes one for a running parent', 1, {}, undefined, true],
  ])('with full memory %s', (_, excess, fields, heldSinceMs, isDelivered) => {
    const { store, errors, parts } = setUp(heldSinceMs === undefined ? newestSemantics : 7);
    put(store, 'm/k', fields);
    store.setServed(allShardsBut('m/far'));
    errors.set(inboxEvent.type, new Backpressure('full'));
    const message = { ...outcome, event: '{}'.padEnd(limits.signalBytesMax + excess) };
    expect(parts.messages.deliver(message, heldSinceMs)).toBe(isDelivered);
  });

  it('charges an outcome for each link of its parent', () => {
    const { store, parts } = setUp();
    const actors = ['b', 'c'].map((id) => ({ link: { id } }));
    put(store, 'm/k', { text: JSON.stringify({ ...JSON.parse(stateJson()), actors }) });
    store.work = 0;
    parts.messages.deliver(outcome);
    expect(store.work).toBe(lengthOf(outcome) + 2_000);
  });
});

describe('once a turn is over', () => {
  const event = { type: 'note' };

  it.each([
    [{ duty: 'settle' }, 'activity'],
    [{ duty: 'report', after: 0, reports: [{ kind: 'event', value: event }] }, 'activity'],
    [{ duty: 'relay', address: 'm/k', delivery: { event } }, 'action'],
  ])('%j follows the due timers of its instance, from level 8 on', (command, cause) => {
    for (const level of [7, 8]) {
      const { send, apply, claim, entry, context, history } = setUpWork(level);
      send(arm('note'));
      context.runner.isTurnOver = () => true;
      entry.at = 10;
      apply({ ...claim, ...command });
      expect(history()).toBe(`start event event ${level === 8 ? 'timer ' : ''}${cause}`);
    }
  });

  it('a delivery confirms its first messages, if its sender understands that', () => {
    const { deliver, context, notes } = setUp();
    context.runner.isTurnOver = () => true;
    const received = [[shardOfAddress('m/far'), shardOfAddress('m/k'), 1]];
    expect(deliver([{}, {}], { isDivisible: true })).toMatchObject({ received });
    expect(notes()).toBe('note');
    expect(deliver([{}, {}])).toMatchObject({ reason: 'overloaded' });
  });
});
