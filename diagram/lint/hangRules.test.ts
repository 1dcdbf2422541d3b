import { describe, expect, it } from 'vitest';
import { createMachine, enqueueActions, fromCallback, fromPromise, sendParent } from 'xstate';
import { lintMachine } from './lintMachine.js';
import type { LintRule } from './lintRules.js';

const end = { type: 'final' };
const promise = fromPromise(async () => {});
const fail = sendParent({ type: 'FAILED' });
const machineOf = (states: object, root: object = {}) =>
  createMachine({ initial: Object.keys(states)[0], states, ...root } as never);
/** Returns a machine that either ends, or enters the given state. */
const childWith = (broken: object) =>
  machineOf({ trying: { on: { ok: 'end', no: 'broken' } }, broken, end });

/** Returns the messages of a rule for a machine that starts in `state`, and can invoke `job`. */
function messagesOf(rule: LintRule, job: unknown, state: object, root?: object): string {
  const machine = machineOf({ state, end: { ...end, id: 'end' } }, root);
  return lintMachine(machine.provide({ actors: { job } } as never))
    .filter((finding) => finding.rule === rule)
    .map(({ message }) => message)
    .join('\n');
}

const waiting = { invoke: { src: 'job', onDone: '#end' } };
const regions = (own: object, other: object) => ({ type: 'parallel', states: { own, other } });

describe('ignored-child-event', () => {
  const messages = messagesOf.bind(undefined, 'ignored-child-event');
  const child = childWith({ entry: fail });
  const callback = fromCallback(({ sendBack }) => sendBack({ type: 'FAILED' }));

  it('names the state of the child, and the event that the parent waits for', () => {
    expect(messages(child, { ...waiting, on: { FAILURE: 'end' } })).toBe(
      'job sends FAILED in broken, but the state cannot receive it; ' +
        'it waits for FAILURE, so rename one of the two or add a transition',
    );
  });

  it.each<[title: string, job: unknown]>([
    ['a function', childWith({ entry: sendParent(() => ({ type: 'FAILED', code: 1 })) })],
    ['a named action', childWith({ entry: 'fail' }).provide({ actions: { fail } } as never)],
    [
      'enqueueActions',
      childWith({ entry: enqueueActions(({ enqueue }) => enqueue.sendParent({ type: 'FAILED' })) }),
    ],
    ['a callback', callback],
  ])('reads the event of %s', (_, job) => {
    expect(messages(job, waiting)).toMatch(/^job sends FAILED.*; add a transition/u);
  });

  it('reports an event that only a later state handles', () => {
    const states = { waiting, later: { on: { FAILED: '#end' } } };
    expect(messages(child, { initial: 'waiting', states })).toContain('FAILED');
  });

  it('lets one invoking state receive the event of a callback, but not that of a machine', () => {
    const states = { waiting, again: { ...waiting, on: { FAILED: '#end' } } };
    expect(messages(callback, { initial: 'waiting', states })).toBe('');
    expect(messages(child, { initial: 'waiting', states })).toContain('FAILED');
  });

  it('is silent about a state that is left at once', () => {
    expect(messages(callback, { ...waiting, always: 'end' })).toBe('');
  });

  const handling = { on: { FAILED: '#end' } };
  it.each<[title: string, state: object, root?: object]>([
    ['the state', { ...waiting, ...handling }],
    ['an ancestor', waiting, handling],
    ['a descendant', { ...waiting, initial: 'inner', states: { inner: handling } }],
    ['another region', regions(waiting, handling)],
    ['a wildcard', { ...waiting, on: { '*': 'end' } }],
    ['an empty transition', { ...waiting, on: { FAILED: {} } }],
    ['an always guard', { ...waiting, always: { guard: 'hasFailed', target: 'end' } }],
  ])('accepts an event that %s receives', (_, state, root) => {
    expect(messages(child, state, root)).toBe('');
  });

  it.each<[title: string, job: unknown]>([
    ['a computed event', childWith({ entry: sendParent(({ event }) => event) })],
    ['an unreachable sender', machineOf({ idle: {}, broken: { entry: fail } })],
    ['a child that is provided later', undefined],
  ])('is silent about %s', (_, job) => {
    expect(messages(job, waiting)).toBe('');
  });
});

