import { describe, expect, it } from 'vitest';
import type { KvOperation } from './kvClients.js';
import { isWrite, parseRequest } from './kvCommands.js';
import { checkKvHistory, type KvCheckOptions } from './kvHistory.js';
import type { RespValue } from './respClient.js';

/** A connection, the times of call and return, the request, and its reply if there was one. */
type Row = readonly [number, number, number, string, RespValue?];

function verdictOf(rows: readonly Row[], options: Partial<KvCheckOptions> = {}): string {
  const history: KvOperation[] = [];
  for (const [connection, called, returned, input, output] of rows) {
    const commands = parseRequest(input);
    const isWatch = (other: KvOperation) =>
      other.connection === connection && other.input!.startsWith('WATCH');
    history.push({
      client: connection,
      connection,
      called,
      returned,
      input,
      commands,
      kind: commands.some(isWrite) ? 'command' : 'query',
      watches: input.startsWith('MULTI') ? history.filter(isWatch) : [],
      ...(output === undefined ? { outcome: 'unknown' } : { outcome: 'done', output }),
    });
  }
  return checkKvHistory(history, {
    isOrdered: true,
    hasSteadyClocks: true,
    settledMs: 5_000,
    lostKeys: new Map(),
    loggedTokens: new Map(['v1.', 'v2.'].map((token) => [token, undefined])),
    ...options,
  }).verdict;
}

describe('the check of a Redis history', () => {
  it('rejects a read that sees half of a transaction', () => {
    const write: Row = [0, 0, 9, 'MSET a v1. b v2.', 'OK'];
    expect(verdictOf([write, [1, 1, 2, 'MGET a b', ['v1.', 'v2.']]])).toBe('linearizable');
    expect(verdictOf([write, [1, 1, 2, 'MGET a b', ['v1.', null]]])).toBe('violated');
  });

  it('lets a write without a reply take effect once, but not twice', () => {
    const write: Row = [0, 0, 1, 'APPEND a v1.'];
    expect(verdictOf([write, [1, 5, 6, 'GET a', 'v1.']])).toBe('linearizable');
    expect(verdictOf([write, [1, 5, 6, 'GET a', 'v1.v1.']])).toBe('violated');
  });

  it('requires the order of a pipeline within a slot, and only there', () => {
    const rows = (key: string): Row[] => [
      [0, 0, 9, 'SET a v1.', 'OK'],
      [0, 0, 9, `SET ${key} v2.`, 'OK'],
      [1, 1, 2, `MGET a ${key}`, [null, 'v2.']],
    ];
    expect(verdictOf(rows('b'))).toBe('linearizable');
    expect(verdictOf(rows('{a}2'))).toBe('violated');
    expect(verdictOf(rows('{a}2'), { isOrdered: false })).toBe('linearizable');
  });

  it('rejects a commit after a watched, missing key was created and deleted', () => {
    const rows = (key: string): Row[] => [
      [0, 0, 1, 'WATCH a', 'OK'],
      [1, 2, 3, `SET ${key} v1.`, 'OK'],
      [1, 4, 5, `DEL ${key}`, 1],
      [0, 6, 7, 'MULTI; INCR n; EXEC', [1]],
    ];
    expect(verdictOf(rows('b'))).toBe('linearizable');
    expect(verdictOf(rows('a'))).toBe('violated');
  });

  it('rejects a key that expires early, returns, or outlives its expiry', () => {
    const set: Row = [0, 0, 1, 'SET t v1. PX 400', 'OK'];
    const gone: Row = [1, 450, 451, 'GET t', null];
    expect(verdictOf([set, gone])).toBe('linearizable');
    expect(verdictOf([set, [1, 100, 101, 'GET t', null]])).toBe('violated');
    expect(verdictOf([set, gone, [1, 460, 461, 'GET t', 'v1.']])).toBe('violated');
    expect(verdictOf([set, [1, 6_000, 6_001, 'GET t', 'v1.']])).toBe('violated');
  });

  it('rejects a listing that misses a key or repeats it', () => {
    const set: Row = [0, 0, 1, 'SET a v1.', 'OK'];
    expect(verdictOf([set, [1, 2, 3, 'KEYS *', ['a']]])).toBe('linearizable');
    expect(verdictOf([set, [1, 2, 3, 'KEYS *', []]])).toBe('violated');
    expect(verdictOf([set, [1, 2, 3, 'SCAN', ['a', 'a']]])).toBe('violated');
  });

  it('gives up once its searches together exceed the limit on work', () => {
    const writes = Array.from({ length: 4 }, (_, n): Row => [n, 0, 1, 'INCR n']);
    const rows: Row[] = [...writes, [9, 2, 3, 'GET n', '5']];
    expect(verdictOf(rows)).toBe('violated');
    expect(verdictOf(rows, { workMax: 100 })).toBe('undecided');
  });

  it('forgives only the keys of a lost group, and only after the loss', () => {
    const rows: Row[] = [
      [0, 0, 1, 'SET a v1.', 'OK'],
      [1, 2, 8, 'GET a', null],
    ];
    expect(verdictOf(rows, { lostKeys: new Map([['a', 5]]) })).toBe('linearizable');
    expect(verdictOf(rows, { lostKeys: new Map([['a', 9]]) })).toBe('violated');
    expect(verdictOf(rows, { lostKeys: new Map([['b', 5]]) })).toBe('violated');
  });
});
