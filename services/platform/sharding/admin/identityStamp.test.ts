import { expect, it } from 'vitest';
import { unplanned } from '../shards/shardConfiguration.js';
import {
  isStampMismatch,
  stampFor,
  stampMismatch,
  stampRemover,
  withoutStamp,
  withStamp,
} from './identityStamp.js';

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

it('a relocated group refuses the stamp of its earlier epoch, and accepts no stamp', () => {
  const plan = { ...unplanned, epoch: 'old', identities: { a: { id: 'x', life: 0 } } };
  const request = Uint8Array.of(7);
  const both = [withStamp(stampFor(plan, 'a')!, request), request];
  const removeStamp = stampRemover('a', () => ({ plan, identity: { id: 'x' } }) as never);
  expect(both.map(removeStamp)).toEqual([request, request]);
  plan.epoch = 'new';
  expect(both.map(removeStamp)).toEqual([undefined, request]);
  expect(both.map((it) => withoutStamp(it))).toEqual([request, request]);
  expect([stampMismatch(), request].map(isStampMismatch)).toEqual([true, false]);
});

it('a request for a group without a planned id has no stamp', () => {
  expect(stampFor(unplanned, 'a')).toBeUndefined();
});
