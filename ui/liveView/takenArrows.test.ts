import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createActor, createMachine, enqueueActions, raise } from 'xstate';
import { randomMachines } from '../../diagram/testSupport/randomCharts.fixture.js';
import { sample } from '../../properties/search/fastCheckRuns.js';
import type { HistoryEntry } from '../../services/platform/operations/admin/actorAdmin.js';
import { outlineOf } from '../../services/replicated/reads/listing/describeMachines.js';
import { slow } from '../../testSupport/sampling.js';
import { pathsOf } from './statePaths.js';
import { arrowsOfHistory, takenArrows } from './takenArrows.js';

/** Returns the arrows of a step `go` from the state `a` to `c`. */
function arrowsOf(states: object, step: Partial<HistoryEntry> = {}): readonly string[] {
  const config = { initial: 'a', on: { cancel: '.c' }, states: { b: {}, c: {}, ...states } };
  const start: HistoryEntry = { atMs: 0, cause: 'start', status: 'active', value: 'a' };
  const next: HistoryEntry = {
    ...start,
    cause: 'event',
    event: { type: 'go' },
    value: 'c',
    ...step,
  };
  const [, arrows] = arrowsOfHistory(outlineOf(createMachine(config as never).root), [start, next]);
  return arrows!.map(({ from, to, label }) => `${from}>${to} ${label}`).sort();
}

it('other transitions to the same state are not taken', () => {
  expect(arrowsOf({ a: { on: { go: 'c', skip: 'c' } } })).toEqual(['a>c go']);
});

it('a step through a transient state takes two arrows, and not the shortcut', () => {
  const a = { on: { go: 'b', skip: 'c' } };
  expect(arrowsOf({ a, b: { always: 'c' } })).toEqual(['a>b go', 'b>c always']);
  const b = { entry: raise({ type: 'next' }), on: { next: 'c' } };
  expect(arrowsOf({ a, b })).toEqual(['a>b go', 'b>c next']);
});

it('an arrow is left out if another route explains the step too', () => {
  const a = { on: { go: [{ guard: 'isOk', target: 'b' }, 'c'] } };
  expect(arrowsOf({ a })).toEqual(['a>c go']);
  expect(arrowsOf({ a, b: { always: 'c' } })).toEqual([]);
  const entry = enqueueActions(({ enqueue }) => enqueue.raise({ type: 'next' }));
  expect(arrowsOf({ a, b: { entry, on: { next: 'c' } } })).toEqual([]);
});

it('a migration and a failed step take no arrow', () => {
  expect(arrowsOf({ a: { on: { go: 'c' } } }, { cause: 'upgrade' })).toEqual([]);
  const loop = { a: { on: { go: 'b' } }, b: { always: 'a' } };
  expect(arrowsOf(loop, { value: 'a' })).toEqual(['a>b go', 'b>a always']);
  expect(arrowsOf(loop, { value: 'a', error: 'thrown' })).toEqual([]);
});

it('on random charts, XState took every inferred arrow, and most arrows are inferred', slow, () => {
  const numbers = sample(fc.iterator(fc.noBias(fc.nat()), { minLength: Infinity }), {
    seed: 1,
    numRuns: 1,
  })[0]!;
  const events = ['x', 'y', 'z.z'];
  const machines = randomMachines(100, {
    names: ['a', 'b', 'c'],
    eventOf: (_, pick) => pick([...events, 'z.*']),
    guardOf: (pick) => pick([undefined, () => numbers.next().value! % 2 === 0]),
  });
  const counts = { real: 0, inferred: 0 };
  for (const machine of machines) {
    const chart = outlineOf(machine.root);
    const real = new Set<string>();
    const actor = createActor(machine, {
      inspect(event) {
        if (event.type !== '@xstate.microstep') return;
        for (const { source, target = [] } of event._transitions)
          for (const { type, path } of target) {
            const drawn = type === 'history' ? path.slice(0, -1) : path;
            real.add(`${source.path.join('.')}>${drawn.join('.')}`);
          }
      },
    }).start();
    for (let n = 0; n < 15 && actor.getSnapshot().status === 'active'; n++) {
      const before = pathsOf(actor.getSnapshot().value);
      const type = events[numbers.next().value! % events.length]!;
      real.clear();
      actor.send({ type });
      const after = pathsOf(actor.getSnapshot().value);
      const infer = (known?: string) =>
        takenArrows(chart, before, after, known).map(({ from, to }) => `${from}>${to}`);
      const wrong = [...infer(type), ...infer()].filter((arrow) => !real.has(arrow));
      expect(wrong).toEqual([]);
      // Random transitions between regions conflict, which leaves many explanations.
      if (String(before) === String(after) || before.length > 1) continue;
      counts.real += real.size;
      counts.inferred += new Set(infer(type)).size;
    }
  }
  expect(counts.inferred / counts.real).toBeGreaterThan(0.7);
});
