import { describe, expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { slow } from '../../../../testSupport/sampling.js';
import { SpeculativeStore } from '../../log/results/speculativeStore.js';
import { limits } from '../../model/limits.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { lengthOf } from '../../model/state/outbox.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { mapEntriesLeftBy } from '../../testSupport/mapEntries.fixture.js';
import { allShardsBut, emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { MemoryGuard } from './memoryGuard.js';
import { MemoryLoans } from './memoryLoans.js';

const poolBytes = 10_000;

function createLender(count: number) {
  const [store, loans] = [new InstanceStore(), new MemoryLoans()];
  const addresses = Array.from({ length: count }, (_, n) => `m/${n}`);
  const text = '{"status":"active","value":"a","context":0}';
  for (const [number, address] of addresses.entries()) {
    const activities = [{ id: 'a', source: 'a', number }];
    store.change({ address, text, timers: [], activities, release: 1, lastNumber: count });
  }
  store.onChange = (address) => loans.settle(address, store);
  const limitBytes = store.heldBytes + poolBytes;
  const free = (): number => limitBytes - store.heldBytes;
  const grow = (address: string, work: string, bytes: number): boolean => {
    const before = store.get(address)!;
    const draft = { ...before, text: before.text + ' '.repeat(bytes), lastNumber: count };
    const isAdmitted = loans.admitStep({ work, address, store, freeBytes: free() }, draft, 0);
    if (isAdmitted) store.change(draft);
    return isAdmitted;
  };
  const attempt = (address: string, work: string): boolean =>
    loans.admitAttempt(
      { work, address, store, freeBytes: free() },
      store.get(address)!.activities[0]!,
    );
  return { store, loans, addresses, grow, attempt };
}

it('an instance whose account is used up can still do other work', () => {
  const { addresses, grow } = createLender(10);
  for (let round = 0; round < 20; round++) for (const it of addresses) grow(it, 'tick', 100);
  expect(addresses.filter((it) => grow(it, 'tick', 100))).toHaveLength(1);
  expect(addresses.filter((it) => grow(it, 'close', 10))).toEqual(addresses);
});

it('the loan of a removed child lasts until its output is delivered', () => {
  const { store, loans, grow } = createLender(2);
  grow('m/0', 'end', poolBytes);
  loans.onLargeOutput('m/0', 'm/parent');
  store.outbox.add(
    { from: 'm/0', to: 'm/parent', event: '', link: { kind: 'outcome', id: '' } },
    0,
  );
  store.remove(store.get('m/0')!);
  expect(loans.findBlockers(store)).toMatchObject([{ address: 'm/0', parent: 'm/parent' }]);
  expect(grow('m/1', 'end', poolBytes)).toBe(false);
  store.outbox.drop(() => true);
  expect([loans.findBlockers(store), grow('m/1', 'end', poolBytes)]).toEqual([[], true]);
});

it('attempts that do not end hold back only their own activity', () => {
  const { store, addresses, attempt } = createLender(limits.finishersMax + 1);
  const last = addresses.at(-1)!;
  expect(addresses.filter((address) => !attempt(address, 'poll'))).toEqual([last]);
  expect(attempt(last, 'ship')).toBe(true);
  store.remove(store.get(addresses[0]!)!);
  expect(attempt(last, 'poll')).toBe(true);
});

it('a few attempts of each worker report progress, and send a limited amount', () => {
  const { store, addresses } = createLender(limits.finishersMax + 1);
  const [loans, last] = [new MemoryLoans(), addresses.at(-1)!];
  const report = (address: string, worker = 'w1', sentBytes = 0): boolean => {
    const instance = store.get(address)!;
    const activity = { ...instance.activities[0]!, claim: { term: 1, token: 1, worker } };
    store.change({ ...instance, activities: [activity], lastNumber: store.lastNumber });
    return loans.admitProgress({ work: 'a', address, store, freeBytes: 0 }, activity, sentBytes);
  };
  expect(addresses.filter((address) => !report(address))).toEqual([last]);
  const sizes = [limits.stateLengthMax, 1, 0];
  expect(sizes.map((bytes) => report(last, 'w2', bytes))).toEqual([true, false, true]);
  store.change({
    ...store.get(last)!,
    address: 'm/new',
    activities: [{ id: 'a', source: 'a', number: 99 }],
    lastNumber: 99,
  });
  expect(report('m/new')).toBe(false);
  store.remove(store.get(addresses[0]!)!);
  expect(report('m/new')).toBe(true);
});

it('the late reports of a former leader leave the places of the current leader free', () => {
  const { store, addresses } = createLender(limits.finishersMax + 1);
  const [loans, last] = [new MemoryLoans(), addresses.at(-1)!];
  const report = (address: string, term: number): boolean => {
    const instance = store.get(address)!;
    const activity = { ...instance.activities[0]!, claim: { term, token: term } };
    store.change({ ...instance, activities: [activity], lastNumber: store.lastNumber });
    return loans.admitProgress({ work: 'a', address, store, freeBytes: 0 }, activity, 0);
  };
  expect(addresses.filter((address) => !report(address, 1))).toEqual([last]);
  expect(report(last, 2)).toBe(true);
});

describe('the guard of a group with a limit of 100,000 bytes', () => {
  const ending = versionCodeOf(
    createMachine({ initial: 'a', states: { a: {}, z: { type: 'final' } } }),
  );
  const { emitted: message } = new DraftedInstance(
    versionCodeOf(createMachine({ entry: sendToInstance('m', 'x', { type: 'go' }) })),
  ).draft;
  const instanceOf = (address: string, value = 'a', bytes = 0, status = 'active') => ({
    address,
    text: JSON.stringify({ status, value, context: 'x'.repeat(bytes) }),
    state: { status },
    timers: [],
    activities: [{ id: 'a', source: 'a', number: Number(address.slice(2)) }],
    emitted: [],
    release: 1,
    lastNumber: 9,
  });

  function startGuard(usedBytes: number, backlogBytes = 0) {
    const [store, onWait] = [new InstanceStore(), vi.fn()];
    Object.defineProperty(store, 'backlogBytes', { value: backlogBytes });
    for (const key of [1, 2]) store.change(instanceOf(`m/${key}`));
    const memory = { usedBytes, groupCountMax: 1, leastFreeBytes: 100_000 - usedBytes };
    const guard = new MemoryGuard({
      getMemory: () => memory,
      getStore: () => store,
      onWait,
    });
    const admits = (cause: string, draft: { address: string }) => {
      const stored = store.get(draft.address) ?? { ...instanceOf(draft.address), text: '' };
      const base = cause === 'outcome' ? { ...stored, activities: [] } : stored;
      try {
        guard.assertFits(draft as never, base, {
          store,
          isFromClient: cause === 'client',
          message: cause === 'child' ? ({ link: { kind: 'outcome' } } as never) : undefined,
          code: { versionCode: () => ending } as never,
        });
        return true;
      } catch (error) {
        expect(String(error)).toContain('above maxmemory');
        return false;
      }
    };
    return { guard, store, memory, onWait, admits };
  }

  it('lets a first finisher end although outputs wait for its parent', () => {
    const { guard, store, admits } = startGuard(150_000, 65_537);
    store.change({ ...instanceOf('m/2'), parent: { address: 'm/1', id: 'a' } });
    vi.spyOn(store, 'isServed').mockReturnValue(false);
    const other = { from: 'm/3', to: 'm/1', event: 'x'.repeat(300_000) };
    store.outbox.add(other, 0);
    expect(guard.awaitsParent('m/2', store)).toBe(false);
    store.outbox.add({ ...other, link: { kind: 'outcome', id: 'b' } }, 0);
    expect(guard.awaitsParent('m/2', store)).toBe(true);
    expect(admits('message', instanceOf('m/2', 'b', 50_000))).toBe(true);
    expect(guard.awaitsParent('m/2', store)).toBe(false);
  });

  it('gives the children of a first finisher one spare account, also in another group', () => {
    const [own, other, clock] = [startGuard(150_000), startGuard(150_000), new ManualClock()];
    const announce = vi.fn((wait) => other.guard.onLinkWait(wait));
    for (const { guard } of [own, other]) guard.lead(clock, announce);
    vi.spyOn(own.store, 'isServed').mockImplementation((address) => address !== 'm/5');
    const grows = ({ admits }: typeof own, key: number) =>
      admits('message', instanceOf(`m/${key}`, 'b', 50_000));
    const parent = instanceOf('m/1');
    const actors = [3, 4, 5].map((number) => ({ number, link: { address: `m/${number}` } }));
    own.store.change({ ...parent, text: JSON.stringify({ ...JSON.parse(parent.text), actors }) });
    for (const key of [3, 4, 5]) (key < 5 ? own : other).store.change(instanceOf(`m/${key}`));
    expect([grows(own, 1), grows(own, 3)]).toEqual([true, false]);
    expect([grows(other, 2), grows(other, 5)]).toEqual([true, false]);
    own.guard.reconcile();
    clock.advance(1_000);
    expect([2, 3, 4].map((key) => grows(own, key))).toEqual([false, true, false]);
    expect([grows(other, 5), announce.mock.calls.length]).toEqual([true, 1]);
    clock.advance(2_000);
    expect(announce).toHaveBeenCalledTimes(2);
    own.guard.reset();
    Object.assign(other.memory, { usedBytes: 0, leastFreeBytes: 100_000 });
    clock.advance(10_000);
    expect(clock.timers).toBe(0);
  });

  it('lets a first finisher start further rounds of children only while children end', () => {
    const { admits } = startGuard(150_000);
    const start = { ...message[0], event: 'x'.repeat(250_000), link: { kind: 'start' } };
    const round = { ...instanceOf('m/1'), emitted: [start, start] };
    const countRounds = (cause: string) =>
      Array.from({ length: 10 }).filter(() => admits(cause, round)).length;
    expect([countRounds('message'), countRounds('child')]).toEqual([5, 10]);
  });

  it('counts parked messages as a backlog, also in a speculation', () => {
    const store = new InstanceStore();
    store.outbox.park({ from: 'm/2', to: 'm/1', event: 'x'.repeat(1_000) }, 0);
    expect(new SpeculativeStore(store).backlogBytes).toBeGreaterThan(2_000);
  });

  it('keeps from clients what the rest of a migration will need', () => {
    const { guard, store, admits } = startGuard(99_000);
    Object.assign(store, { machinesVersion: 2, upgradedFrom: 1 });
    const adapted = { ...instanceOf('m/9', 'a', 20_000), release: 2 };
    for (let n = 0; n < 64; n++) guard.onAdapted(adapted as never, instanceOf('m/9'), store);
    const draft = instanceOf('m/1', 'b', 1_000);
    expect([admits('client', draft), admits('message', draft)]).toEqual([false, true]);
    store.upgradedFrom = 0;
    expect(admits('client', instanceOf('m/3'))).toBe(true);
  });

  it.each(['the borrower is removed', 'the shortage has ended', 'a new term begins'])(
    'starts no attempt after a large outcome, until %s',
    (cause) => {
      const { guard, store, memory, onWait } = startGuard(125_001);
      const lane = {};
      const admits = (address: string) =>
        guard.admitAttempt(lane, address, store.get(address)!.activities[0]!);
      store.change(instanceOf('m/3'));
      expect([guard.isBeyondReserve, admits('m/1')]).toEqual([true, true]);
      store.change(instanceOf('m/1', 'b', 30_000));
      expect([admits('m/2'), admits('m/3'), onWait.mock.calls.length]).toEqual([true, false, 1]);
      expect(new Set(guard.preferred(lane))).toEqual(new Set(['m/1', 'm/2']));
      if (cause === 'the borrower is removed') store.remove(store.get('m/1')!);
      else if (cause === 'a new term begins') guard.reset();
      else Object.assign(memory, { usedBytes: 125_000, leastFreeBytes: -25_000 });
      expect([admits('m/3'), guard.isBeyondReserve]).toEqual([true, memory.usedBytes > 125_000]);
    },
  );

  it('keeps its loans through a dip of the usage, while their steps are uncommitted', () => {
    const { guard, memory, admits } = startGuard(125_001);
    admits('message', instanceOf('m/1', 'b', 30_000));
    memory.leastFreeBytes += 100;
    expect(guard.isBeyondReserve).toBe(false);
    memory.leastFreeBytes -= 100;
    expect(admits('message', instanceOf('m/2', 'b', 30_000))).toBe(false);
  });

  it('estimates each migration from 64 of its own instances, and none within a version', () => {
    const { guard, store, admits } = startGuard(99_000);
    const admitsAfter = (count: number, release: number, bytes: number, upgradedFrom = 1) => {
      Object.assign(store, { machinesVersion: release, upgradedFrom });
      const adapted = { ...instanceOf('m/9', 'a', bytes), release };
      for (let n = 0; n < count; n++) guard.onAdapted(adapted as never, instanceOf('m/9'), store);
      return admits('client', instanceOf('m/3'));
    };
    expect([admitsAfter(63, 2, 2_000), admitsAfter(1, 2, 2_000)]).toEqual([true, false]);
    expect([admitsAfter(0, 2, 0, 2), admitsAfter(1, 3, 0)]).toEqual([true, true]);
  });

  it('counts the starts of children before they reach the outbox', () => {
    const { admits } = startGuard(100_000);
    const parent = { ...instanceOf('m/1'), emitted: [{ ...message[0], link: { kind: 'start' } }] };
    expect([admits('client', parent), admits('client', instanceOf('m/3'))]).toEqual([true, false]);
  });

  it('counts the messages of an outcome against the loan of its instance', () => {
    const { admits } = startGuard(150_000, 65_537);
    const grows = (bytes: number) => admits('message', instanceOf('m/1', 'b', bytes));
    const sending = {
      ...instanceOf('m/1'),
      emitted: [{ ...message[0], event: 'x'.repeat(2 ** 21) }],
    };
    expect([grows(30_000), admits('outcome', sending), grows(30_001)]).toEqual([true, true, false]);
  });

  const childOfFirst = { ...instanceOf('m/2'), parent: { address: 'm/1', id: 'a' } };
  const outcome = {
    from: 'm/2',
    to: 'm/1',
    event: '',
    link: { kind: 'outcome', id: 'a' },
  } as const;
  function endedChild(outputLength: number) {
    const state = { status: 'done', value: 'z', context: '', output: 'x'.repeat(outputLength) };
    return { ...instanceOf('m/2'), state, text: JSON.stringify(state) };
  }

  it.each([
    [10, true],
    [1_000, false],
  ])('ends a loan before an output of %i characters is delivered: %s', (length, isRepaid) => {
    const { store, admits } = startGuard(150_000);
    store.change(childOfFirst);
    admits('message', instanceOf('m/2', 'b', 50_000));
    admits('message', endedChild(length));
    store.outbox.add(outcome, 0);
    store.remove(store.get('m/2')!);
    expect(admits('message', instanceOf('m/1', 'b', 50_000))).toBe(isRepaid);
  });

  it.each([
    [125_000, 1, true],
    [125_001, 0, true],
    [125_001, 1, false],
  ])(
    'with %i bytes in use and outputs %i above a small backlog, ends a child: %s',
    (usedBytes, excess, isAdmitted) => {
      const { store, admits, onWait } = startGuard(usedBytes, 65_537);
      store.change(childOfFirst);
      store.setServed(allShardsBut('m/1'));
      const event = 'x'.repeat(limits.smallBacklogBytes / 2 - lengthOf(outcome) + excess);
      store.outbox.add({ ...outcome, event }, 0);
      expect(admits('client', endedChild(1_000))).toBe(isAdmitted);
      expect(onWait).toHaveBeenCalledTimes(Number(!isAdmitted));
    },
  );

  it('follows blockers from the first attempt on, until the leadership ends', () => {
    const [{ guard }, clock] = [startGuard(150_000), new ManualClock()];
    guard.lead(clock, () => {});
    guard.admitAttempt({}, 'm/1', instanceOf('m/1').activities[0]!);
    expect(clock.timers).toBe(1);
    guard.reset();
    guard.onLinkWait({ kind: 'linkWait', account: 'a', from: 'm/1', to: 'm/2', role: 'child' });
    expect([clock.timers, [...guard.preferred({})]]).toEqual([0, []]);
  });
});

describe('with 3,200 free bytes', () => {
  function setUp(count = 3) {
    const lender = createLender(count);
    const { store, loans } = lender;
    /** Asks for a step that only sends messages. */
    const borrow = (key: number, bytes: number, fields: object = {}): boolean => {
      const request = { work: 'a', address: `m/${key}`, store, freeBytes: 3_200, ...fields };
      return loans.admitStep(request, store.get(request.address)!, bytes);
    };
    return { ...lender, borrow, finishers: () => [...loans.preferred('a')] };
  }

  it('the second half of an account goes to finishers, which are preferred until they end', () => {
    const { borrow, finishers, store } = setUp();
    expect([borrow(0, 1_599), borrow(1, 1), finishers()]).toEqual([true, true, ['m/1']]);
    const ended = store.get('m/1')!;
    put(store, 'm/1', { ...ended, text: ended.text.replace('active', 'done') });
    expect(finishers()).toEqual([]);
  });

  it('a further finisher must leave some of the free memory', () => {
    const { borrow } = setUp();
    expect([borrow(0, 1_600), borrow(1, 1_600), borrow(1, 1_599)]).toEqual([true, false, true]);
  });

  it('a further finisher beyond the limit waits until another has ended', () => {
    const last = limits.finishersMax;
    const { borrow, store } = setUp(last + 1);
    for (let key = 0; key < last; key++) expect(borrow(key, key === 0 ? 1_600 : 1)).toBe(true);
    expect(borrow(last, 1)).toBe(false);
    const ended = store.get('m/1')!;
    put(store, 'm/1', { ...ended, text: ended.text.replace('active', 'done') });
    expect(borrow(last, 1)).toBe(true);
  });

  it('in a full account, the first finisher may owe 4 MiB, and another less than its share', () => {
    const { borrow } = setUp();
    expect([borrow(0, 1_600), borrow(1, 1), borrow(0, 2 ** 22 - 1_600)]).not.toContain(false);
    expect([borrow(0, 1), borrow(1, 98), borrow(1, 1)]).toEqual([false, true, false]);
  });

  it('a removal repays the messages of steps and of progress', () => {
    const { borrow, loans, store, finishers } = setUp();
    const running = { id: 'a', source: 'a', number: 0, claim: { term: 1, token: 1 } };
    borrow(0, 1_000);
    loans.admitProgress({ work: 'a', address: 'm/0', store, freeBytes: 0 }, running, 9_000);
    expect(loans.netBytes).toBe(10_000);
    store.remove(store.get('m/0')!);
    expect([borrow(1, 1_599), finishers()]).toEqual([true, []]);
  });

  it('an instance that shrinks repays that much, and its oldest debt first', () => {
    const { borrow, grow, store, finishers } = setUp();
    grow('m/0', 'a', 0);
    grow('m/0', 'b', 100);
    const smaller = store.get('m/0')!;
    grow('m/0', 'a', 100);
    put(store, 'm/0', smaller);
    borrow(1, 1_500);
    borrow(2, 1_500, { work: 'b' });
    expect(finishers()).toEqual(['m/1']);
  });

  it('a step that was never committed does not block its account', () => {
    const { borrow, loans, store } = setUp();
    const draft = { ...store.get('m/0')!, text: stateJson('x'.repeat(5_000)) };
    loans.admitStep({ work: 'a', address: 'm/new', store, freeBytes: 0 }, draft, 0);
    expect(borrow(1, 5_000)).toBe(false);
    store.reserveRevision();
    expect(borrow(1, 5_000)).toBe(true);
  });

  it('a new instance under the key of a removed child does not await its parent', () => {
    const { borrow, loans, store } = setUp();
    borrow(0, 5_000);
    loans.onLargeOutput('m/0', 'm/p');
    store.outbox.add({ from: 'm/0', to: 'm/p', event: '', link: { kind: 'outcome', id: '' } }, 0);
    store.remove(store.get('m/0')!);
    put(store, 'm/0');
    expect(loans.findBlockers(store)).toMatchObject([{ address: 'm/0', parent: undefined }]);
  });

  it.each([
    ['kinds of work', () => ({ work: {} }), 64],
    ['waits', (key: number) => ({ awaitedBy: [`${key}`] }), 1],
  ])('64 %s have accounts of their own beside a shared one', (_, fieldsOf, ending) => {
    const { borrow, loans, store, addresses } = setUp(66);
    expect(addresses.filter((__, key) => !borrow(key, 5_000, fieldsOf(key)))).toEqual(['m/65']);
    store.remove(store.get(`m/${ending}`)!);
    expect(new Set(loans.findBlockers(store).map(({ account }) => account)).size).toBe(64);
    expect(borrow(65, 5_000, fieldsOf(65))).toBe(true);
  });

  it('at most 50,000 borrowers are tracked', slow, () => {
    const { loans, store } = setUp();
    const draft = store.get('m/0')!;
    for (let n = 1; n <= 50_001; n++)
      loans.admitStep({ work: 'a', address: `b/${n}`, store, freeBytes: Infinity }, draft, 0);
    const before = loans.netBytes;
    for (const n of [50_000, 50_001]) loans.onSent(`b/${n}`, n);
    expect(loans.netBytes - before).toBe(50_000);
  });

  it('the progress of attempts that have ended takes no memory', () => {
    const request = { work: 'a', address: 'm/k', store: emptyStore(), freeBytes: 3_200 };
    const sizeAfter = (count: number) =>
      mapEntriesLeftBy(() => {
        const loans = new MemoryLoans();
        for (let number = 0; number < count; number++)
          loans.admitProgress(request, { number, claim: { token: 1 } } as never, 0);
      });
    expect(sizeAfter(5)).toBe(sizeAfter(1));
  });
});
