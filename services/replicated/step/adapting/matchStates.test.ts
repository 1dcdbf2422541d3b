import { expect, it } from 'vitest';
import { type AnyStateNode, createMachine } from 'xstate';
import { matchStates } from './matchStates.js';

const only = (key: string, state: object = {}) => ({ initial: key, states: { [key]: state } });
const nodesOf = (node: AnyStateNode): AnyStateNode[] => [
  node,
  ...Object.values<AnyStateNode>(node.states).flatMap(nodesOf),
];
const regions = (states: object) =>
  nodesOf(createMachine({ id: 'm', type: 'parallel', states } as never).root);

it('a state that gains parents continues, although other regions have states just like it', () => {
  const flat = { a: only('open'), b: only('open'), c: only('open') };
  const nested = regions({ ...flat, a: only('x', only('y', flat.a)) });
  const moved = [...matchStates(regions(flat), nested)].filter(([a, b]) => a.id !== b.id);
  expect(moved.flat().map(({ id }) => id)).toEqual(['m.a.x.y.open', 'm.a.open']);
});

it('of renamed regions and their parts, those with an id or a unique name continue', () => {
  const before = regions({ a: { id: 'kept' }, b: only('unique'), c: only('old') });
  const after = regions({ x: { id: 'kept' }, y: only('unique'), z: only('new') });
  const continued = [...matchStates(before, after).keys()];
  expect(continued.map(({ key }) => key)).toEqual(['m', 'x', 'unique']);
});
