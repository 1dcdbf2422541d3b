import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { RoutingTable } from './routingTable.js';
import { ShardRouter } from './shardRouter.js';

it('hands a batch back unsent if its shards belong to several groups', () => {
  const routingTable = new RoutingTable({ defaultGroup: () => 'a' });
  routingTable.learnOwner(1, 'b');
  const [send, onRedirect] = [vi.fn(), vi.fn()];
  const router = new ShardRouter({
    routingTable,
    clock: new ManualClock(),
    timeoutMs: 1_000,
    send,
    runAcrossGroups: send,
    redirectOf: () => undefined,
  });
  router.route({ kind: 'execute', message: 'batch', shards: [0, 1], done() {}, onRedirect });
  expect(onRedirect).toHaveBeenCalledOnce();
  expect(send).not.toHaveBeenCalled();
});
