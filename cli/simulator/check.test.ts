import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CliError } from '../cliError.js';
import { type CheckOptions, check } from './check.js';

let folder = '';
let printed: string[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'check-'));
  printed = [];
  vi.spyOn(console, 'log').mockImplementation((line: string) => void printed.push(line));
});

afterEach(() => {
  process.exitCode = undefined;
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

const kv: CheckOptions = { model: 'kv' };

/** Runs the command. Returns its exit code, together with the message if it refuses. */
async function runCheck(path: string, options = kv): Promise<unknown> {
  try {
    await check(path, options);
    return process.exitCode;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return [error.exitCode, error.message];
  }
}

function fileOf(...operations: unknown[]): string {
  const path = join(folder, 'history.jsonl');
  writeFileSync(path, operations.map((operation) => `${JSON.stringify(operation)}\n`).join(''));
  return path;
}

const put = { type: 'put', key: 'x', value: 'a' };
const get = { type: 'get', key: 'x' };
const first = { client: 0, input: put, called: 0, returned: 1, outcome: 'done' };
const validRead = { client: 1, input: get, output: 'a', called: 2, returned: 3, outcome: 'done' };
const pending = { client: 2, input: put, called: 2, outcome: 'unknown' };

describe('raftchart check', () => {
  it.each<[string, CheckOptions['model'], object]>([
    ['input.value', 'register', { input: { type: 'write', value: 2 ** 53 } }],
    ['output', 'sum', { input: { type: 'read' }, output: -(2 ** 53) }],
    ['returned', 'kv', { returned: 1.8e18 }],
    [
      'output[0][1]',
      'transactions',
      { input: { steps: [{ type: 'read', key: 'x' }] }, output: [[2 ** 53 - 1, 2 ** 60]] },
    ],
  ])('refuses an integer that JSON would round in %s', async (field, model, fields) => {
    expect(await runCheck(fileOf({ ...first, ...fields }), { model })).toEqual([
      2,
      expect.stringContaining(`line 1: ${field} is beyond ±(2^53 - 1)`),
    ]);
  });

  it('exits with 0 for a linearizable history', async () => {
    expect(await runCheck(fileOf(first, pending, validRead), kv)).toBe(0);
    expect(printed).toEqual(['linearizable: 3 operations, 1 of them unknown']);
  });

  it('exits with 1 for a violation, and explains it', async () => {
    expect(await runCheck(fileOf(first, { ...validRead, output: null }), kv)).toBe(1);
    expect(printed[0]).toBe(
      'violated: Key "x": {"type":"get","key":"x"} of client 1 from 2 to 3 ms returned ' +
        'null. After the longest valid order (1 of 2 operations), it would be "a", and no ' +
        'operation that could still precede it explains its result.',
    );
    expect(printed.slice(1).join()).toMatch(/line 1: .*put.*cannot follow.*line 2: .*get/u);
  });

  it('exits with 2 and one line for an invalid history', async () => {
    const path = fileOf(first, { ...validRead, outcome: 'ok' });
    const message = 'outcome is "ok", and has to be one of done, notDone, unknown';
    const line = `${path}, line 2: ${message}; docs/internals/formats.md describes the format`;
    expect(await runCheck(path)).toEqual([2, line]);
    expect(printed).toEqual([]);
  });

  it('also reads a JSON array, and locates errors in it', async () => {
    const path = join(folder, 'list.json');
    const checkArray = (...operations: object[]) => {
      writeFileSync(path, JSON.stringify(operations, null, 2));
      return runCheck(path);
    };
    expect(await checkArray(first, validRead)).toBe(0);
    expect(await checkArray(first, { ...validRead, output: 'other' })).toBe(1);
    expect(printed.at(-1)).toMatch(/operation 2: /u);
    const [code, line] = (await checkArray(first, { ...validRead, outcome: 'ok' })) as [
      number,
      string,
    ];
    expect(code).toBe(2);
    expect(line).toMatch(/, line \d\d: \[1\]\.outcome is "ok", and has to be one of done/u);
    expect(await checkArray()).toEqual([2, expect.stringContaining('the history is empty')]);
  });

  it('exits with 2 for a missing or binary file', async () => {
    const missing = join(folder, 'none');
    const remedy = 'name a file that can be read';
    expect(await runCheck(missing)).toEqual([2, `${missing}: there is no such file; ${remedy}`]);
    expect(await runCheck(folder)).toEqual([2, `${folder}: it is a folder; ${remedy}`]);
    const bytes = join(folder, 'bytes');
    writeFileSync(bytes, new Uint8Array([0x68, 0xe4]));
    const line = `${bytes}: it is not text in UTF-8; save it as UTF-8`;
    expect(await runCheck(bytes)).toEqual([2, line]);
  });

  it('exits with 2 for a file that is too large, without reading it', async () => {
    const path = join(folder, 'large');
    writeFileSync(path, '');
    truncateSync(path, 2 ** 33);
    const line = `${path}: it has more than 268435456 bytes; give a part of it`;
    expect(await runCheck(path)).toEqual([2, line]);
  });

  it('exits with 3 if the check is undecided', async () => {
    expect(await runCheck(fileOf(first, validRead), { ...kv, states: 1 })).toBe(3);
    expect(printed[0]).toContain('undecided: gave up after 1 state;');
  });

  it('prints the verdict as JSON with --json', async () => {
    await runCheck(fileOf(first, validRead), { ...kv, json: true });
    expect(JSON.parse(printed[0]!)).toEqual({ verdict: 'linearizable', order: [0, 1] });
  });

  it('checks registers as well', async () => {
    const read = { ...validRead, input: { type: 'read' }, output: 1 };
    const write = { ...first, input: { type: 'write', value: 1 } };
    expect(await runCheck(fileOf(write, read), { model: 'register' })).toBe(0);
    expect(await runCheck(fileOf(write, { ...read, output: 2 }), { model: 'register' })).toBe(1);
  });

  it('checks transactions over lists, and names the anomaly', async () => {
    const append = { type: 'append', key: 'x', value: 1 };
    const steps = { ...first, input: { steps: [append] }, output: [null] };
    const read = { ...validRead, input: { steps: [{ type: 'read', key: 'x' }] }, output: [[1]] };
    const lists: CheckOptions = { model: 'transactions' };
    expect(await runCheck(fileOf(steps, read), lists)).toBe(0);
    expect(printed).toEqual(['strictly serializable: 2 transactions']);
    expect(await runCheck(fileOf(steps, { ...read, output: [[]] }), lists)).toBe(1);
    expect(printed.slice(1)).toEqual([
      'violated: stale read. Each of these comes before the next, and the last before the first:',
      '  ┌▶ transaction 2, client 1: read x []',
      '  │    ↓ it did not see what the next one appended to x',
      '  │  transaction 1, client 0: append 1 to x',
      '  │    ↓ it had ended before the first one began',
      '  └────┘',
    ]);
    const [code, line] = (await runCheck(fileOf({ ...read, output: [null] }), lists)) as any[];
    expect(code).toBe(2);
    expect(line).toContain('output[0] has to be a list, for a read');
  });

  it('checks the sums that the simulator writes', async () => {
    const add = { ...first, input: { type: 'add', value: 3 }, output: 3 };
    const read = { ...validRead, input: { type: 'read' }, output: 3 };
    expect(await runCheck(fileOf(add, read), { model: 'sum' })).toBe(0);
    expect(await runCheck(fileOf(add, { ...read, output: 4 }), { model: 'sum' })).toBe(1);
    expect(printed[1]).toContain('violated: {"type":"read"} of client 1 from 2 to 3 ms returned 4');
  });
});
