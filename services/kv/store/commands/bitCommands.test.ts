/** The bit commands on long strings, and at the limits, which the comparison with Redis omits. */
import { expect, it } from 'vitest';
import { LimitedStore } from '../../testSupport/limitedStore.fixture.js';
import { plainReply } from '../../testSupport/testStore.fixture.js';
import { expectTranscript } from '../../testSupport/transcript.fixture.js';

const tooLong = '-ERR string exceeds maximum allowed size (proto-max-bulk-len)';

it('works on strings up to the longest, and reads zeros beyond', () => {
  expectTranscript([
    ['SETBIT a 67108863 1', 0],
    ['SETBIT a 67108864 1', tooLong],
    ['BITFIELD a SET u8 0 1 SET u2 67108863 0', tooLong],
    ['GETBIT a 4294967295', 0],
    ['BITFIELD_RO a GET u2 67108863 GET i64 4294967295', [2, 0]],
    ['BITPOS a 1', 67_108_863],
    ['BITOP NOT b a', 8_388_608],
    ['BITCOUNT b 3 -1 BIT', 67_108_860],
    ['BITPOS b 0 1 -2 BIT', -1],
  ]);
});

it('does not change a value that a snapshot or an earlier reply has', () => {
  const store = new LimitedStore();
  store.run('SETBIT a 80000 1');
  const [snapshot, before] = [store.group.snapshot(), store.state];
  const writes = ['SETBIT a 7 1', 'GET a', 'BITFIELD a INCRBY u8 0 1', 'GET a'];
  const replies = plainReply(store.submit(store.transaction(writes))) as string[];
  expect([replies[1]![0], replies[3]![0]]).toEqual(['\x01', '\x02']);
  expect(Buffer.concat([...snapshot]).equals(before)).toBe(true);
});
