/** Each check of the soak passes a correct run, and fails a faulty one. */
import { describe, expect, it } from 'vitest';
import type { AppendOutcome } from '../appending/appender.js';
import { Bank } from './bank.js';
import { type Payment, verifyStatement } from './customer.js';
import { copyOf, Journal, type JournalClient } from './journal.js';
import { Ledger } from './ledger.js';
import { Resources } from './resources.js';
import { Supervisor } from './supervisor.js';
import { hangMs, Timeline } from './timeline.js';

function setUp() {
  let nowMs = 0;
  const timeline = new Timeline(
    () => {},
    () => nowMs,
  );
  const pass = async (ms: number): Promise<void> => void (nowMs += ms);
  return { timeline, pass, found: () => timeline.violations.join('\n') };
}

describe('the ledger', () => {
  /** Adds four journals of a store that applies each append, whatever outcome it reports. */
  async function filled(type: AppendOutcome['type'] = 'done') {
    const { timeline, found, pass } = setUp();
    const values = new Map<string, string>();
    const client: JournalClient = {
      async append(key, tag) {
        values.set(key, tag).set(copyOf(key), tag);
        return { type, reason: '' };
      },
      async read(key) {
        if (!values.has(key)) await pass(hangMs);
        return values.get(key) ?? '';
      },
      remove: async (key) => void values.delete(key),
      keys: async () => [...values.keys()],
    };
    const ledger = new Ledger(timeline, 1);
    for (const key of ['first', 'second', 'retired', 'recent']) {
      const journal = new Journal(key, 'copied', client, timeline);
      await journal.append(client);
      await ledger.add(journal);
    }
    return { values, close: () => ledger.close(() => client.keys()).then(found, String) };
  }

  it('bounds the data, but keeps the oldest', async () => {
    const { values, close } = await filled();
    expect(['first', 'retired', 'recent'].filter((key) => values.has(key))).toEqual([
      'first',
      'recent',
    ]);
    expect(await close()).toBe('');
  });

  it.each([
    ['a write that is lost after its first check', 'first', '', 'acknowledged tags are present'],
    ['a repeated write', 'recent', 'recent.1;recent.1;', 'applied once'],
    ['a repeated message', 'recent-copy', 'recent.1;recent.1;', 'applied once'],
    ['a lost message', 'recent-copy', undefined, 'a message hangs'],
    ['a removed key that returns', 'retired', 'retired.1;', 'removed keys exist: retired'],
  ])('finds %s', async (_, key, value, line) => {
    const { values, close } = await filled();
    if (value === undefined) values.delete(key);
    else values.set(key, value);
    expect(await close()).toContain(line);
  });

  it('finds a key that has the value of another', async () => {
    const { values, close } = await filled();
    values.set('recent', values.get('first')!);
    expect(await close()).toContain('never sent there');
  });

  it('finds an applied write that was refused, and accepts an unknown one', async () => {
    expect(await (await filled('notDone')).close()).toContain('rejected appends are absent');
    expect(await (await filled('unknown')).close()).toBe('');
  });
});

describe('payments', () => {
  it('may be repeated at the bank only with their key, and need an order', () => {
    const { timeline, found } = setUp();
    const bank = new Bank(timeline);
    bank.order('ann', 10);
    expect([1, 2, 3].map(() => bank.charge('a', 'ann', 10).status)).toEqual([429, 200, 200]);
    expect(found()).toBe('');
    bank.charge('b', 'ann', 10);
    bank.charge('c', 'bob', 10);
    expect(found()).toMatch(/as b twice.*\n.*as c without an order/u);
  });

  it('may not share a key, since a real bank would drop the second', () => {
    const { timeline, found } = setUp();
    const bank = new Bank(timeline);
    for (const customer of ['ann', 'bob']) {
      bank.order(customer, 10);
      bank.charge('a', customer, 10);
    }
    expect(found()).toBe('10 cents of bob and 10 cents of ann share the key a');
  });

  it('must agree with the bank, the invoice and the account', () => {
    const paid = { cents: 10, isAcknowledged: true, order: { key: 'a', note: 'Receipt a' } };
    const verify = (payment: Payment, paidCents = 10, invoice = 'paid: Receipt a') =>
      verifyStatement([payment], { invoices: [invoice], paidCents }).join();
    expect(verify(paid)).toBe('');
    expect(verify({ cents: 10, isAcknowledged: false, order: {} }, 0, 'unpaid: ')).toBe('');
    expect(verify({ ...paid, isAcknowledged: false })).toContain('refused, but charged');
    expect(verify({ ...paid, order: {} })).toContain('never charged');
    expect(verify(paid, 10, 'paid: Receipt b')).toContain('instead of "paid: Receipt a"');
    for (const sum of [0, 20])
      expect(verify(paid, sum)).toBe(`the account has ${sum} instead of 10`);
  });
});

