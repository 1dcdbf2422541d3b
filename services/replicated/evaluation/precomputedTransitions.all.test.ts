import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { assign, createActor, createMachine } from 'xstate';
import { DraftedInstance, releaseOf } from '../testSupport/drafts.fixture.js';

const ids = ['m', 'a', 'a1', 'a2', 'b', 'b1', 'b11', 'b12', 'b2', 'c'];
const transition = fc.record({
  source: fc.constantFrom(...ids),
  type: fc.constantFrom('x', 'y', 'z'),
  target: fc.constantFrom(undefined, ...ids.slice(1)),
  reenter: fc.boolean(),
  isGuarded: fc.boolean(),
});

it('planned transitions run the actions that XState runs, in its order', () => {
  const counts = { steps: 0, byXState: 0 };
  const events = fc.array(fc.constantFrom('x', 'y', 'z'), { minLength: 8 });
  const property = fc.property(fc.array(transition, { minLength: 8 }), events, (all, types) => {
    const note = (text: string) => ({ type: 'note', params: () => text });
    const state = (id: string, children: Record<string, object> = {}) => {
      const on: Record<string, object[]> = {};
      for (const { type, target, reenter, isGuarded } of all.filter(
        ({ source }) => source === id,
      )) {
        const guard = ({ context }: any) => !isGuarded || context.log.length % 2 === 0;
        (on[type] ??= []).push({
          target: target && `#${target}`,
          reenter,
          guard,
          actions: note(id),
        });
      }
      const [initial] = Object.keys(children);
      return { id, on, entry: note(`+${id}`), exit: note(`-${id}`), initial, states: children };
    };
    const b1 = state('b1', { b11: state('b11'), b12: state('b12') });
    const a = state('a', { a1: state('a1'), a2: state('a2') });
    const config = state('m', { a, b: state('b', { b1, b2: state('b2') }), c: state('c') });
    const actions = { note: assign(({ context }: any, text) => ({ log: [...context.log, text] })) };
    const machine = createMachine(
      { ...config, context: { log: [] } } as never,
      { actions } as never,
    );
    const plain = createActor(machine).start();
    const instance = new DraftedInstance(releaseOf(machine));
    const slowPath = vi.spyOn(instance.release.machines.get('m')!.chart.machine, 'transition');
    for (const type of types) {
      const canHandle = plain.getSnapshot().can({ type });
      plain.send({ type });
      slowPath.mockClear();
      const {
        state: { value, context },
        handled,
      } = instance.send({ type });
      const expected = plain.getSnapshot();
      expect([value, context, handled]).toEqual([expected.value, expected.context, canHandle]);
      if (handled) counts.steps++;
      if (handled && slowPath.mock.calls.length > 0) counts.byXState++;
    }
  });
  fc.assert(property, { seed: 1, numRuns: 150 });
  expect(counts.byXState).toBeGreaterThan(0);
  expect(counts.byXState).toBeLessThan(counts.steps * 0.75);
});
