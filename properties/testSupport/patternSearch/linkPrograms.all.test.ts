import { expect, it } from 'vitest';
import { playLinks } from './linkPrograms.js';

it('parents and children keep their invariants, and meet every outcome', async () => {
  const reached = new Set<string>();
  for (let seed = 1; seed <= 20; seed++)
    expect(await playLinks(seed, reached), `seed ${seed}`).toBeUndefined();
  const errors = ['INSTANCE_EXISTS', 'INSTANCE_FAILED', 'INSTANCE_FORGOTTEN'];
  const others = ['output', 'stopped', 'expired', 'cancelled', 'none', 'late', 'timely'];
  expect(reached).toEqual(new Set([...errors, ...others]));
});
