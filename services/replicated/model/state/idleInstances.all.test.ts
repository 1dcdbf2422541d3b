import { expect, it } from 'vitest';
import { retainedMegabytes } from '../../../../actors/testSupport/nodeGarbage.fixture.js';
import { IdleInstances, idleLengthMin } from './idleInstances.js';
import type { Instance } from './instance.js';

it('the queue of recent changes stays bounded after it was emptied at once', () => {
  const instanceOf = (address: string, length: number) =>
    ({ address, version: 1, text: 'x'.repeat(length), activities: [] }) as unknown as Instance;
  const [short, long] = [instanceOf('m/busy', 1), instanceOf('m/busy', idleLengthMin)];
  const oversized = instanceOf('m/oversized', 2 * idleLengthMin);
  const idle = new IdleInstances({
    get: (address) => (address === oversized.address ? oversized : short),
    substitute: () => {},
    sharedLabelOf: () => '',
    isFrozen: () => false,
  });
  idle.lengthMax = idleLengthMin;
  const growAndShrink = (count: number): void => {
    for (let n = 0; n < count; n++) {
      idle.change(short, long);
      idle.change(long, short);
    }
  };
  growAndShrink(10_000);
  idle.change(undefined, oversized);
  expect(retainedMegabytes(() => growAndShrink(2_000_000))).toBeLessThan(4);
  expect(idle.bytes).toBe(oversized.text.length);
});
