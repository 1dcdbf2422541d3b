import { describe, expect, it } from 'vitest';
import {
  and,
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  log,
  not,
  raise,
  sendTo,
  setup,
  spawnChild,
} from 'xstate';
import { replicate } from '../../replicate.js';
import { activity } from '../activity.js';
import { NotReplicable } from './notReplicable.js';
import { needsActorSystem, validateMachine } from './validateMachine.js';

const work = fromPromise(async () => 1);

function findingsOf(config: object, implementations: object = {}) {
  const machine = createMachine({ id: 'm', ...config } as never, implementations as never);
  return validateMachine('order', machine).map(({ state, reason }) => `${state}: ${reason}`);
}

describe('validateMachine', () => {
  it('accepts a deterministic machine', () => {
    const machine = setup({
      guards: { yes: () => true, both: and(['yes', not('yes')]) },
      delays: { later: () => 5 },
      actions: {
        count: assign({ n: 1 }),
        tell: emit({ type: 'told' }),
        some: enqueueActions(({ enqueue }) => enqueue.emit({ type: 'told' })),
      },
    }).createMachine({
      context: { n: 0, list: new Map([[1, new Date(0)]]) },
      initial: 'a',
      entry: ['count', { type: 'tell' }],
      states: {
        a: {
          after: { later: 'b', 10: 'b' },
          exit: cancel('x'),
          on: { go: { guard: 'both', target: 'b', actions: raise({ type: 'x' }, { delay: 5 }) } },
        },
        b: { always: { guard: not('yes'), target: 'a' }, entry: ['some', raise({ type: 'y' })] },
      },
    });
    expect(validateMachine('order', machine)).toEqual([]);
    expect(() => replicate({ order: machine })).not.toThrow();
  });

  it.each([
    ['invoke', { invoke: { id: 'job', src: work } }, 'm: invokes'],
    ['spawnChild', { on: { go: { actions: spawnChild(work) } } }, 'm, on go: invokes inline'],
    ['a missing child', { entry: spawnChild('job') }, 'm, entry: actor job has no implementation'],
    [
      'a missing delay of sendTo',
      { entry: sendTo('x', { type: 'y' }, { delay: 'soon' as never }) },
      'm, entry: delay soon has no implementation',
    ],
    [
      'a problem in a child',
      { invoke: { id: 'job', src: createMachine({ id: 'inner', entry: 'pay' }) } },
      'm, child job, inner, entry: action pay has no implementation',
    ],
    ['log', { entry: log('x') }, 'm, entry: every server would log it'],
    ['a function', { entry: () => {} }, 'm, entry: action entry is a plain function'],
    ['an action without a name', { entry: [() => {}] }, 'an inline action is a plain function'],
    ['a missing action', { entry: 'pay' }, 'm, entry: action pay has no implementation'],
    ['a missing guard', { on: { go: { guard: 'ok' } } }, 'm, on go: guard ok has no'],
    ['a missing guard within', { always: { guard: not('ok') } }, 'm, always: guard ok has no'],
    ['a missing delay', { after: { soon: {} } }, 'delay soon has no implementation'],
    [
      'a missing delay of an event',
      { entry: raise({ type: 'x' }, { delay: 'soon' as never }) },
      'm, entry: delay soon has no implementation',
    ],
    ['an unserializable context', { context: { run: () => 1 } }, 'm: context.run: a function'],
    [
      'the action of an initial state',
      { initial: { target: 'a', actions: 'pay' }, states: { a: {} } },
      'm, initial: action pay',
    ],
    ['an inner state', { initial: 'a', states: { a: { entry: 'pay' } } }, 'm.a, entry: action pay'],
    ['the end of a state', { onDone: { actions: 'pay' } }, 'xstate.done.state.m: action pay'],
  ])('finds %s', (_, config, expected) => {
    const findings = findingsOf(config);
    expect(findings.join('\n')).toContain(expected);
  });

  it('finds a named plain function, and suggests a remedy', () => {
    const machine = createMachine({ id: 'm', entry: 'mail' }, {
      actions: { mail: () => {} },
    } as never);
    const [finding] = validateMachine('order', machine);
    expect(finding?.reason).toContain('action mail is a plain function');
    expect(finding?.remedy).toContain('emit() an event');
  });

  it('reports all machines at once, with one line per finding', () => {
    const first = createMachine({ id: 'one', entry: 'x', exit: 'y' });
    const second = createMachine({ id: 'other', invoke: { src: work } });
    const thrown = (() => {
      try {
        return replicate({ one: first, other: second });
      } catch (error) {
        return error as NotReplicable;
      }
    })() as NotReplicable;
    expect(thrown).toBeInstanceOf(NotReplicable);
    expect(thrown.code).toBe('RAFT_NOT_REPLICABLE');
    expect(thrown.findings.map(({ machine }) => machine)).toEqual(['one', 'one', 'other']);
    expect(thrown.message.split('\n')).toHaveLength(4);
    expect(thrown.message).toContain('- machine one, one, entry: action x has no implementation');
  });
});

it.each([
  ['a promise', fromPromise(async () => 1)],
  ['a callback', fromCallback(({ sendBack }) => sendBack({ type: 'tick' }))],
  ['an observable', fromObservable(() => ({ subscribe: () => ({ unsubscribe() {} }) }))],
])('invoking %s needs the effects option', (_, src) => {
  const machine = createMachine({ invoke: { src: src as never } });
  expect(validateMachine('order', machine)[0]!.remedy).toContain("effects: 'leader'");
  expect(validateMachine('order', machine, 'leader')).toEqual([]);
});

it.each([
  ['a reducer', fromTransition((state) => state, {})],
  ['a machine', createMachine({})],
])('invoking %s needs no option', (_, src) => {
  expect(validateMachine('order', createMachine({ invoke: { src: src as never } }))).toEqual([]);
});

it.each([undefined, null, 1, { states: {} }])('refuses %j as a machine by its name', (order) => {
  expect(() => replicate({ order } as never)).toThrow('order is not a machine');
});

it('a machine that invokes itself has each finding once', () => {
  const actors: Record<string, unknown> = {};
  const tree = createMachine({ invoke: { src: 'tree' }, entry: 'grow' }, { actors } as never);
  actors['tree'] = tree;
  expect(new NotReplicable(validateMachine('tree', tree))).toMatchObject({
    name: 'NotReplicable',
    findings: [{ reason: 'action grow has no implementation' }],
  });
});

it('an unknown delay is reported at its transition', () => {
  expect(findingsOf({ after: { soon: {} } })).toContain(
    'm, on xstate.after.soon.m: delay soon has no implementation',
  );
});

it.each([
  ['an activity', false, { invoke: { src: activity(async () => {}) } }],
  ['a system id', true, { invoke: { src: activity(async () => {}), systemId: 'a' } }],
  ['a promise', true, { invoke: { src: work } }],
  ['sendTo', true, { entry: sendTo('a', { type: 'go' }) }],
  ['a plain action', true, { entry: () => {} }],
])('a machine with %s needs an actor system: %s', (_, isNeeded, config) => {
  expect(needsActorSystem(createMachine(config as never))).toBe(isNeeded);
});