describe('the timeline', () => {
  it.each([
    ['all', 2_000, false],
    ['all', 2_001, true],
    [['call'], 2_000, false],
    [['charge', 'call of patient client 1'], 0, true],
  ] as const)(
    'judges a call that outlasts an excuse for %s by %i ms',
    async (kind, ms, isStall) => {
      const { timeline, pass, found } = setUp();
      await timeline.excusing('all', () => pass(60_000));
      await timeline.retry('call', 'a write', async () => {
        await timeline.excusing(kind, () => timeline.excusing(kind, () => pass(8_000)));
        await pass(ms);
      });
      expect(found().startsWith('stall')).toBe(isStall);
    },
  );

  it.each([
    [3_000, false],
    [3_001, true],
  ])('judges a charge that takes %i ms', async (ms, isStall) => {
    const { timeline, pass, found } = setUp();
    await timeline.retry('charge', 'an invoice', () => pass(ms));
    expect(found().startsWith('stall')).toBe(isStall);
  });

  it("reports the servers' states during a stall", async () => {
    const notes: string[] = [];
    let nowMs = 0;
    const timeline = new Timeline(
      (line) => void notes.push(line),
      () => nowMs,
    );
    for (const ms of [1_500, 6_000])
      await timeline.retry('call', 'a write', async () => {
        await timeline.sampleStates(async () => 'too early');
        nowMs += ms;
        await timeline.sampleStates(async () => `state at ${nowMs}`);
        nowMs++;
      });
    const reported = notes.filter((line) => line.startsWith('stalled'));
    expect(reported).toEqual(['stalled for 6000 ms: state at 7501']);
  });

  it('reports a fault that never took effect', () => {
    const { timeline, found } = setUp();
    timeline.count('move');
    timeline.requireSometimes(['move', 'freeze']);
    expect(found()).toBe('never happened: freeze');
  });

  it.each([
    [undefined, 0, true],
    [0, 1, true],
    [0, 0, false],
  ] as const)('expects the exit %s, and sees %i', async (expected, status, isReported) => {
    const { timeline, found } = setUp();
    const supervisor = new Supervisor('', timeline);
    const child = { ended: Promise.resolve(status), lastLines: () => '', kill: async () => {} };
    if (expected !== undefined) supervisor.expectExit(child, expected);
    await supervisor.watch('s1', child);
    expect(found().startsWith('unexpected exit of s1')).toBe(isReported);
  });
});

describe('resources', () => {
  function judge(resource: string, valueAt: (sample: number) => number, count = 240): string {
    const { timeline, found } = setUp();
    const resources = new Resources(timeline);
    for (let n = 0; n < count; n++) resources.record('s1', { [resource]: valueAt(n) });
    resources.judge();
    return found();
  }

  it.each([
    ['heapMB', 0.1],
    ['buffersMB', 0.3],
    ['residentMB', 1],
    ['openFiles', 0.1],
    ['sockets', 0.1],
    ['files', 0.1],
    ['diskMB', 1],
  ])('%s may warm up, but not leak %d for each fault', (resource, leak) => {
    expect(judge(resource, (n) => Math.min(n, 100) * leak + (n % 7))).toBe('');
    expect(judge(resource, (n) => n * leak + (n % 7))).toContain('does not level off');
  });

  it.each([
    ['sockets', 2],
    ['openFiles', 1],
  ])('%s may not leak %d for each round of faults', (resource, leak) => {
    const leakAt = (sample: number): number => leak * Math.floor(sample / 9);
    expect(judge(resource, (n) => leakAt(Math.min(n, 27)), 81)).toBe('');
    expect(judge(resource, leakAt, 81)).toContain('does not level off');
  });

  it('have a limit, even if they are level', () => {
    expect(judge('sockets', () => 500)).toContain('s1 has 500 sockets');
  });
});
