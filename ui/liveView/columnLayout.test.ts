import { describe, expect, it } from 'vitest';
import { isWithin } from '../components/chartLayout.js';
import { columnLayout } from './columnLayout.js';

describe('the column layout', () => {
  const leaf = (path: string) => ({ path, states: [] });
  const paths = ['a', 'b', 'b.x', 'b.y', 'c'];
  const transitions = ['', ...paths].flatMap((from) =>
    paths.map((to) => ({ from, to, event: 'go' })),
  );
  const states = [leaf('a'), { path: 'b', states: [leaf('b.x'), leaf('b.y')] }, leaf('c')];
  const layout = columnLayout({ states, transitions: [...transitions, ...transitions] });

  it('puts each state inside its parent, and below the states before it', () => {
    expect(layout.states.map(({ path }) => path)).toEqual(paths);
    for (const [n, { path, box }] of layout.states.entries()) {
      for (const later of layout.states.slice(n + 1)) {
        if (!isWithin(later.path, path)) expect(later.box[1]).toBeGreaterThan(box[1] + box[3]);
        else expect(later.box[1] + later.box[3]).toBeLessThan(box[1] + box[3]);
      }
    }
  });

  it('draws one arrow for each pair of different states, within the picture', () => {
    expect(new Set(layout.arrows.map(({ route }) => route)).size).toBe(25);
    for (const { route } of layout.arrows) {
      for (const [, x] of route.matchAll(/[MH]([\d.]+)/gu))
        expect(Number(x)).toBeLessThan(layout.width);
      for (const [, y] of route.matchAll(/[ V]([\d.]+)/gu))
        expect(Number(y)).toBeLessThan(layout.height);
    }
  });
});
