/** Tests that the transaction checker accepts valid histories and names each anomaly. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import type { AnomalyName } from './anomaly.js';
import { checkTransactions } from './checkTransactions.js';
import type { ListStep, ListValue, Transaction } from './transaction.js';

/**
 * Builds a history of concurrent or sequential transactions. `x+1` appends 1 to x, `y=1,2` reads
 * [1, 2] from y, and a trailing `!` marks an aborted transaction.
 */
function history(isConcurrent: boolean, ...texts: readonly string[]): Transaction[] {
  return texts.map((text, client) => {
    const isAborted = text.endsWith('!');
    const words = text.replace('!', '').trim().split(' ');
    const steps = words.map((word): ListStep => {
      const [key, value] = word.split(/[+=]/u);
      return word.includes('+')
        ? { type: 'append', key: key!, value: Number(value) }
        : { type: 'read', key: key! };
    });
    const output = words.map((word) => {
      const [, values] = word.split('=');
      return values === undefined ? null : values.split(',').filter(Boolean).map(Number);
    });
    const [called, returned] = isConcurrent ? [0, 100] : [10 * client, 10 * client + 5];
    const outcome = isAborted ? 'notDone' : 'done';
    return { client, input: { steps }, output, called, returned, outcome };
  });
}

const anomalies: readonly [AnomalyName, readonly string[]][] = [
  ['internal inconsistency', ['x+1 x=']],
  ['aborted read', ['x+1 !', 'x=1']],
  ['intermediate read', ['x+1 x+2', 'x=1']],
  ['incompatible order', ['x+1', 'x+2', 'x=1,2', 'x=2,1']],
  ['incompatible order', ['x=9']],
  ['dirty write', ['x+1 y+1', 'x+2 y+2', 'x=1,2 y=2,1']],
  ['circular information flow', ['x+1 y=1', 'y+1 x=1']],
  ['lost update', ['x= x+1', 'x= x+2', 'x=1,2']],
  ['read skew', ['x+1 y+1', 'x=1 y=', 'y=1']],
  ['write skew', ['x= y+1', 'y= x+1', 'x=1 y=1']],
  ['long fork', ['x+1', 'y+1', 'x=1 y=', 'x= y=1']],
  ['anti-dependency cycle', ['x= y+1', 'y= z+1', 'z= x+1', 'x=1 y=1 z=1']],
];

describe('transactions', () => {
  it.each(anomalies)('are reported as %s: %j', (anomaly, texts) => {
    const verdict = checkTransactions(history(true, ...texts));
    expect(verdict).toMatchObject({ verdict: 'violated', anomaly });
  });

  it('must be visible to transactions that begin later', () => {
    const texts = ['x+1', 'x=', 'x=1'];
    expect(checkTransactions(history(true, ...texts)).verdict).toBe('strictlySerializable');
    expect(checkTransactions(history(false, ...texts))).toMatchObject({
      anomaly: 'stale read',
      explanation:
        'transaction 2 of client 1 comes first, since transaction 1 of client 0 appended to x ' +
        'what it did not see; but transaction 1 of client 0 comes first, since transaction 2 of ' +
        'client 1 began after it had ended',
    });
    expect(checkTransactions(history(false, 'x+1', 'x=')).verdict).toBe('violated');
    expect(checkTransactions(history(false, 'x=1', 'x+1'))).toMatchObject({
      anomaly: 'order against time',
    });
  });

  it('may stay invisible if their outcome is unknown', () => {
    const [first, ...rest] = history(false, 'x+1', 'x=', 'y+1 x= y=1');
    const open = { ...first!, outcome: 'unknown' as const };
    expect(checkTransactions([open, ...rest]).verdict).toBe('strictlySerializable');
    expect(checkTransactions([]).verdict).toBe('strictlySerializable');
  });

  it('that ran serially are accepted, however their calls overlap', slow, async () => {
    const step = fc.record({ isRead: fc.boolean(), key: fc.constantFrom('x', 'y', 'z') });
    const transaction = fc.record({
      steps: fc.array(step, { minLength: 1, maxLength: 4 }),
      early: fc.nat(50),
      late: fc.nat(50),
    });
    const property = fc.property(
      fc.array(transaction, { maxLength: 40, size: 'max' }),
      (planned) => {
        expect(checkTransactions(serialHistory(planned)).verdict).toBe('strictlySerializable');
      },
    );
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });

  it('are rejected if a read misses completed appends', slow, () => {
    const planned = Array.from({ length: 2_000 }, (_, i) => ({
      steps: [{ isRead: i % 2 === 0, key: 'xyz'[i % 3]! }],
      early: i % 30,
      late: i % 20,
    }));
    const good = serialHistory(planned);
    expect(checkTransactions(good).verdict).toBe('strictlySerializable');
    const withStaleRead = good.map((transaction, i) => {
      const [list] = transaction.output!;
      return i === 1_000 && list !== null
        ? { ...transaction, output: [list!.slice(0, -60)] }
        : transaction;
    });
    expect(checkTransactions(withStaleRead)).toMatchObject({ anomaly: 'stale read' });
  });
});

interface PlannedTransaction {
  readonly steps: readonly { readonly isRead: boolean; readonly key: string }[];
  readonly early: number;
  readonly late: number;
}

/** The history of a correct store that runs the transactions in order, one every 10 ms. */
function serialHistory(planned: readonly PlannedTransaction[]): Transaction[] {
  const lists = new Map<string, ListValue[]>();
  let value = 0;
  return planned.map(({ steps, early, late }, client) => {
    const executed = steps.map(({ isRead, key }) => {
      const list = lists.get(key) ?? [];
      if (isRead) return { step: { type: 'read', key } as const, answer: list };
      lists.set(key, [...list, ++value]);
      return { step: { type: 'append', key, value } as const, answer: null };
    });
    const input = { steps: executed.map(({ step }) => step) };
    const output = executed.map(({ answer }) => answer);
    const at = 10 * client;
    return { client, input, output, called: at - early, returned: at + late, outcome: 'done' };
  });
}
