import { describe, expect, it } from 'vitest';
import { load, play, windows } from '../../testSupport/runs/busyRun.js';
import { slow } from '../../testSupport/sampling.js';
import { checkLinearizable } from '../linearizability/checkLinearizable.js';
import type { Operation } from '../linearizability/operation.js';
import { runningSum, type SumInput, sum } from '../linearizability/runningSum.js';
import { benign } from '../schedule.js';
import { parseHistory, sumHistoryText } from './historyFormat.js';
import type { HistoryModel } from './historySchema.js';
import { lineLimits } from './parseJson.js';

const put = { type: 'put', key: 'x', value: '1' };
const done = { client: 0, input: put, called: 1.5, returned: 2, outcome: 'done' };

/** Returns the error message for a file with `value` as its second line; empty if it is valid. */
function errorFor(value: unknown, model: HistoryModel = 'kv'): string {
  const line = typeof value === 'string' ? value : JSON.stringify(value);
  const write = { type: 'write', value: 1 };
  const first = {
    kv: done,
    register: { ...done, input: write },
    sum: { ...done, input: { type: 'add', value: 1 } },
    transactions: { ...done, input: { steps: [{ type: 'read', key: 'x' }] }, output: [[]] },
  };
  try {
    parseHistory(`${JSON.stringify(first[model])}\n${line}\n`, model, 'f');
    return '';
  } catch (error) {
    expect(error).toMatchObject({ name: 'BadInput' });
    return (error as Error).message;
  }
}

