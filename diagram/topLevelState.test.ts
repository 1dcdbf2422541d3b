import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { type Role, roleMachine, server } from '../machines/server.js';
import { type Chart, chartOf } from './chart.js';
import { edgesOf } from './drawing/edges.js';
import { layoutOf } from './drawing/toSvg.js';
import { toDot } from './formats/toDot.js';
import { toMermaid } from './formats/toMermaid.js';
import { toPlantUml } from './formats/toPlantUml.js';
import { subtreeOf } from './subtree.js';
import { partOf } from './topLevelState.js';

const roles: readonly Role[] = ['follower', 'preCandidate', 'candidate', 'leader'];

describe('a part of a chart', () => {
  it.each(roles)('of the %s equals the chart of that role alone', (role) => {
    expect(partOf(chartOf(server), role)).toEqual(withoutUnreached(chartOf(roleMachine(role))));
  });

  it('turns the other top-level states into final states', () => {
    const other = { initial: 'c', states: { c: {}, d: {} } };
    const states = { a: { on: { go: 'b.d', both: 'b' } }, b: other };
    const part = partOf(chartOf(createMachine({ id: 'm', initial: 'b', states } as never)), 'a');
    expect(part.initial?.targets).toEqual(['m.a']);
    expect(part.states.map(({ name, type }) => [name, type])).toEqual([
      ['a', 'atomic'],
      ['b', 'final'],
    ]);
    expect(edgesOf(part).map(({ from, to }) => [from, to])).toEqual([['m.a', 'm.b']]);
  });

  it('draws a state as final only if it is final in the whole chart', async () => {
    const states = { a: { on: { go: 'b', end: 'c' } }, b: {}, c: { type: 'final' } };
    const whole = chartOf(createMachine({ id: 'm', initial: 'a', states } as never));
    for (const part of [partOf(whole, 'a'), subtreeOf(whole, 'a')]) {
      const drawing = await layoutOf(part);
      expect(drawing.states.map(({ kind, card }) => [kind, card.texts[0]!.line[0]!.text])).toEqual([
        ['state', 'a'],
        ['connector', '→ b'],
        ['end', 'c'],
      ]);
      for (const write of [toMermaid, toPlantUml])
        expect(write(part).match(/--> \[\*\]/gu)).toHaveLength(1);
      expect(toDot(part).match(/peripheries/gu)).toHaveLength(1);
    }
  });

  it('suggests the nearest name for an unknown state', () => {
    const message = 'there is no top-level state leadr in raft; did you mean leader?';
    expect(() => partOf(chartOf(server), 'leadr')).toThrow(message);
  });
});

/** A role's own chart has a final state for each other role. Marks those that it reaches. */
function withoutUnreached(chart: Chart): Chart {
  const reached = new Set(edgesOf(chart).map(({ to }) => to));
  const states = chart.states.filter(({ id, type }) => type !== 'final' || reached.has(id));
  return {
    ...chart,
    states: states.map((state) => (state.type === 'final' ? { ...state, isOutside: true } : state)),
  };
}
