import { expect, it } from 'vitest';
import { workMeter } from '../../../platform/redis/protocol/workMeter.js';
import { LimitedStore } from '../../testSupport/limitedStore.fixture.js';

it('small changes of a long string copy nothing', () => {
  const store = new LimitedStore();
  for (const bit of [60_000_000, 60_000_008]) store.run(`SETBIT k ${bit} 1`);
  const before = workMeter.steps - workMeter.savedSteps;
  store.submit(
    store.batch(['SETBIT k 1 1', 'SETRANGE k 9 x', 'APPEND k y', 'BITFIELD k INCRBY u8 800 1']),
  );
  store.run(['EVAL', "for i = 1, 3 do redis.call('SETBIT', 'k', 20 + i, 1) end", '0']);
  store.run('SETBIT k 60001000 1');
  expect(workMeter.steps - workMeter.savedSteps - before).toBeLessThan(20_000);
});

it('a change of a long string reaches no earlier reply or snapshot, and can be rolled back', () => {
  const store = new LimitedStore();
  store.limits = { stepsMax: 50_000 };
  store.run('SETRANGE k 5000 a');
  const reply = store.reply('GET k');
  store.run('SETRANGE k 5000 b');
  const snapshot = store.group.snapshot();
  const bytes = Buffer.concat([...snapshot]);
  store.run('SETRANGE k 5000 c');
  store.run(['EVAL', "redis.call('SETRANGE', 'k', 5000, 'd') while true do end", '0']);
  expect(String.fromCharCode(reply.at(-1)!)).toBe('a');
  expect(Buffer.concat([...snapshot]).equals(bytes)).toBe(true);
  expect(store.run('GETRANGE k -1 -1')).toBe('c');
});
