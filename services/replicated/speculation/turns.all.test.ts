import { describe, expect, it } from 'vitest';
import { slow } from '../../../properties/testSupport/sampling.js';
import { playTurns } from '../../../properties/testSupport/serverSearch/turnSearch.js';

describe.each(['timers', 'messages', 'children'] as const)('a backlog of %s', (work) => {
  it.each([1, 2])(
    'delays no call, read or repair for long, with %i groups',
    slow,
    async (groupCount) => {
      expect(await playTurns(1, { work, groupCount, stepMs: 15, isBusy: false })).toBeUndefined();
    },
  );

  it('advances beside busy clients whose events send messages', slow, async () => {
    const options = { work, groupCount: 1, stepMs: 8, isBusy: true, forwards: true };
    expect(await playTurns(1, options)).toBeUndefined();
  });

  it('advances beside busy clients', slow, async () => {
    expect(await playTurns(1, { work, groupCount: 2, stepMs: 15, isBusy: true })).toBeUndefined();
  });
});
