import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { server } from '../../machines/server.js';
import { slow } from '../../testSupport/sampling.js';
import { chartOf, statesOf } from '../chart.js';
import { toOverviewSvg, toSvg } from './toSvg.js';

describe('the SVG of a chart', () => {
  it('shows every state, event, guard and rule', async () => {
    const shown = textsOf(await toSvg(chartOf(server)));
    for (const state of statesOf(chartOf(server)).slice(1)) {
      const names = [state.name, ...state.entry, ...state.exit];
      const events = state.transitions.map(({ event }) => event);
      const guards = state.transitions.flatMap(({ guard }) => (guard ? `[${guard}]` : []));
      const rules = state.transitions.flatMap((line) => line.rules);
      expect(shown).toEqual(expect.arrayContaining([...names, ...events, ...guards, ...rules]));
    }
  });

  it('has the same bytes each time', async () => {
    expect(await toSvg(chartOf(server))).toBe(await toSvg(chartOf(server)));
  });

  it('loads nothing, and runs nothing', async () => {
    const svg = await toSvg(chartOf(server));
    expect(svg.replace('xmlns="http://www.w3.org/2000/svg"', '')).not.toMatch(/http|href|<script/);
  });

  it('escapes markup, and replaces control characters', slow, async () => {
    const name = '<b>&"\u0007';
    const machine = createMachine({ id: 'm', initial: name, states: { [name]: {} } } as never);
    expect(await toSvg(chartOf(machine))).toContain('&lt;b>&amp;&quot;?');
  });

  it('has the given title, or else the name of the machine', async () => {
    expect(await toSvg(chartOf(server), { title: 'A & B' })).toContain('<title>A &amp; B</title>');
    expect(await toSvg(chartOf(server))).toContain('<title>raft</title>');
  });

  it('draws a machine without states of its own', async () => {
    const chart = chartOf(createMachine({ id: 'idle', on: { go: { actions: 'act' } } }));
    expect(textsOf(await toSvg(chart))).toEqual(['idle', 'go', 'act']);
  });
});

describe('the box around states', () => {
  it('is drawn for the root only if the root has properties of its own', async () => {
    const states = { a: {} };
    const properties = { description: 'counts sheep', tags: ['night'], meta: 7, output: 9 };
    const textsWith = async (overrides: object) =>
      textsOf(await toSvg(chartOf(createMachine({ id: 'm', initial: 'a', states, ...overrides }))));
    const shown = ['m', 'counts sheep', 'tags', 'night', 'meta', '7'];
    expect(await textsWith(properties)).toEqual(['a', ...shown, 'output', '9']);
    expect(await textsWith({})).toEqual(['a']);
  });

  it('labels a parallel state, and draws its regions dashed', async () => {
    const states = { left: {}, right: {}, was: { type: 'history' } } as const;
    const svg = await toSvg(chartOf(createMachine({ id: 'm', type: 'parallel', states })));
    expect(svg).toContain('>m</tspan> <tspan class="hint">parallel</tspan>');
    expect(svg.match(/class="state region"/g)).toHaveLength(2);
  });

  it('draws its header over the edges that enter it', async () => {
    const b = { initial: 'c', states: { c: {} }, on: { aWordInTheWay: {} } };
    const machine = createMachine({ initial: 'a', states: { a: { on: { go: 'b.c' } }, b } });
    const svg = await toSvg(chartOf(machine));
    const [edge, glass, word] = ['class="edge"', 'class="glass"', 'aWordInTheWay'].map((text) =>
      svg.lastIndexOf(text),
    );
    expect(edge).toBeGreaterThan(0);
    expect(glass).toBeGreaterThan(edge!);
    expect(word).toBeGreaterThan(glass!);
  });
});

describe('the overview of a chart', () => {
  it('shows the top-level states in order, with their entry actions', () => {
    const shown = textsOf(toOverviewSvg(chartOf(server)));
    expect(shown.slice(0, 8).join(' ')).toBe(
      'follower restartElectionTimer preCandidate startPreVote ' +
        'candidate startElection leader becomeLeader',
    );
  });

  it('omits child states', () => {
    expect(textsOf(toOverviewSvg(chartOf(server)))).not.toContain('campaigning');
  });

  it('draws all edges alike, and ties each label to its edge', () => {
    const svg = toOverviewSvg(chartOf(server));
    expect(svg.match(/class="tie"/g)).toHaveLength(9);
    expect(svg.match(/class="edge"/g)).toHaveLength(10);
  });

  it('lists the transitions of the root below the row', () => {
    const shown = textsOf(toOverviewSvg(chartOf(server)));
    const root = chartOf(server);
    const below = shown.slice(shown.indexOf('in every state'));
    expect(root.transitions.length).toBeGreaterThan(3);
    for (const { event, rules } of root.transitions) {
      expect(below).toEqual(expect.arrayContaining([event, ...rules]));
    }
  });

  it('shows the targets of the root’s transitions', () => {
    const machine = createMachine({ id: 'm', initial: 'a', on: { go: '.a' }, states: { a: {} } });
    const shown = textsOf(toOverviewSvg(chartOf(machine)));
    expect(shown).toEqual(['a', 'in every state', 'go', '→', 'a']);
  });

  it('has no table for a root without transitions or actions', () => {
    const machine = createMachine({ id: 'm', initial: 'a', states: { a: { on: { go: 'a' } } } });
    expect(textsOf(toOverviewSvg(chartOf(machine)))).toEqual(['a']);
  });

  it('of a machine without states is an empty sheet', () => {
    expect(textsOf(toOverviewSvg(chartOf(createMachine({ id: 'idle' }))))).toEqual([]);
  });
});

/** Returns the text spans of a picture, without trailing commas. */
function textsOf(svg: string): readonly string[] {
  return [...svg.matchAll(/<tspan[^>]*>([^<]*)<\/tspan>/g)].map(([, text]) =>
    text!.replace(/,$/, ''),
  );
}
