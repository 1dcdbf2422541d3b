import { describe, expect, it } from 'vitest';
import { server } from '../machines/server.js';
import { chartOf, statesOf } from './chart.js';
import { toSvg } from './drawing/toSvg.js';
import { toDot } from './formats/toDot.js';
import { toMermaid } from './formats/toMermaid.js';
import { toPlantUml } from './formats/toPlantUml.js';
import { everything } from './testSupport/everything.fixture.js';
import { withActive } from './withActive.js';

const activeIn = (...names: string[]) =>
  statesOf(withActive(chartOf(server), names)).filter(({ isActive }) => isActive === true);

describe('states that are marked as active', () => {
  it('are the named states and their ancestors', () => {
    const ids = ['raft', 'raft.leader', 'raft.leader.serving'];
    expect(activeIn('leader.serving').map(({ id }) => id)).toEqual(ids);
    expect(activeIn('raft.leader.serving').map(({ id }) => id)).toEqual(ids);
    expect(activeIn('serving').map(({ id }) => id)).toEqual(ids);
  });

  it('may be several, in regions of a parallel state', () => {
    const marked = withActive(chartOf(everything), ['left.a', 'right.c.e']);
    const names = statesOf(marked).filter(({ isActive }) => isActive === true);
    const expected = ['everything', 'working', 'left', 'a', 'right', 'c', 'e'];
    expect(names.map(({ name }) => name)).toEqual(expected);
  });

  it('must exist, or the error suggests the nearest name', () => {
    const message = 'there is no state leader.srving in raft; did you mean leader.serving?';
    expect(() => activeIn('leader.srving')).toThrow(message);
    expect(() => activeIn('qqqqqqqqqq')).toThrow('there are follower, preCandidate');
  });

  it('are highlighted in every format', async () => {
    const marked = withActive(chartOf(server), ['leader.serving']);
    expect(await toSvg(marked)).toContain('<rect class="state active"');
    expect(toMermaid(marked)).toContain('class raft_leader_serving active\n');
    expect(toDot(marked)).toMatch(/"raft.leader.serving" \[.*penwidth=2.6/);
    expect(toPlantUml(marked)).toContain('as raft_leader_serving #fff3c4');
  });
});
