/** Steps at the limits of a group. The tests lower the limits, so that few events reach them. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createMachine, emit, fromCallback, raise, sendTo } from 'xstate';
import {
  type LimitOverrides,
  overrideLimits,
} from '../../../../testSupport/actorProbes/limitOverrides.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { encodeVersions, newestSemantics } from '../../model/semanticsVersions.js';
import { firesAtMs } from '../../model/state/instance.js';
import { activity } from '../../step/activity.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { shardOf, shardsOfRequest } from '../sharding/shardsOfRequest.js';

const note = assign(({ context, event }: any) => ({ notes: [...context.notes, event.type] }));
const arm = raise({ type: 'ring' }, { delay: 10 });
const machine = createMachine({
  context: { notes: [] },
  initial: 'idle',
  on: {
    note: { actions: note },
    arm: { actions: [note, arm] },
    ring: { actions: [note, arm] },
    tell: { actions: sendToInstance('m', 'b', ({ event }: any) => event.event) },
    '@undelivered': { actions: [note, arm] },
    work: '.working',
    listen: '.listening',
    end: '.ended',
  },
  states: {
    idle: {},
    working: {
      invoke: {
        src: activity(async () => {}),
        onDone: [
          { guard: ({ event }: any) => event.output === 'arm', target: 'idle', actions: arm },
          { target: 'idle' },
        ],
      },
    },
    listening: { invoke: { src: fromCallback(() => {}) } },
    ended: { type: 'final' },
  },
} as never);

function setUp() {
  const log = new InstancesLog(machine, { effects: 'leader' });
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: newestSemantics }) });
  return {
    log,
    notes: (key = 'k'): unknown => (log.state(key)?.context as any)?.notes,
    tell: (type: string, at = 0) => log.send({ type: 'tell', event: { type } } as never, at),
    claim: (...numbers: number[]): number => {
      log.apply({ duty: 'claim', numbers });
      return log.index;
    },
  };
}

/** Returns the function that restores the limits. */
function lower(limits: LimitOverrides): () => void {
  const restore = overrideLimits(limits);
  onTestFinished(restore);
  return restore;
}

const address = { machine: 'm', key: 'k' };

it.each<[LimitOverrides, string[]]>([
  [{}, ['idle', 'idle']],
  [{ workPerEntryMax: 1 }, ['idle', 'working']],
  [{ timersMax: 0 }, ['working', 'idle']],
])('with the limits %j, an entry with two outcomes leads to %j', (limits, expected) => {
  const { log, claim } = setUp();
  const values = () => ['a', 'b'].map((key) => log.state(key)!.value);
  for (const key of ['a', 'b']) log.send({ type: 'work' }, 0, key);
  const token = claim(1, 2);
  const outcomes = [
    { number: 1, token, output: 'arm' },
    { number: 2, token },
  ];
  const restore = lower(limits);
  log.apply({ duty: 'settleAll', outcomes });
  expect(values()).toEqual(expected);
  restore();
  log.apply({ duty: 'settleAll', outcomes });
  expect([values(), log.instances.size.timers]).toEqual([['idle', 'idle'], 1]);
});

describe('under backpressure', () => {
  it('the reports of an activity wait in their order, and apply once', () => {
    const { log, claim, notes } = setUp();
    log.send({ type: 'listen' });
    const reports = ['arm', 'note'].map((type) => ({ kind: 'event', value: { type } }));
    const command = { duty: 'report', number: 1, token: claim(1), after: 0, reports };
    const restore = lower({ timersMax: 0 });
    log.apply(command);
    expect(notes()).toEqual([]);
    restore();
    for (let n = 0; n < 2; n++) log.apply(command);
    expect(notes()).toEqual(['arm', 'note']);
  });

  it('a message waits, and is not returned', () => {
    const { log, tell, notes } = setUp();
    const restore = lower({ timersMax: 0 });
    tell('arm');
    expect(notes('b')).toBeUndefined();
    restore();
    log.apply({ duty: 'flush' });
    expect([notes(), notes('b')]).toEqual([[], ['arm']]);
  });

  it.each<LimitOverrides>([{ timersMax: 1 }, { outboxLengthForRepliesMax: 0 }])(
    'from %j, a returned message waits',
    (limits) => {
      const { log, tell, notes } = setUp();
      log.send({ type: 'end' }, 0, 'b');
      const restore = lower(limits);
      tell('note');
      expect(notes()).toEqual([]);
      restore();
      log.apply({ duty: 'flush' });
      expect(notes()).toEqual(['@undelivered']);
    },
  );

  it('a returned message does not overtake a timer that waits', () => {
    const { log, tell, notes } = setUp();
    log.send({ type: 'end' }, 0, 'b');
    log.send({ type: 'arm' });
    const restoreOutbox = lower({ outboxLengthForRepliesMax: 0 });
    tell('note');
    restoreOutbox();
    const restoreTimers = lower({ timersMax: 0 });
    log.apply({ duty: 'flush' }, 10);
    expect(notes()).toEqual(['arm']);
    restoreTimers();
    log.apply({ duty: 'flush' }, 10);
    expect(notes()).toEqual(['arm', 'ring', '@undelivered']);
  });

  it('a resent id reports its applied events, and later applies only the others', () => {
    const { log, notes } = setUp();
    const command = {
      duty: 'send',
      ...address,
      id: 'x',
      events: [{ type: 'note' }, { type: 'arm' }],
    };
    const restore = lower({ timersMax: 0 });
    log.apply(command);
    restore();
    log.apply({ duty: 'repair', ...address, operation: 'pause' });
    expect(log.apply(command)).toMatchObject({
      outcomes: [{ handled: true }, { error: expect.stringContaining('paused') }],
    });
    expect(log.apply({ duty: 'send', ...address, start: {}, events: [] })).toMatchObject({
      snapshot: { context: { notes: ['note'] } },
    });
    log.apply({ duty: 'repair', ...address, operation: 'resume' });
    log.apply(command);
    expect(notes()).toEqual(['note', 'arm']);
  });
});

