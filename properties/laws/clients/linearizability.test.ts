/** Tests of the two linearizability invariants. */

import { describe, expect, it } from 'vitest';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { runningSum } from '../../../sim/linearizability/runningSum.js';
import type { Operation } from '../../../sim/run.js';
import { linearizability } from './linearizability.js';

type SumOperation = Operation<number, number>;

/** A completed command of client 1 that adds `input` and returns `output`. */
function add(input: number, output: number, called: number, returned: number): SumOperation {
  return { client: 1, kind: 'command', input, output, called, returned, outcome: 'done' };
}

function read(output: number, called: number, returned: number): SumOperation {
  return { client: 2, kind: 'query', input: undefined, output, called, returned, outcome: 'done' };
}

/** Returns what each of the two invariants reports for a history. */
function verdict(history: readonly SumOperation[], states = 1_000) {
  return linearizability(runningSum, { states }).map((law) => law.watch().ended!(history));
}

describe('Linearizability', () => {
  it('breaks when a read misses a write that completed before it began', () => {
    const [violated, undecided] = verdict([add(5, 5, 0, 10), read(0, 20, 30)]);
    expect(violated).toContain('0');
    expect(undecided).toBeUndefined();
  });

  it('breaks when a command is applied twice, or a rejected one is visible', () => {
    expect(verdict([add(5, 10, 0, 10)])[0]).toBeDefined();
    const refused: SumOperation = { ...add(5, 5, 0, 10), outcome: 'notDone' };
    expect(verdict([refused, read(5, 20, 30)])[0]).toBeDefined();
    expect(verdict([refused, read(0, 20, 30)])).toEqual([undefined, undefined]);
  });

  it('holds for overlapping operations in any order, and for unknown outcomes', () => {
    const unknown: SumOperation = {
      client: 3,
      kind: 'command',
      input: 2,
      called: 0,
      outcome: 'unknown',
    };
    const unansweredQuery: SumOperation = {
      client: 4,
      kind: 'query',
      input: undefined,
      called: 0,
      outcome: 'unknown',
    };
    const history = [add(5, 5, 0, 10), unansweredQuery, unknown, read(0, 5, 20), read(7, 30, 40)];
    const [law] = linearizability(runningSum);
    const watch = law!.watch();
    expect(watch.ended?.(history)).toBeUndefined();
    expect(watch.sometimes).toEqual({
      'a history was linearizable': 1,
      'operations overlapped': 1,
      'a result revealed an operation of unknown outcome': 1,
    });
  });

  it('needs no search if the log explains the history, and does not trust the log', () => {
    const check = (history: readonly SumOperation[], model = runningSum) => {
      const watches = linearizability(model, { states: 1 }).map((law) => law.watch());
      for (const [n, amount] of [3, 5].entries())
        watches[0]!.commandSeen!(n + 1, jsonCodec.encode(amount), 5);
      return watches.every((watch) => watch.ended!(history) === undefined);
    };
    const writes = [add(5, 8, 0, 10), add(3, 3, 0, 10)];
    expect(check([...writes, read(3, 0, 30)])).toBe(true);
    expect(check([...writes, read(3, 20, 30)])).toBe(false);
    expect(check([add(5, 8, 0, 1), add(3, 3, 2, 10)])).toBe(false);
    const sumByAmount = { ...runningSum, key: String };
    expect(check(writes, sumByAmount)).toBe(false);
    expect(check([add(5, 5, 0, 10), add(3, 3, 0, 10)], sumByAmount)).toBe(true);
  });

  it('reports an undecided check as a separate violation', () => {
    const many = [3, 5, 7, 11, 13, 17, 19, 23].map(
      (input): SumOperation => ({
        client: 3,
        kind: 'command',
        input,
        called: 0,
        outcome: 'unknown',
      }),
    );
    const [violated, undecided] = verdict([...many, read(62, 10, 20)], 10);
    expect(violated).toBeUndefined();
    expect(undecided).toContain('gave up');
    expect(linearizability(runningSum).map(({ name }) => name)).toEqual([
      'Linearizability',
      'Linearizability (undecided)',
    ]);
  });
});
