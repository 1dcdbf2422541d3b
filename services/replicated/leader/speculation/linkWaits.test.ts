import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { allShardsBut, emptyStore, put } from '../../testSupport/stores.fixture.js';
import { LinkWaits } from './linkWaits.js';

const waitFor = (to: string) =>
  ({ kind: 'linkWait', account: 'a', from: 'm/p', to, role: 'child' }) as const;

/** The group serves all instances but `m/far`. */
function setUp() {
  const [store, clock, announce] = [emptyStore(), new ManualClock(), vi.fn()];
  const blockers: { account: string; address: string; parent: string }[] = [];
  store.setServed(allShardsBut('m/far'));
  const waits = new LinkWaits({
    clock,
    announce,
    getStore: () => store,
    findBlockers: () => blockers,
  });
  waits.watch();
  return { store, waits, clock, announce, blockers };
}

it('a wait of another group counts at once, and for six seconds', () => {
  const { waits, clock } = setUp();
  waits.receive(waitFor('m/k'));
  const accounts = [0, 6_000, 100].map((ms) => (clock.advance(ms), waits.accountsAwaiting('m/k')));
  expect(accounts).toEqual([['a'], ['a'], []]);
});

it('a wait is announced whenever it begins, and then every two seconds', () => {
  const { clock, announce, blockers } = setUp();
  const countAfter = (ms: number) => (clock.advance(ms), announce.mock.calls.length);
  blockers.push({ account: 'a', address: 'm/k', parent: 'm/far' });
  expect([100, 1_999, 1].map(countAfter)).toEqual([1, 1, 2]);
  const blocker = blockers.pop()!;
  clock.advance(100);
  blockers.push(blocker);
  expect(countAfter(100)).toBe(3);
});

it('a group follows at most 4,096 waits, and its own first', () => {
  const { waits, clock, blockers } = setUp();
  for (let n = 0; n <= 4_096; n++) waits.receive(waitFor(`m/${n}`));
  expect(waits.awaitedAddresses).toHaveLength(4_096);
  blockers.push({ account: 'b', address: 'm/k', parent: 'm/far' });
  clock.advance(100);
  expect([waits.awaitedAddresses.length, waits.accountsAwaiting('m/far')]).toEqual([4_096, ['b']]);
});

it.each([
  ['running', ['m/0', 'm/1', 'm/far'], {}, true],
  ['paused', ['m/0', 'm/1'], { pause: { inbox: [] } }, false],
])('through a %s child, a wait reaches %j', (_, awaited, fields, isUrgent) => {
  const { store, waits, clock } = setUp();
  const awaiting = (address: string) => JSON.stringify({ actors: [{ link: { address } }] });
  put(store, 'm/0', { text: awaiting('m/1') });
  put(store, 'm/1', { text: awaiting('m/far'), ...fields });
  waits.receive(waitFor('m/0'));
  clock.advance(1_000);
  const link = { kind: 'outcome', id: '' } as const;
  expect(waits.awaitedAddresses).toEqual(awaited);
  expect(waits.isUrgentOutcome({ from: 'm/far', to: 'm/1', event: '', link })).toBe(isUrgent);
});
