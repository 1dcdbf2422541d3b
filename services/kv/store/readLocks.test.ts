import { expect, it } from 'vitest';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';

it('a read lock blocks the queries of expiring keys, and no others', () => {
  const store = new LimitedStore();
  const codec = slotCodec.transactions!;
  const transaction = { from: '0', transaction: 1, floor: 0 };
  store.run('SET lease 1 PX 100');
  store.run('SET unlocked 1 PX 100');
  store.run('SET plain 1');
  const commands = [store.transaction(['GET lease', 'GET plain', 'GET missing'])];
  store.submit(codec.order({ order: 'hold', ...transaction, commands }));
  const read = () =>
    ['lease', 'unlocked', 'plain', 'missing'].map((key) => store.run(['GET', key]));
  const whileLocked = [expect.stringContaining('TRYAGAIN'), '1', '1', null];
  expect(read()).toEqual(whileLocked);
  store.group.restore([store.state]);
  expect(read()).toEqual(whileLocked);
  store.submit(codec.order({ order: 'end', ...transaction, isDone: true }));
  expect(read()).toEqual(['1', '1', '1', null]);
});
