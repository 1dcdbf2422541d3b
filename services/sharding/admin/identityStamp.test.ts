import { expect, it } from 'vitest';
import { unplanned } from '../shards/shardConfiguration.js';
import { stampFor, stampRemover, withStamp } from './identityStamp.js';

it.each([
  ['the planned id', true, { identity: { id: 'x' } }],
  ['another id', false, { identity: { id: 'y' } }],
  ['an empty folder', false, {}],
  ['an id that its recovery has lost', true, { recovery: {} }],
])('a group with %s accepts a stamped request: %s', (_, isAccepted, status) => {
  const stamp = stampFor({ ...unplanned, identities: { a: { id: 'x', life: 0 } } }, 'a')!;
  const request = Uint8Array.of(7);
  const removeStamp = stampRemover('a', () => ({ plan: unplanned, ...status }) as never);
  expect(removeStamp(withStamp(stamp, request))).toEqual(isAccepted ? request : undefined);
});
