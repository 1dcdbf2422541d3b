/** Round trips of pipelines that alternate between writes and reads. */
import { describe, expect, it } from 'vitest';
import { testFrontEnd } from '../redis/testClient.fixture.js';
import { MovingGroups } from './movingGroups.fixture.js';

const pairCount = 100;

/** Runs pairs of SET and `read` on a network where a round trip takes 2 ms of simulated time. */
function runPairs(groupCount: number, read: string) {
  const groups = new MovingGroups(['main', 'main/2'].slice(0, groupCount), () => 1);
  const client = testFrontEnd(groups.process()).connect();
  const pairs = Array.from({ length: pairCount }, (_, n) => `SET k v${n}\r\n${read}\r\n`);
  let replies = client.sendRaw(`${pairs.join('')}PING\r\n`);
  let roundTrips = 0;
  for (; !replies.endsWith('+PONG\r\n') && roundTrips < 1_000; roundTrips++) {
    groups.clock.advance(2);
    replies += client.tick();
  }
  expect(replies).not.toMatch(/^-/m);
  return { roundTrips, replies };
}

const readsOfKeys = ['GET', 'MGET', 'STRLEN', 'EXISTS', 'TOUCH', 'TYPE', 'TTL', 'GETEX']
  .map((name) => `${name} k`)
  .concat('GETRANGE k 0 -1', 'SUBSTR k 1 2');
const readsOfAllKeys = ['DBSIZE', 'RANDOMKEY', 'SCAN 0', 'CLUSTER COUNTKEYSINSLOT 1'];

describe('a read behind a write', () => {
  it.each([...readsOfKeys, ...readsOfAllKeys])('joins it in the log of one group: %s', (read) => {
    expect(runPairs(1, read).roundTrips).toBeLessThan(10);
  });

  it.each([...readsOfKeys, ...readsOfAllKeys])('joins it with several groups: %s', (read) => {
    expect(runPairs(2, read).roundTrips).toBeLessThan(10);
  });

  it.each([1, 2])('sees that write and no later one, with %d groups', (groupCount) => {
    const values = runPairs(groupCount, 'GETRANGE k 1 -1').replies.match(/^\d+/gm);
    expect(values).toEqual(Array.from({ length: pairCount }, (_, n) => String(n)));
  });

  it.each([
    [1, 'KEYS *'],
    [1, 'SCAN 0 COUNT 5000'],
    [2, 'KEYS *'],
  ])('waits if it is costly: %d, %s', (groupCount, read) => {
    expect(runPairs(groupCount, read).roundTrips).toBeGreaterThanOrEqual(pairCount);
  });
});