describe('stuck-state', () => {
  const messages = messagesOf.bind(undefined, 'stuck-state', promise);
  const invoking = (handlers: object) => ({ invoke: { ...waiting.invoke, ...handlers } });
  const logging = invoking({ onError: { actions: 'log' } });
  const guarded = (guard: string) => ({ guard, target: '#end' });

  it.each<[remedy: string, state: object]>([
    ['give onError a target', logging],
    ['give onDone a target', invoking({ onDone: [guarded('isOk'), { actions: 'log' }] })],
    ['add an onDone without a guard', invoking({ onDone: guarded('isOk') })],
    ['add reenter: true to onError', invoking({ onError: 'state' })],
    ['add onDone', invoking({ onDone: undefined, onError: 'end' })],
    ['give onError a target', { initial: 'logging', states: { logging, end }, onDone: 'end' }],
    ['give onError a target', regions(logging, { on: { tick: { actions: 'log' } } })],
  ])('says: %s', (remedy, state) => {
    expect(messages(state).split('; ').slice(1)).toEqual([remedy]);
  });

  it.each<[title: string, state: object, root?: object]>([
    ['an event', { ...logging, on: { retry: { target: 'state', reenter: true } } }],
    ['a timer', { ...logging, after: { 1000: 'end' } }],
    ['an event of an ancestor', logging, { on: { reset: '.state' } }],
    ['an event of another region', regions(logging, { on: { quit: '#end' } })],
    ['a second actor', { invoke: [logging.invoke, waiting.invoke] }],
    ['a message to the parent', invoking({ onError: { actions: fail } })],
    [
      'a call of send',
      invoking({ onError: { actions: ({ context }: any) => context.to.send({}) } }),
    ],
    ['a retry', invoking({ onError: { target: 'state', reenter: true } })],
    ['two guards', invoking({ onDone: [guarded('isOk'), guarded('isBad')] })],
    ['an error that fails the machine', invoking({ onError: guarded('isDeclined') })],
    ['other work', { ...logging, on: { edit: { actions: 'store' } } }],
    ['an actor that never leaves it', invoking({ onDone: { actions: 'store' } })],
  ])('accepts a state with %s', (_, state, root) => {
    expect(messages(state, root)).toBe('');
  });
});

describe('stuck-child', () => {
  const messages = messagesOf.bind(undefined, 'stuck-child');
  const working = { initial: 'trying', states: childWith({}).config.states };

  it.each<[fault: string, job: unknown]>([
    ['cannot end once it is in broken', childWith({ entry: fail })],
    ['cannot end once it is in broken', childWith({ after: { 9: { target: 'broken' } } })],
    ['cannot end once it is in a.broken', machineOf({ a: { ...working, onDone: 'end' }, end })],
    ['cannot end once it is in own.broken', createMachine(regions(working, end) as never)],
    ['never ends', machineOf({ working })],
  ])('reports a child that %s', (fault, job) => {
    expect(messages(job, waiting)).toContain(`waits only for onDone, but job ${fault};`);
  });

  const throwError = () => {
    throw new Error('broken');
  };
  it.each<[title: string, job: unknown, state: object]>([
    ['a child that can try again', childWith({ on: { retry: 'trying' } }), waiting],
    ['a child that throws', childWith({ entry: throwError }), waiting],
    ['a parent with a deadline', childWith({}), { ...waiting, after: { 1000: 'end' } }],
    ['a parent that listens', childWith({ entry: fail }), { ...waiting, on: { FAILED: 'end' } }],
    ['a parent that does not wait', childWith({}), { invoke: { src: 'job', onError: 'end' } }],
  ])('accepts %s', (_, job, state) => {
    expect(messages(job, state)).toBe('');
  });
});