describe('a history file', () => {
  it('has one operation per line, with or without trailing newlines', () => {
    const append = '{"type":"append","key":"x","value":""}';
    const get = '{"type":"get","key":"x"}';
    const lines = [
      `{"client":0,"input":${JSON.stringify(put)},"called":1.5,"returned":2,"outcome":"done"}`,
      `{"client":1,"input":${get},"output":null,"called":1,"returned":2,"outcome":"done"}`,
      `{"client":1,"input":${append},"called":3,"outcome":"unknown"}`,
    ];
    for (const text of [lines.join('\n'), `${lines.join('\r\n')}\r\n\n`]) {
      const operations = lines.map((line): unknown => JSON.parse(line));
      expect(parseHistory(text, 'kv', 'f')).toEqual(operations);
    }
  });

  it('can contain register reads, writes and cas', () => {
    const inputs = [
      { input: { type: 'read' }, output: 3 },
      { input: { type: 'read', key: 'x' }, output: null },
      { input: { type: 'write', value: 'a' } },
      { input: { type: 'cas', expected: null, value: 2 }, output: false },
    ];
    const operations = inputs.map((input) => ({ ...done, ...input }));
    const text = operations.map((operation) => JSON.stringify(operation)).join('\n');
    expect(parseHistory(text, 'register', 'f')).toEqual(operations);
  });

  it('treats a null output as absent for operations without a result', () => {
    const text = JSON.stringify({ ...done, output: null });
    expect(parseHistory(text, 'kv', 'f')).toEqual([done]);
  });

  const get = { ...done, input: { type: 'get', key: 'x' } };
  it.each([
    ['{', 'f, line 2: invalid JSON: close brace expected, found the end'],
    [`\n${JSON.stringify(done)}`, 'f, line 2: the line is empty; remove it'],
    [[], 'f, line 2: the line is [], and has to be an object'],
    [{}, 'f, line 2: client is missing, and has to be a whole number from 0'],
    [{ ...done, client: -1 }, 'f, line 2: client is -1, and has to be a whole number from 0'],
    [{ ...done, client: 0.5 }, 'client is 0.5, and has to be a whole number from 0'],
    [{ ...done, retuned: 1 }, 'retuned is unknown; allowed: client, input, output'],
    [{ ...done, input: 1 }, 'input is 1, and has to be an object'],
    [{ ...done, input: {} }, 'input.type is missing, and has to be one of get, put, append'],
    [
      { ...done, input: { ...put, type: 'del' } },
      'input.type is "del", and has to be one of get, put, append',
    ],
    [{ ...done, input: { ...put, key: 1 } }, 'input.key is 1, and has to be a string'],
    [{ ...done, input: { ...put, ttl: 1 } }, 'input.ttl is unknown; allowed: type, key, value'],
    [{ ...done, called: '1' }, 'called is "1", and has to be a number'],
    [JSON.stringify(done).replace('1.5', '1e999'), 'called is Infinity, and has to be a number'],
    [{ ...done, outcome: 'ok' }, 'outcome is "ok", and has to be one of done, notDone, unknown'],
    [
      { ...done, returned: undefined },
      'returned is missing, and has to be a number from 1.5 (called) on, as the operation ' +
        'is done',
    ],
    [{ ...done, returned: 1 }, 'returned is 1, and has to be 1.5 (called) or more'],
    [{ ...done, output: '1' }, 'output is present, but a put has no result: leave it out'],
    [get, 'output is missing, and has to be a string, or null, as the get is done'],
    [{ ...get, output: 1 }, 'output is 1, and has to be a string, or null'],
  ])('is rejected for %j, with the location', (value, message) => {
    expect(errorFor(value)).toContain(message);
    expect(errorFor(value)).toMatch(/^f, line 2: \P{C}+$/u);
  });

  it('is rejected if a result has the type of another operation', () => {
    const cas = { ...done, input: { type: 'cas', expected: 1, value: 2 }, output: 1 };
    const casError = 'f, line 2: output is 1, and has to be true or false for a cas';
    expect(errorFor(cas, 'register')).toBe(casError);
    const read = { ...done, input: { type: 'read' }, output: true };
    expect(errorFor(read, 'register')).toContain(
      'output is true, and has to be a string, or a number',
    );
    expect(errorFor({ ...read, output: '3' }, 'sum')).toContain(
      'output is "3", and has to be a numb',
    );
  });

  it('is rejected if it is empty or a line is too long', () => {
    const empty = 'f, line 1: the history is empty; write one operation a line';
    for (const text of ['', '\n', ' \r\n'])
      expect(() => parseHistory(text, 'kv', 'f')).toThrow(empty);
    const long = `"${' '.repeat(lineLimits.length)}"`;
    expect(errorFor(long)).toContain(
      'line 2: the line has 1048578 characters, and may have at most',
    );
  });

  it('is rejected cleanly if it is malicious', slow, () => {
    expect(errorFor('{"__proto__":{},"client":0}')).not.toBe('');
    expect(errorFor({ ...done, input: { type: 'constructor' } })).toContain('input.type');
    expect(errorFor('['.repeat(100_000))).toContain('nested too deeply');
    expect(errorFor('['.repeat(100_000) + ']'.repeat(100_000))).toContain('has to be an object');
    expect(errorFor(`{"a\\n${'b'.repeat(2_000)}":1}`)).toContain('is missing');
    expect(errorFor({ ...done, ['a\n\u001b[31m'.repeat(1_000)]: 1 })).toMatch(
      /^f, line 2: \P{C}+$/u,
    );
  });
});

describe('the history of a run', () => {
  it('round-trips in the format of the model sum, with the same verdict', slow, () => {
    const reads = load.map(({ at, client }) => ({ at: at + 20, client: client + 4 }));
    const { history } = play({ ...benign(3, 2_000), load: [...load, ...reads], windows });
    const parsed = parseHistory(sumHistoryText(history), 'sum', 'f');
    expect(parsed.map(({ called, outcome }) => [called, outcome])).toEqual(
      history.map(({ called, outcome }) => [called, outcome]),
    );
    expect(new Set(parsed.map(({ outcome }) => outcome))).toContain('done');
    const { verdict } = checkLinearizable(parsed as Operation<SumInput, number>[], sum);
    expect(verdict).toBe('linearizable');
    expect(checkLinearizable(history as never[], runningSum).verdict).toBe(verdict);
  });

  it('omits the output and return time of pending operations', () => {
    const waiting = { client: 1, called: 3, outcome: 'unknown' } as const;
    const text = sumHistoryText([
      { ...waiting, kind: 'command', input: 7 },
      { ...waiting, kind: 'query', input: undefined },
    ]);
    expect(text.split('\n')).toEqual([
      '{"client":1,"input":{"type":"add","value":7},"called":3,"outcome":"unknown"}',
      '{"client":1,"input":{"type":"read"},"called":3,"outcome":"unknown"}',
      '',
    ]);
  });
});
