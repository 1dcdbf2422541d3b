import { expect, it } from 'vitest';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';

const script = "local x = 0 for i = 1, 10000 do x = (x + i) % 7 end return redis.call('INCR', 'k')";
const call = ['EVAL', script, '1', 'k'];

it.each([3, 4, 8, 10, 20])('a batch of %i costly scripts repeats little work', (length) => {
  const store = new LimitedStore();
  const batch = store.batch(Array.from({ length }, () => call));
  store.submit(store.batch([call]));
  const { steps } = store.cost;
  store.submit(batch);
  expect(store.cost.steps / (length * steps)).toBeLessThan(1.2);
  expect(store.cost.blockSteps).toBeLessThan(650_000);
});

it('the leader recognizes scripts, also inside a batch or a transaction', () => {
  const store = new LimitedStore();
  const commands = [store.batch(['SET a 1']), store.batch([call]), store.transaction([call])];
  const idOf = (words: string[]) => store.group.scriptIdOf!(store.batch([words]));
  const id = idOf(['EVAL', script, '2', 'other', 'keys']);
  expect(commands.map((command) => store.group.scriptIdOf!(command))).toEqual([undefined, id, id]);
  expect(idOf(['EVAL', 'return 1', '1', 'k'])).not.toBe(id);
});
