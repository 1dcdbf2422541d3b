import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { assign, createActor, createMachine, fromTransition } from 'xstate';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';

const ids = ['m', 'a', 'a1', 'a2', 'b', 'b1', 'b11', 'b12', 'b2', 'c', 'end'];
const transition = fc.record({
  source: fc.constantFrom(...ids.slice(0, -1)),
  type: fc.constantFrom('x', 'y', 'z'),
  target: fc.constantFrom(undefined, ...ids.slice(1)),
  reenter: fc.boolean(),
  isGuarded: fc.boolean(),
});

const child = fromTransition(
  (state) => state,
  ({ input }) => input,
);

function summaryOf({ status, value, context, output, children }: any): unknown {
  const summarize = ([id, actor]: [string, any]) => [id, actor.getSnapshot().context];
  return { status, value, context, output, children: Object.entries(children).map(summarize) };
}

it('planned transitions run the actions and invocations of XState, in its order', async () => {
  const counts = { steps: 0, byXState: 0, plannedEnds: 0 };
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
      const input = ({ context, event }: any) => [context.log.length, event.type];
      const invoke = id.length === 2 ? [] : { id, src: 'child', input };
      return {
        id,
        on,
        invoke,
        entry: note(`+${id}`),
        exit: note(`-${id}`),
        initial,
        states: children,
      };
    };
    const b1 = state('b1', { b11: state('b11'), b12: state('b12') });
    const a = state('a', { a1: state('a1'), a2: state('a2') });
    const config = state('m', {
      a,
      b: state('b', { b1, b2: state('b2') }),
      c: state('c'),
      end: { id: 'end', type: 'final', entry: note('+end') },
    });
    const actions = { note: assign(({ context }: any, text) => ({ log: [...context.log, text] })) };
    const machine = createMachine(
      {
        ...config,
        exit: types[0] === 'x' ? config.exit : [],
        context: { log: [] },
        output: ({ context, event }: any) => [context, event],
      } as never,
      { actions, actors: { child } } as never,
    );
    const plain = createActor(machine).start();
    const instance = new DraftedInstance(versionCodeOf(machine));
    const slowPath = vi.spyOn(instance.versionCode.machines.get('m')!.chart.machine, 'transition');
    expect(summaryOf(instance.snapshot)).toEqual(summaryOf(plain.getSnapshot()));
    for (const type of types) {
      if (plain.getSnapshot().status === 'done') break;
      const canHandle = plain.getSnapshot().can({ type });
      plain.send({ type });
      slowPath.mockClear();
      const { handled, state: stored } = instance.send({ type });
      expect(summaryOf(instance.snapshot)).toEqual(summaryOf(plain.getSnapshot()));
      expect(handled).toBe(canHandle);
      const running = stored.actors?.filter(({ hasEnded }) => !hasEnded).map(({ id }) => id);
      expect(running).toEqual(
        stored.status === 'done' ? [] : Object.keys(plain.getSnapshot().children),
      );
      if (stored.status === 'done' && slowPath.mock.calls.length === 0) counts.plannedEnds++;
      if (handled) counts.steps++;
      if (handled && slowPath.mock.calls.length > 0) counts.byXState++;
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 150 });
  expect(counts.plannedEnds).toBeGreaterThan(0);
  expect(counts.byXState).toBeGreaterThan(0);
  expect(counts.byXState).toBeLessThan(counts.steps * 0.75);
});
