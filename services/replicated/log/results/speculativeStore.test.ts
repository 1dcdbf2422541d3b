import { expect, it } from 'vitest';
import { Dice } from '../../../../testSupport/runs/dice.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { SpeculativeStore } from './speculativeStore.js';

/** Creates, changes or removes a few instances. The seed determines which. */
function change(store: InstanceStore, seed: number) {
  const dice = new Dice(seed);
  for (let count = 0; count < 6; count++) {
    const address = `m/${dice.between(0, 5)}`;
    const instance = store.get(address);
    const { lastNumber } = store;
    const timers = dice.list(0, 2, (n) => ({
      id: undefined,
      dueMs: dice.between(0, 9),
      number: lastNumber + n + 1,
      event: null,
    }));
    if (dice.oneIn(3) && instance !== undefined) store.remove(instance);
    else put(store, address, { text: stateJson(count), timers, lastNumber: lastNumber + 2 });
  }
}

const summaryOf = (store: InstanceStore) => ({
  instanceCount: store.instanceCount,
  timerCount: store.timerCount,
  digest: store.digest,
  timer: store.earliestTimer()?.timer,
  isDue: store.hasDueTimer(2),
});

it('a view equals a real store that had the same changes, and leaves its base alone', () => {
  for (let seed = 0; seed < 50; seed++) {
    const [base, real] = [emptyStore(), emptyStore()];
    for (const store of [base, real]) change(store, seed);
    const [before, view] = [summaryOf(base), new SpeculativeStore(base)];
    for (const store of [view, real]) change(store, 100 + seed);
    expect(summaryOf(view)).toEqual(summaryOf(real));
    expect(summaryOf(base)).toEqual(before);
  }
});

it('the table of a view shows its changes and removals', () => {
  const base = emptyStore();
  for (const address of ['m/a', 'm/b']) put(base, address);
  const view = new SpeculativeStore(base);
  view.remove(view.get('m/a')!);
  const changed = put(view, 'm/b', { text: stateJson(1) });
  expect([...view.table.instances()]).toEqual([changed]);
});
