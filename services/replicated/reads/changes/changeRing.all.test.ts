import { expect, it } from 'vitest';
import { retainedMegabytes } from '../../../../actors/testSupport/nodeGarbage.fixture.js';
import { ChangeRing } from './changeRing.js';

it('keeps no memory for the changes that it has dropped', () => {
  const ring = new ChangeRing();
  ring.lengthMax = 'm/k{}'.length;
  const retained = retainedMegabytes(() => {
    for (let version = 1; version <= 1_500_000; version++)
      ring.add({ address: 'm/k', version, text: '{}', emitted: [] });
  });
  expect(retained).toBeLessThan(4);
  expect(ring.size.changes).toBe(1);
});
