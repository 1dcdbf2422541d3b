import { expect, it } from 'vitest';
import { server } from '../../machines/server.js';
import { transitionsByEvent } from '../../machines/xstate/xstateInternals.js';
import { isWithin, serverChartLayout } from './chartLayout.js';

type StateNode = (typeof server.root.states)[string];

const descendants = (node: StateNode): StateNode[] =>
  Object.values(node.states).flatMap((child) => [child, ...descendants(child)]);
const states = descendants(server.root);
const pathOf = ({ path }: { readonly path: readonly string[] }) => path.join('.');

it('draws exactly the states of the server’s machine', () => {
  expect(serverChartLayout.states.map(({ path }) => path).sort()).toEqual(
    states.map(pathOf).sort(),
  );
});

it('draws every change of state of the server’s machine, and no other', () => {
  const changes = states.flatMap((state) =>
    [...(state.always ?? []), ...[...transitionsByEvent(state)].flatMap(([, list]) => list)]
      .flatMap(({ target = [] }) => target.map(pathOf))
      .map((to) => ({ from: pathOf(state), to }))
      .filter(({ from, to }) => from !== to),
  );
  type Change = (typeof changes)[number];
  const shows = (arrow: Change, { from, to }: Change) =>
    arrow.to === to && isWithin(from, arrow.from);
  const { arrows } = serverChartLayout;
  expect(changes.filter((change) => !arrows.some((arrow) => shows(arrow, change)))).toEqual([]);
  expect(arrows.filter((arrow) => !changes.some((change) => shows(arrow, change)))).toEqual([]);
});