describe('an event from an action', () => {
  const relay = (key: string) => ({
    duty: 'relay',
    address: `m/${key}`,
    delivery: { event: { type: 'note' } },
  });

  it('reaches only an active instance of a served shard', () => {
    const { log, notes } = setUp();
    for (const [key, type] of Object.entries({ k: 'other', ended: 'end', moving: 'other' }))
      log.send({ type }, 0, key);
    log.instances.whenServing((shard) => shard !== shardOf('m', 'moving'));
    const keys = ['k', 'ended', 'moving', 'missing'];
    for (const key of keys) log.apply(relay(key));
    expect(keys.map((key) => notes(key))).toEqual([['note'], [], [], undefined]);
    expect(log.state('ended')!.status).toBe('done');
  });

  it('is dropped by a paused instance that has no timer left to hold it', () => {
    const { log, notes } = setUp();
    lower({ timersPerInstanceMax: 2 });
    log.send({ type: 'other' });
    log.apply({ duty: 'repair', ...address, operation: 'pause' });
    for (let n = 0; n < 3; n++) log.apply(relay('k'));
    log.apply({ duty: 'repair', ...address, operation: 'resume' });
    log.instances.tick(1);
    expect(notes()).toEqual(['note', 'note']);
  });
});

it('an assignment that names an outdated claim or an unknown activity changes nothing', () => {
  const { log, claim } = setUp();
  log.send({ type: 'work' });
  const token = claim(1);
  const assignments = [1, 9].map((number) => ({ number, replaces: 0, worker: 'w' }));
  log.apply({ duty: 'assign', assignments });
  log.apply({ duty: 'settle', number: 1, token });
  expect(log.state()!.value).toBe('idle');
});

it('a batch needs the shard of each of its commands', () => {
  const commands = ['a', 'b', 'a'].map((key) => ({ machine: 'm', key }));
  expect(shardsOfRequest({ duty: 'batch', commands })).toEqual([
    shardOf('m', 'a'),
    shardOf('m', 'b'),
  ]);
});

it.each([
  [{ duty: 'relay', address: 'm/k' }, 'invalid system command'],
  [{ duty: 'verdict', index: 1 }, 'invalid system command'],
  [{ duty: 'seal', index: 1, entries: [1] }, 'invalid system command'],
  [{ duty: 'send', ...address, id: '', events: [{ type: 'note' }] }, 'an id must be'],
])('the malformed command %j is rejected', (command, message) => {
  const { log } = setUp();
  expect(() => log.apply(command)).toThrow(message);
  expect(log.state()).toBeUndefined();
});

it.each([2, newestSemantics])(
  'under rules %i, a step that emits no event object has no effect',
  (level) => {
    const actions = [note, emit(() => ({}) as never)];
    const log = new InstancesLog(
      createMachine({ context: { notes: [] }, on: { go: { actions } } } as never),
    );
    log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: level }) });
    expect(() => log.send({ type: 'go' })).toThrow('must be an object with a type');
    expect(log.state()).toBeUndefined();
  },
);

function logAt(level: number, config: object): InstancesLog {
  const log = new InstancesLog(createMachine({ context: { notes: [] }, ...config } as never), {
    effects: 'leader',
    traps: undefined,
  });
  log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: level }) });
  return log;
}

it.each([
  [2, { duty: 'send', ...address, events: [{ type: 'go' }] }, 'earlier release'],
  [2, { duty: 'results', index: 1, entries: [] }, 'earlier release'],
])('a log under rules %i refuses %j', (level, command, message) => {
  expect(() => logAt(level, {}).apply(command)).toThrow(message);
});

