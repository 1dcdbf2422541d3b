import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf } from './chart.js';
import { toSvg } from './drawing/toSvg.js';
import { toDot } from './formats/toDot.js';
import { toMermaid } from './formats/toMermaid.js';
import { withCoverage, withUntaken } from './withCoverage.js';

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
    const svg = await toSvg(withCoverage(chart, { 'a: go line 1': 12_345 }));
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
