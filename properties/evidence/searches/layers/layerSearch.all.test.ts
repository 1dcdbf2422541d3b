/** For a longer search, run `npm run search -- --only layers`. */
import { expect, it } from 'vitest';
import { drawn } from '../../../search/campaign.js';
import { layerSearch, type WorkloadName } from './layerSearch.js';

/** For each workload: the least number of runs, and the situations that its runs must reach. */
const required: readonly (readonly [WorkloadName, number, readonly string[]])[] = [
  [
    'moves',
    200,
    [
      'a shard moved to another group',
      'a shard returned to an earlier owner',
      'two moves were under way at once',
      'all moves ended after the faults',
      'all shards reached their planned owners',
      'operations overlapped',
      'a result revealed an operation of unknown outcome',
      'a restored twin applied an entry',
    ],
  ],
  [
    'transactions',
    200,
    [
      'a lock hid a part of a committed transaction',
      'a transaction was done in several groups',
      'a transaction was not done',
      'a history of transactions was strictly serializable',
      'several transactions were carried out as one',
      'several groups were read without their logs',
      'and that took more than one attempt',
    ],
  ],
  [
    'client',
    40,
    ['commands shared a batch', 'a lost group was given up, and its shards got new owners'],
  ],
  [
    'admin',
    15,
    ['shards cancel ended as done', 'shards leave ended as done', 'shards move ended as failed'],
  ],
  ['losses', 4, ['a recovered group served again']],
  ['forwarding', 40, ['a snapshot was installed', 'a write had an unknown outcome']],
  ['routing', 20, ['a transaction on several slots committed', 'a push woke a blocked pop']],
  [
    'actors',
    20,
    ['a timer moved to another group', 'an instance moved while its message was in flight'],
  ],
];

it.each(required)(
  'short runs of %s keep the invariants, and exercise them',
  (name, runsMin, situations) => {
    const search = layerSearch([name]);
    const missed = new Set(situations);
    for (let run = 0; run < runsMin || (run < 400 && missed.size > 0); run++) {
      const { violations, sometimes } = search.play(drawn(search.schedules, 1, run));
      expect(violations, `run ${run}`).toEqual([]);
      for (const situation of missed) if (sometimes[situation]! > 0) missed.delete(situation);
    }
    expect([...missed]).toEqual([]);
  },
);

it('a short run replays from its JSON', () => {
  const search = layerSearch();
  for (let run = 0; run < 20; run++) {
    const testCase = drawn(search.schedules, 2, run);
    const saved = JSON.stringify(testCase);
    expect(search.play(JSON.parse(saved)).digest, `run ${run}`).toBe(search.play(testCase).digest);
  }
});
