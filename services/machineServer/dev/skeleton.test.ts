import { expect, it } from 'vitest';
import { createMachine, setup } from 'xstate';
import { definitionOf, replicate } from '../../replicated/replicate.js';
import { releaseOf, skeletonOf } from './skeleton.js';

it('keeps states, delays and children through JSON', () => {
  const parcel = createMachine({ initial: 'driving', states: { driving: {} } });
  const order = setup({ actors: { parcel } }).createMachine({
    initial: 'open',
    states: { open: { after: { 500: 'sent' } }, sent: { invoke: { id: 'box', src: 'parcel' } } },
  });
  const { newest } = definitionOf(replicate({ order }, { version: 3 })).releases;
  const stored = JSON.parse(JSON.stringify(skeletonOf(newest)));
  expect(stored).toMatchObject({
    version: 3,
    machines: {
      order: {
        config: { states: { open: { after: { 500: {} } }, sent: { invoke: [{ id: 'box' }] } } },
        actors: { parcel: { config: { initial: 'driving' } } },
      },
    },
  });
  expect(skeletonOf(releaseOf(stored, newest))).toEqual(stored);
});
