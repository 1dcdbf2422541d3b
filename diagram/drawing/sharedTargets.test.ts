import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { type Chart, chartOf, statesOf } from '../chart.js';
import { pipelineOf } from '../testSupport/largeCharts.fixture.js';
import { type DrawnState, edgesOf } from './edges.js';
import { withSharedTargets } from './sharedTargets.js';

const sourcesOf = (chart: Chart, target: string) =>
  edgesOf(withSharedTargets(chart))
    .filter(({ to }) => to.endsWith(`.${target}`))
    .map(({ from }) => from.split('.').at(-1));
const pipeline = (...args: Parameters<typeof pipelineOf>) => chartOf(pipelineOf(...args));
const inSteps = (steps: readonly number[], on: object) =>
  Object.fromEntries(steps.map((step) => [step, on]));

describe('a shared target', () => {
  it('keeps all its arrows in a chart of 20 arrows, and the first one in a chart of 21', () => {
    expect(sourcesOf(pipeline(10), 'failed')).toHaveLength(10);
    expect(sourcesOf(pipeline(10, { 5: { back: 'step4' } }), 'failed')).toEqual(['step0']);
  });

  it('has at least three sources besides itself', () => {
    const loop = { 2: { again: { target: 'step2', reenter: true } } };
    const returning = (steps: readonly number[]) =>
      sourcesOf(pipeline(12, { ...loop, ...inSteps(steps, { back: 'step2' }) }), 'step2');
    expect(returning([5])).toEqual(['step1', 'step2', 'step5']);
    expect(returning([5, 6])).toEqual(['step1', 'step2']);
  });

  it('keeps the arrow of the shortest way, and not that of a detour', () => {
    const { config } = pipelineOf(12, inSteps([3, 4], { back: 'step0' }));
    const states = {
      idle: { on: { restrict: 'restricted', begin: 'step0' } },
      restricted: { on: { allow: 'step0' } },
      ...config.states,
    };
    const machine = createMachine({ ...config, initial: 'idle', states } as never);
    expect(sourcesOf(chartOf(machine), 'step0')).toEqual(['idle']);
  });

  it('keeps another arrow rather than an error', () => {
    const { config } = pipelineOf(12);
    const step0 = { invoke: { src: 'job', onDone: 'step1', onError: 'failed' } };
    const machine = createMachine({ ...config, states: { ...config.states, step0 } } as never);
    expect(sourcesOf(chartOf(machine), 'failed')).toEqual(['step1']);
  });

  it('needs only the dot if it is initial', () => {
    const chart = pipeline(12, inSteps([3, 4, 5, 6], { reset: 'step0' }));
    expect(sourcesOf(chart, 'step0')).toEqual([]);
  });

  it('keeps an arrow if it is initial, and the only way into its parent', () => {
    const { config } = pipelineOf(12);
    const asking = [3, 4, 5, 6].map((i) => [
      `step${i}`,
      { on: { next: `step${i + 1}`, ask: 'help.open' } },
    ]);
    const help = { initial: 'open', states: { open: {} } };
    const states = { ...config.states, ...Object.fromEntries(asking), help };
    const machine = createMachine({ ...config, states } as never);
    expect(sourcesOf(chartOf(machine), 'open')).toEqual(['step3']);
  });
});

it('in any nested chart, arrows reach the same states, and rows make up for the rest', async () => {
  const link = fc.noBias(fc.tuple(fc.nat(15), fc.nat(15)));
  await fc.assert(
    fc.property(fc.array(link, { minLength: 25, maxLength: 60, size: 'max' }), (links) => {
      // The states 0 to 3 each have three of the others as children.
      const stateOf = (i: number): object => ({
        id: `s${i}`,
        on: Object.fromEntries(
          links.filter(([from]) => from === i).map(([, to]) => [`e${to}`, `#s${to}`]),
        ),
        ...(i < 4 && childrenOf([i + 4, i + 8, i + 12])),
      });
      const childrenOf = (numbers: readonly number[]) => ({
        initial: `s${numbers[0]}`,
        states: Object.fromEntries(numbers.map((i) => [`s${i}`, stateOf(i)])),
      });
      const chart = chartOf(createMachine(childrenOf([0, 1, 2, 3]) as never));
      const marked = withSharedTargets(chart);
      expect(reachedByArrows(marked)).toEqual(reachedByArrows(chart));
      for (const { id, rowSourceCount = 0 } of statesOf(marked) as readonly DrawnState[]) {
        const arrowsIn = (version: Chart) => edgesOf(version).filter(({ to }) => to === id).length;
        expect(arrowsIn(marked) + rowSourceCount).toBe(arrowsIn(chart));
      }
    }),
    { seed: 1, numRuns: 200 },
  );
});

/** Follows arrows and dots from the root. A state that is reached makes its parent reached. */
function reachedByArrows(chart: Chart): ReadonlySet<string> {
  const links = [
    ...edgesOf(chart),
    ...statesOf(chart).flatMap(({ id, initial, states }) => [
      ...(initial?.targets ?? []).map((to) => ({ from: id, to })),
      ...states.map((child) => ({ from: child.id, to: id })),
    ]),
  ];
  const reached = new Set([chart.id]);
  for (const id of reached) for (const { from, to } of links) if (from === id) reached.add(to);
  return reached;
}
