import { describe, expect, it } from 'vitest';
import { checkLinearizable } from './checkLinearizable.js';
import type { Operation } from './operation.js';
import { runningSum, type SumInput, sum } from './runningSum.js';

const add = (value: number): SumInput => ({ type: 'add', value });
const read: SumInput = { type: 'read' };
const done = (input: SumInput, called: number, output?: number): Operation<SumInput, number> => ({
  client: 0,
  input,
  called,
  returned: called + 1,
  outcome: 'done',
  ...(output !== undefined && { output }),
});

describe('the model of a sum in a file', () => {
  it('starts at 0 and returns the current sum', () => {
    const history = [done(read, 0, 0), done(add(3), 2, 3), done(add(-1), 4, 2), done(read, 6, 2)];
    expect(checkLinearizable(history, sum)).toMatchObject({ order: [0, 1, 2, 3] });
    expect(checkLinearizable([...history, done(read, 8, 3)], sum)).toMatchObject({
      verdict: 'violated',
      stuckAt: [4],
    });
  });

  it('accepts additions without a result', () => {
    const history = [done(add(3), 0), done(add(4), 2), done(read, 4, 7)];
    expect(checkLinearizable(history, sum)).toMatchObject({ verdict: 'linearizable' });
  });

  it('stays cheap with many reads that never returned', () => {
    const open = Array.from(
      { length: 60 },
      (_, client): Operation<SumInput, number> => ({
        client,
        input: read,
        called: client,
        outcome: 'unknown',
      }),
    );
    const wrong = [done(add(1), 100, 1), done(read, 102, 5)];
    const verdict = checkLinearizable([...open, ...wrong], sum, { states: 100 });
    expect(verdict).toMatchObject({ verdict: 'violated', stuckAt: [61] });
  });
});

describe('the model of a running sum', () => {
  it('adds and returns the sum, and treats an undefined input as a read', () => {
    expect(runningSum.step(3, 2, 5)).toBe(5);
    expect(runningSum.step(3, 2, 4)).toBe(false);
    expect(runningSum.step(3, undefined, 3)).toBe(3);
    expect(runningSum.step(3, -4)).toBe(-1);
  });

  it('linearizes only the unknown additions that a read requires', () => {
    const history: Operation<number | undefined, number>[] = [];
    for (let i = 0; i < 30; i++) {
      history.push({ client: i, input: 2 ** i, called: i, outcome: 'unknown' });
    }
    const input = undefined;
    const times = { client: 0, called: 50, returned: 51, outcome: 'done' } as const;
    history.push({ ...times, input, output: 5 });
    expect(checkLinearizable(history, runningSum)).toMatchObject({ order: [0, 2, 30] });
  });
});
