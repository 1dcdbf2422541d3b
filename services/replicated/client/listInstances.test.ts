import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { shardCount, shardOfAddress } from '../model/state/shardMapping.js';
import { validateFilter } from '../reads/listing/listFilter.js';
import type { ScanQuery } from '../reads/listing/scanInstances.js';
import { summarize } from '../reads/listing/scanInstances.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { scriptedConnection } from '../testSupport/scriptedConnection.fixture.js';
import { countInstances, listInstances } from './listInstances.js';

const shards = Array.from({ length: shardCount }, (_, shard) => shard);
const counts = [{ machine: 'm', value: 'a', status: 'active', count: 2 }];
let nowMs = 0;
/** Time passes only in waits, which end at once. */
const clock = {
  monotonicMs: () => nowMs,
  schedule(ms: number, run: () => void) {
    nowMs += ms;
    queueMicrotask(run);
    return () => {};
  },
};
const count = (query: (scan: ScanQuery) => Promise<object>) =>
  countInstances({ query, clock } as never, {}, { timeoutMs: 1_000 });

it('a count adds up the pages of a group', async () => {
  const { total } = await count(async ({ after }) => ({
    shards,
    counts,
    next: after ? undefined : 'm/k',
  }));
  expect(total).toBe(4);
});

it('a count fails rather than omit a shard', async () => {
  await expect(count(() => Promise.reject(new Error('no leader')))).rejects.toThrow('no leader');
  await expect(count(async () => ({ shards: shards.slice(1), counts }))).rejects.toThrow(
    'serves shard 0',
  );
});

it('a page of large instances ends at its size limit', () => {
  const log = new InstancesLog(createMachine({ context: { text: 'x'.repeat(220_000) } }));
  for (const key of 'abcdef') log.send({ type: 'look' }, 0, key);
  expect(Object(log.instances.query({ scan: 'list' } as never)).next).toBe('m/e');
});

it('the timeout of a count covers all its pages', async () => {
  const endlessPages = async () => ({ shards, counts, next: `m/${(nowMs += 400)}` });
  await expect(count(endlessPages)).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' });
});

it.each([
  [{ prefix: 1 }, 'prefix'],
  [{ state: null }, 'state'],
  [{ state: 1 }, 'state'],
  [{ context: {} }, 'name a machine'],
  [{ machine: 'm', context: [] }, 'must be an object'],
  [{ machine: 'other' }, 'other'],
])('the filter %j is refused', (filter, problem) => {
  expect(() => validateFilter(filter as never, new Map([['m', {}]]))).toThrow(problem);
});

it.each([{}, { prefix: 'k' }, { state: 'a' }])(
  'a count of %j covers only the requested shards',
  (filter) => {
    const log = new InstancesLog(
      createMachine({ initial: 'a', states: { a: { on: { go: 'b' } }, b: {} } }),
    );
    for (const [key, type] of Object.entries({ k1: 'stay', k2: 'stay', k3: 'go' }))
      log.send({ type }, 0, key);
    expect(
      log.instances.query({ scan: 'count', shards: [shardOfAddress('m/k1')], ...filter } as never),
    ).toMatchObject({ counts: [{ value: 'a', count: 1 }] });
  },
);

it('a last page that is exactly full has no cursor', async () => {
  const query = async () => ({ shards, instances: [{ address: 'm/a' }] });
  expect((await listInstances({ query } as never, { limit: 1 })).next).toBeUndefined();
});

it('a local list reports a migration, and lets other work run between its scans', async () => {
  const { connection, pending, respond } = scriptedConnection();
  const page = listInstances(connection, { limit: 1 }, { consistency: 'local' });
  await new Promise(setImmediate);
  pending.query.shift()!.end({ shards, instances: [], isMigrating: true, next: 'm/a' });
  await new Promise(setImmediate);
  expect(pending.query).toEqual([]);
  await respond('query', { shards, instances: [] });
  expect(await page).toEqual({ states: [], isMigrating: true });
});

it('a count has its states in alphabetical order', () => {
  const { byState } = summarize(['b', 'c', 'a'].map((value) => ({ ...counts[0], value }) as never));
  expect(Object.keys(byState)).toEqual(['a', 'b', 'c']);
});
