import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { exportShards, importShards } from './shardTransfer.js';

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return process.memoryUsage().heapUsed;
}

it('short states do not keep the chunks of their move on the heap', () => {
  const [source, target] = [new InstanceStore(), new InstanceStore()];
  source.idle.lengthMax = target.idle.lengthMax = 0;
  const fields = { timers: [], activities: [], release: 1, lastNumber: 0 };
  for (let n = 0; n < 1_000; n++) {
    const context = '€'.padEnd(20_000 * (n % 2));
    const text = JSON.stringify({ status: 'active', value: 'open', context });
    source.change({ ...fields, address: `m/${n}`, text });
  }
  const before = heapBytes();
  for (let shard = 0; shard < 256; shard++) {
    const request = { shards: { first: shard, last: shard }, from: undefined, bytesMax: 1e6 };
    importShards(target, exportShards(source, 1, request).piece, 1);
  }
  expect(heapBytes() - before).toBeLessThan(5e6);
  expect(target.instanceCount).toBe(source.instanceCount);
});