it('an action of the leader can send an event to its own instance', () => {
  const go = { actions: ({ self }: any) => self.send({ type: 'note' }) };
  const log = logAt(5, { on: { go, note: { actions: note } } }).becomeLeader();
  log.send({ type: 'go' });
  expect(log.commit().state()!.context).toEqual({ notes: ['note'] });
});

it('a message to an instance that ends as it begins is returned', () => {
  const open = {
    always: { guard: ({ context }: any) => context.key === 'b', target: 'ended' },
    on: {
      go: { actions: sendToInstance('m', 'b', { type: 'note' }) },
      '@undelivered': { actions: assign({ reason: ({ event }: any) => event.reason }) },
    },
  };
  const context = ({ input }: any) => ({ key: input.key });
  const log = logAt(newestSemantics, {
    context,
    initial: 'open',
    states: { open, ended: { type: 'final' } },
  });
  log.send({ type: 'go' });
  expect(log.state()!.context).toMatchObject({ reason: 'final' });
});

it('under rules 4, a full outbox rejects even a message for its own group', () => {
  const log = logAt(4, { on: { go: { actions: sendToInstance('m', 'b', { type: 'note' }) } } });
  lower({ outboxLengthMax: 0 });
  expect(() => log.send({ type: 'go' })).toThrow('too many messages');
  expect([log.state(), log.state('b')]).toEqual([undefined, undefined]);
});

it('a repair checks the context again, and reports a rejected event', () => {
  const log = logAt(newestSemantics, { context: { owner: 'ann' } });
  log.send({ type: 'look' });
  const repair = (fields: object) => log.apply({ duty: 'repair', ...address, ...fields });
  expect(repair({ operation: 'send', event: {} })).toMatchObject({ outcome: 'rejected' });
  const remains = [{ owner: 'bob' }, { 'no.field': 'ann' }, { owner: 'ann' }].map((context) => {
    repair({ operation: 'forget', where: { context } });
    return log.state() !== undefined;
  });
  expect(remains).toEqual([true, true, false]);
});

it('all methods of a date format use log time and UTC in a step', () => {
  const actions = assign(() => {
    const format = Intl.DateTimeFormat('en-US', { year: 'numeric' });
    const parts = [...format.formatToParts(), ...format.formatRangeToParts(-1, -1)];
    const { timeZone } = format.resolvedOptions();
    return { notes: [...parts.map(({ value }) => value), format.formatRange(0, 0), timeZone] };
  });
  const log = logAt(newestSemantics, { on: { go: { actions } } });
  log.send({ type: 'go' });
  expect(log.state()!.context).toEqual({ notes: ['1970', '1969', '1970', 'UTC'] });
});

it.each([{ status: 'done' }, { condition: 'failed' }])(
  'a repair spares an instance that does not match %j',
  (where) => {
    const { log, notes } = setUp();
    log.send({ type: 'note' });
    expect(log.apply({ duty: 'repair', ...address, operation: 'forget', where })).toMatchObject({
      outcome: 'skipped',
    });
    expect(notes()).toEqual(['note']);
  },
);

it('assignments end with the budget of their entry', () => {
  const { log } = setUp();
  for (const key of ['a', 'b']) log.send({ type: 'work' }, 0, key);
  lower({ workPerEntryMax: 0 });
  log.apply({
    duty: 'assign',
    assignments: [1, 2].map((number) => ({ number, replaces: 0, worker: `w${number}` })),
  });
  expect(log.instances[attachSearch]().store.activities.byWorker.has('w2')).toBe(false);
});

it('a timer that waits under backpressure does not move a distant timer', () => {
  const log = logAt(newestSemantics, { after: { 10: { actions: [arm, arm] }, 9000: {} } });
  log.send({ type: 'look' });
  lower({ timersMax: 0 });
  log.instances.tick(10);
  expect(log.instances[attachSearch]().store.get('m/k')!.timers.map(firesAtMs)).toEqual([
    510, 9_000,
  ]);
});

it('the digest covers a short timer beside one with a long event', () => {
  const digests = ['a', 'a', 'b'].map((type) => {
    const entry = [type, 'x'.repeat(300)].map((name) => raise({ type: name }, { delay: 10 }));
    const log = logAt(newestSemantics, { entry });
    log.send({ type: 'look' });
    return log.instances[attachSearch]().store.digest;
  });
  expect(digests[0]).toEqual(digests[1]);
  expect(digests[0]).not.toEqual(digests[2]);
});

it('an activity gets an event from the step that starts it', () => {
  const received: string[] = [];
  const src = fromCallback(({ receive }) => receive(({ type }) => void received.push(type)));
  const go = { actions: sendTo('ear', { type: 'hello' }) };
  const log = logAt(5, { invoke: { id: 'ear', src }, on: { go } }).becomeLeader();
  log.send({ type: 'go' });
  log.commit();
  expect(received).toEqual(['hello']);
});
