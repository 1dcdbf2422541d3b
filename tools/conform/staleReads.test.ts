import { expect, it } from 'vitest';
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';
import { findStaleRead } from './staleReads.js';

function step(server: string, commitIndex: number, fields: object = {}): TraceLine {
  const line = { type: 'step', cluster: 'c', server, state: { commitIndex }, confirmedReads: [] };
  return { ...line, ...fields } as unknown as TraceLine;
}

const request = step('s1', 4, { event: 'ReadRequest', argument: 1 });
const confirmation = step('s1', 4, { confirmedReads: [{ read: 1, index: 4 }] });
const commit = step('s2', 5);

it('rejects a read that misses an entry which another server had committed before', () => {
  expect(findStaleRead([commit, request, confirmation])?.line).toBe(confirmation);
});

it('accepts a read that misses an entry which was committed meanwhile', () => {
  expect(findStaleRead([request, commit, confirmation])).toBeUndefined();
});
