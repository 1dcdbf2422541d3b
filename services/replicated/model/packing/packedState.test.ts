import { expect, it } from 'vitest';
import { actorsIn } from './packedState.js';

it.each([
  ['an object', {}],
  ['a list of actors', { cast: { actors: [{ number: 9 }] } }],
  ['the text of one', { note: '"actors":[{"number":9}]}' }],
])('actorsIn finds only the actors of a state whose context is %s', (_, context) => {
  const state = { status: 'active', value: 'open', context };
  const actors = [{ number: 1, snapshot: { context } }];
  expect(actorsIn(JSON.stringify(state))).toEqual([]);
  expect(actorsIn(`${JSON.stringify({ ...state, actors, lastActor: 1 })} `)).toEqual(actors);
});
