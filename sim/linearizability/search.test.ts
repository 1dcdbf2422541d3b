import { describe, expect, it } from 'vitest';
import { kvHistory } from '../testSupport/kvHistory.js';
import { checkLinearizable } from './checkLinearizable.js';
import { kv } from './kv.js';
import type { Operation } from './operation.js';
import { type RegisterInput, type RegisterOutput, register } from './register.js';

/** Parses `type value called returned` lines, with `?` for unknown and `-` for notDone. */
function registerHistory(...lines: string[]): Operation<RegisterInput, RegisterOutput>[] {
  return lines.map((line) => {
    const [type, value, called, returned] = line.split(' ') as [string, string, string, string];
    const input = type === 'read' ? { type } : { type: 'write' as const, value };
    const times = { client: 0, input: input as RegisterInput, called: Number(called) };
    if (returned === '?') return { ...times, outcome: 'unknown' };
    if (returned === '-') return { ...times, outcome: 'notDone' };
    const output = type === 'read' ? { output: value } : {};
    return { ...times, ...output, returned: Number(returned), outcome: 'done' };
  });
}

function verdictOf(...lines: string[]): string {
  return checkLinearizable(registerHistory(...lines), register).verdict;
}

describe('a history', () => {
  it('is linearizable if it is empty', () => {
    expect(checkLinearizable([], register)).toEqual({ verdict: 'linearizable', order: [] });
  });

  it('is violated by a stale read', () => {
    expect(verdictOf('write a 0 1', 'write b 2 3', 'read a 4 5')).toBe('violated');
    expect(verdictOf('write a 0 1', 'write b 2 4', 'read a 4 5')).toBe('linearizable');
  });

  it('is violated by two reads that saw two overlapping writes in different orders', () => {
    const writes = ['write a 0 10', 'write b 0 10'];
    const first = ['read a 11 12', 'read b 13 14'];
    expect(verdictOf(...writes, ...first)).toBe('violated');
    expect(verdictOf(...writes, 'read a 1 2', 'read b 3 4')).toBe('linearizable');
    expect(verdictOf(...writes, 'read a 1 2', 'read b 3 4', 'read a 5 6')).toBe('violated');
  });

  it('lets an unknown operation take effect at any time after its call', () => {
    expect(verdictOf('write a 0 ?', 'write b 1 2', 'read b 3 4', 'read a 90 91')).toBe(
      'linearizable',
    );
    expect(verdictOf('read a 0 1', 'write a 2 ?')).toBe('violated');
    expect(verdictOf('write a 0 ?', 'read a 1 2', 'write b 3 4', 'read a 5 6')).toBe('violated');
  });

  it('never lets a notDone operation take effect', () => {
    expect(verdictOf('write a 0 -', 'read a 3 4')).toBe('violated');
  });

  it('treats operations that share an instant as concurrent', () => {
    expect(verdictOf('read a 5 5', 'write a 5 5')).toBe('linearizable');
    expect(verdictOf('read a 5 5', 'write a 6 6')).toBe('violated');
  });

  it('omits unknown operations from the order unless a result needs them', () => {
    const history = registerHistory('write a 0 ?', 'write b 0 ?', 'read b 1 2', 'read x 3 ?');
    expect(checkLinearizable(history, register)).toEqual({
      verdict: 'linearizable',
      order: [1, 2],
    });
  });

  it('reports the stuck operation, the longest order and the expected result', () => {
    const history = registerHistory('write a 0 1', 'write b 2 3', 'read a 4 5', 'read b 6 7');
    const verdict = checkLinearizable(history, register);
    expect(verdict).toMatchObject({ verdict: 'violated', key: '', longest: [0, 1], stuckAt: [2] });
    expect(verdict).toHaveProperty('explanation', expect.stringContaining('returned "a"'));
    expect(verdict).toHaveProperty('explanation', expect.stringContaining('it would be "b"'));
  });

  it('is rejected if an operation returned before it was called', () => {
    expect(() => verdictOf('write a 0 1', 'write b 3 2')).toThrow(/operation 1 .* at 2/u);
  });

  it('is undecided past the limit, unless another key is violated', () => {
    const size = { seed: 1, clients: 20, operations: 200, keys: 2 };
    const history = kvHistory(size);
    expect(checkLinearizable(history, kv, { states: 50 })).toEqual({
      verdict: 'undecided',
      states: 50,
    });
    const late = { client: 0, called: 1e6, returned: 1e6, outcome: 'done' } as const;
    const wrong = { ...late, input: { type: 'get', key: 'other' } as const, output: 'a' };
    expect(checkLinearizable([...history, wrong], kv, { states: 50 })).toMatchObject({
      verdict: 'violated',
      key: 'other',
    });
  });
});
