import { describe, expect, it } from 'vitest';
import {
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  initialTransition,
  not,
  raise,
  transition,
} from 'xstate';
import { activeStateNodes, historyStateIds } from '../../machines/xstate/xstateInternals.js';
import { slow } from '../../testSupport/sampling.js';
import { randomMachines } from '../testSupport/randomCharts.fixture.js';
import { lintMachine } from './lintMachine.js';
import type { LintRule } from './lintRules.js';

type Case = readonly [title: string, states: object, faulty: string, root?: object];

const actors = { job: fromPromise(async () => {}), feed: fromCallback(() => {}) };
const to = (go: unknown) => ({ on: { go } });
const end = { type: 'final' };
const pair = (x: object = {}, y: object = {}) => ({ initial: 'x', states: { x, y } });
const both = (l: object, r: object) => ({ type: 'parallel', states: { l, r } });
const above = (n: number) => ({ guard: (args: { context: number }) => args.context > n });
const ifOk = (target: string, actions?: string) => ({ always: { guard: 'ok', target, actions } });
const raising = (always: object) => ({ a: { entry: raise({ type: 'go' }), always }, b: {} });
const isGo = ({ event }: any) => event.type === 'go';
const isFull = ({ context }: any) => context.isFull;

const cases: Partial<Record<LintRule, readonly Case[]>> = {
  'no-receiver': [
    ['an always guard on the event', raising({ guard: isGo, target: 'b' }), ''],
    ['an always guard that is provided later', raising({ guard: 'ok', target: 'b' }), ''],
    ['an always action', raising({ actions: 'forward' }), ''],
    ['an always guard on the context', raising({ guard: isFull, target: 'b' }), 'a'],
    ['a nested pattern', raising({ guard: ({ context: { n } }: any) => n, target: 'b' }), 'a'],
    [
      'a pattern with the event',
      raising({ guard: ({ context: { n }, event }: any) => event[n], target: 'b' }),
      '',
    ],
    ['a negated guard on the context', raising({ guard: not(isFull), target: 'b' }), 'a'],
    ['a negated guard on the event', raising({ guard: not(isGo), target: 'b' }), ''],
  ],
  'unreachable-state': [
    ['an island', { a: {}, b: to('c'), c: { ...pair(), ...to('b') } }, 'b c'],
    ['a bypassed initial state', { a: to('b.y'), b: pair() }, 'b.x'],
    ['a shadowed way in', { a: to(['b', 'c']), b: {}, c: {} }, 'c'],
    ['onDone without a final state', { a: { ...pair(to('y')), onDone: 'b' }, b: {} }, 'b'],
    ['onDone with one', { a: { ...pair(to('y'), end), onDone: 'b' }, b: {} }, ''],
    ['a way out of a final state', { a: { ...end, ...to('b') }, b: {} }, 'b'],
    ['a later timer', { a: { after: { 1: 'b', 2: 'c' } }, b: {}, c: {} }, 'c'],
    [
      'an actor with the id of its state',
      { a: { id: 'j', invoke: { id: 'j', src: 'job', onDone: 'b' } }, b: {} },
      '',
    ],
    ['the other region', { a: to('b.l.x'), b: both(pair(to('y')), pair(to('y'))) }, ''],
  ],
  'dead-end': [
    ['a state without a way out', { a: to('b'), b: {} }, 'b'],
    ['a final state', { a: to('b'), b: end }, ''],
    ['a way out of the parent', { a: to('b'), b: {} }, '', to('.a')],
    ['a parent that waits in vain', { a: { ...pair(to('y')), onDone: 'b' }, b: end }, 'a.y'],
    ['a state that works', { a: to('b'), b: { invoke: { src: 'feed' } } }, ''],
  ],
  'shadowed-transition': [
    ['a guard after the fallback', { a: to([{}, { guard: 'ok' }]) }, 'a'],
    ['the same guard', { a: to([{ guard: 'ok' }, { guard: 'ok' }]) }, 'a'],
    ['closures of one function', { a: to([above(2), above(1)]) }, ''],
    ['a transient state', { a: { always: 'b', ...to('b') }, b: {} }, 'a'],
    ['a state that may stay', { a: { ...ifOk('b'), ...to('b') }, b: {} }, ''],
  ],
  'always-loop': [
    ['no guard', { a: { always: 'b' }, b: { ...pair(), always: 'a' } }, 'a'],
    ['a guard that cannot change', { a: ifOk('b'), b: ifOk('a') }, 'a'],
    ['a guard that can', { a: ifOk('b', 'count'), b: { always: 'a' } }, ''],
    ['an assignment', { a: { always: { actions: assign({}) } } }, 'a'],
    ['a step that changes nothing', { a: { always: { actions: 'log' } } }, ''],
  ],
  'unhandled-error': [
    ['a promise', { a: { invoke: { src: 'job' } } }, 'a'],
    ['logic that is provided later', { a: { invoke: { src: 'later', onDone: {} } } }, 'a'],
    ['onError', { a: { invoke: { src: 'job', onError: {} } } }, ''],
    ['a wildcard', { a: { invoke: { src: 'job' } } }, '', { on: { 'xstate.error.*': {} } }],
    ['a callback', { a: { invoke: { src: 'feed' } } }, ''],
    ['a callback of XState 4', { a: { invoke: { src: () => () => {}, onDone: {} } } }, ''],
  ],
};

describe.each(Object.entries(cases))('%s', (wanted, rows) => {
  for (const [title, states, faulty, root] of rows)
    it(`${faulty === '' ? 'allows' : 'reports'} ${title}`, () => {
      const machine = createMachine({ initial: 'a', states, ...root } as never, { actors });
      const findings = lintMachine(machine).filter(({ rule }) => rule === wanted);
      expect(findings.map(({ state }) => state).join(' ')).toBe(faulty);
    });
});

it('XState enters no unreachable state of a random chart, and leaves no dead end', slow, () => {
  const events = ['p', 'q', 'r'];
  const machines = randomMachines(50, {
    names: ['a', 'b', 'c', 'd'],
    eventOf: (_, pick) => pick(events),
    guardOf: () => undefined,
  });
  const rules = new Set<string>();
  for (const machine of machines) {
    const findings = lintMachine(machine);
    for (const { rule } of findings) rules.add(rule);
    const snapshots = new Map([['', initialTransition(machine)[0]]]);
    for (const snapshot of snapshots.values()) {
      const ids = activeStateNodes(snapshot).map(({ id }) => id);
      const active = findings.filter(({ state }) => ids.includes(`m.${state}`));
      expect(active.filter(({ rule }) => rule === 'unreachable-state')).toEqual([]);
      for (const type of snapshot.status === 'active' ? events : []) {
        const [next] = transition(machine, snapshot, { type });
        if (active.some(({ rule }) => rule === 'dead-end'))
          expect(next.value).toEqual(snapshot.value);
        snapshots.set(JSON.stringify([next.value, historyStateIds(next)]), next);
      }
    }
  }
  expect([...rules].sort()).toEqual([
    'dead-end',
    'dead-transition',
    'shadowed-transition',
    'unreachable-state',
  ]);
});
