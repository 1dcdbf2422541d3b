import { expect, it } from 'vitest';
import { RollbackGroups } from '../../testSupport/rollbackGroups.fixture.js';
import type { ShardVerdict } from '../controlCommands.js';

it.each([
  { second: 'is open', losingGroups: ['b', 'c'], sum: 5 },
  { second: 'has ended', losingGroups: ['b'], sum: 0 },
])(
  'a shard gets an owner if one move is open, and the next, to a lost group, $second',
  ({ losingGroups, sum }) => {
    const cluster = new RollbackGroups(['a', 'b', 'c']);
    const send = cluster.send.bind(cluster);
    cluster.send = (name, request, done) =>
      send(name, request, (result) => {
        const isTaken = (result as ShardVerdict | undefined)?.verdict === 'taken';
        done(isTaken && losingGroups.includes(name) ? undefined : result);
      });
    cluster.add(0, 5);
    for (const group of ['b', 'c']) {
      cluster.move(0, group);
      cluster.clock.advance(50);
      expect(cluster.serversOf(0)).toEqual([group]);
    }
    cluster.group('c').stop();
    cluster.plan({ type: 'lose', groups: ['c'] });
    cluster.clock.advance(100);

    cluster.send = send;
    cluster.clock.advance(5_000);

    expect(cluster.add(0, 0)).toBe(sum);
  },
);
