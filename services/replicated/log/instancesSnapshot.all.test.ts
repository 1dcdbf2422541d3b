import { expect, it } from 'vitest';
import { retainedMegabytes } from '../../../actors/testSupport/nodeGarbage.fixture.js';
import { LineReader } from './instancesSnapshot.js';

it('a reader keeps nothing of chunks that end with a line', () => {
  const [reader, chunk] = [new LineReader(10, () => {}), new TextEncoder().encode('{}\n')];
  const retained = retainedMegabytes(() => {
    for (let n = 0; n < 200_000; n++) reader.push(chunk);
  });
  expect(retained).toBeLessThan(4);
  expect(reader.hasPartialLine).toBe(false);
});
