import { expect, it } from 'vitest';
import { retainedMegabytes } from '../../../../actors/testSupport/nodeGarbage.fixture.js';
import { SortedAddresses } from './instanceIndex.js';

it('keeps no memory for ranges of addresses that have been removed', () => {
  const set = new SortedAddresses();
  const retained = retainedMegabytes(() => {
    for (let first = 100_000; first < 160_000; first += 1_000) {
      const range = Array.from({ length: 1_000 }, (_, n) =>
        Buffer.alloc(40_000, `m/${first + n}`).toString('latin1'),
      );
      for (const address of range) set.add(address);
      for (const address of range) set.remove(address);
    }
  });
  expect(retained).toBeLessThan(3);
  expect([...set.from('')]).toEqual([]);
});

it('takes less than 40 bytes for an address, besides its text', () => {
  const set = new SortedAddresses();
  const addresses = Array.from({ length: 100_000 }, (_, n) => `m/${100_000 + n}`);
  const retained = retainedMegabytes(() => {
    for (const address of addresses) set.add(address);
  });
  expect(retained).toBeLessThan(4);
  expect([...set.from('')]).toEqual(addresses);
});
