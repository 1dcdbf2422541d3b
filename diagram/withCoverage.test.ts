import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { testPaths } from '../testing/charts/testPaths.js';
import { chartOf, statesOf } from './chart.js';
import { toSvg } from './drawing/toSvg.js';
import { toDot } from './formats/toDot.js';
import { toMermaid } from './formats/toMermaid.js';
import { type TransitionCounts, withCoverage, withUntaken } from './withCoverage.js';

const states = {
  a: { on: { go: [{ guard: 'isUp', target: 'b' }, {}] } },
  b: { on: { back: 'a' } },
};
const chart = chartOf(createMachine({ id: 'm', initial: 'a', states } as never));

describe('the coverage of a transition', () => {
  it('is its count, or 0 if it has none', () => {
    const counted = withCoverage(chart, { 'a: go line 2': 3, 'c: go line 1': 7 });
    expect(counted.states[0]!.transitions.map(({ taken }) => taken)).toEqual([0, 3]);
    expect(counted.states[1]!.transitions.map(({ taken }) => taken)).toEqual([0]);
  });

  it('can be given as a list of untaken transitions', () => {
    const counted = withUntaken(chart, ['b: back line 1']);
    expect(counted.states[0]!.transitions.map(({ taken }) => taken)).toEqual([true, true]);
    expect(counted.states[1]!.transitions.map(({ taken }) => taken)).toEqual([0]);
  });

  it('is shown in the SVG table, with untaken transitions highlighted', async () => {
    const svg = await toSvg(withCoverage(chart, { 'a: go line 1': 12_345 }), { detail: 'full' });
    expect(svg).toContain('>12k<');
    expect(svg.match(/>never</g)).toHaveLength(2);
    expect(svg.match(/class="gap"/g)).toHaveLength(2);
    expect(svg.match(/class="edge untaken"/g)).toHaveLength(1);
  });

  it('is shown in the text formats', () => {
    const counted = withCoverage(chart, { 'a: go line 1': 12 });
    for (const text of [toMermaid(counted), toDot(counted)]) {
      expect(text).toContain('go [isUp] (taken 12 times)');
      expect(text).toContain('back (never taken)');
    }
  });
});

describe('the coverage of states that share a name', () => {
  const region = (event: string) => ({
    initial: 'idle',
    states: { idle: { on: { [event]: 'busy', skip: 'busy' } }, busy: {} },
  });
  const regions = { up: region('upload'), down: region('download') };
  const files = createMachine({ id: 'files', type: 'parallel', states: regions });
  const takenWith = (counts: TransitionCounts) =>
    statesOf(withCoverage(chartOf(files), counts)).flatMap(({ transitions }) =>
      transitions.map(({ taken }) => taken),
    );

  it('uses the names of generated tests', async () => {
    const { lines } = await testPaths(files, {
      events: () => [{ type: 'upload' }, { type: 'download' }, { type: 'skip' }],
      sut: () => ({ send() {}, check() {} }),
    });
    expect(takenWith(lines).map(Boolean)).toEqual([true, true, true, true]);
  });

  it('accepts the key of a state only if it identifies one transition', () => {
    expect(takenWith({ 'idle: upload line 1': 2, 'idle: skip line 1': 3 })).toEqual([2, 0, 0, 0]);
  });
});
