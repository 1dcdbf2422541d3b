/** For a longer search, run `npm run search -- --only store`. */
import { expect, it } from 'vitest';
import { drawn } from '../../../search/campaign.js';
import { storeSchedules } from './storeSchedules.js';
import { playStore } from './storeSearch.js';

it('keeps every type and its expiry through snapshots, moves, rollbacks and ceilings', () => {
  const causes = ['restore', 'move', 'rollback', 'ceiling'];
  const missed = new Set([
    ...['string', 'list', 'hash', 'set', 'zset', 'stream'].flatMap((type) =>
      causes.map((cause) => `an expiring ${type} saw a ${cause}`),
    ),
    'a move of the store took several chunks',
    'a key of the store expired',
  ]);
  const schedules = storeSchedules();
  for (let run = 0; run < 400 && missed.size > 0; run++) {
    const { violations, sometimes } = playStore(drawn(schedules, 1, run));
    expect(violations, `run ${run}`).toEqual([]);
    for (const situation of missed) if (sometimes[situation]! > 0) missed.delete(situation);
  }
  expect([...missed]).toEqual([]);
});
