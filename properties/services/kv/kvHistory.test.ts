import { describe, expect, it } from 'vitest';
import { historyOf, type Row } from '../../../testSupport/runs/history.fixture.js';
import { missingLabel, stringLabelOf } from './keyLabels.js';
import { checkKvHistory, type KvCheckOptions } from './kvHistory.js';

function verdictOf(rows: readonly Row[], options: Partial<KvCheckOptions> = {}): string {
  return checkKvHistory(historyOf(rows), {
    isOrdered: true,
    hasSteadyClocks: true,
    settledMs: 5_000,
    lostKeys: new Map(),
    loggedTokens: new Set(['v1.', 'v2.']),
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

  it.each(['a', '{a}2'])('requires that order of KEYS and FLUSHALL for the key %s', (key) => {
    const bothKeys: Row = [1, 0, 1, 'MGET a {a}2', [null, null]];
    const set: Row = [0, 2, 9, `SET ${key} v1.`, 'OK'];
    const flush: Row = [0, 2, 9, 'FLUSHALL', 'OK'];
    const reordered: Row[][] = [
      [set, [0, 2, 9, 'KEYS *', []]],
      [[0, 2, 9, 'KEYS *', [key]], set],
      [set, flush, [1, 10, 11, `GET ${key}`, 'v1.']],
      [flush, set, [1, 10, 11, `GET ${key}`, null]],
    ];
    for (const rows of reordered) {
      expect(verdictOf([bothKeys, ...rows])).toBe('violated');
      expect(verdictOf([bothKeys, ...rows], { isOrdered: false })).toBe('linearizable');
    }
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

  it('lets a key expire during a transaction, unless it is seen beside the writes', () => {
    const rows = (read: Row): Row[] => [
      [0, 0, 1, 'SET t v1. PX 400', 'OK'],
      [0, 100, 500, 'MULTI; GET t; INCR n; EXEC', [null, 1]],
      read,
    ];
    expect(verdictOf(rows([1, 200, 201, 'GET n', '1']))).toBe('linearizable');
    expect(verdictOf(rows([1, 200, 201, 'MGET t n', ['v1.', '1']]))).toBe('violated');
    expect(verdictOf(rows([1, 50, 51, 'GET t', null]))).toBe('violated');
  });

  it('rejects a listing that misses a key or repeats it', () => {
    const set: Row = [0, 0, 1, 'SET a v1.', 'OK'];
    expect(verdictOf([set, [1, 2, 3, 'KEYS *', ['a']]])).toBe('linearizable');
    expect(verdictOf([set, [1, 2, 3, 'KEYS *', []]])).toBe('violated');
    expect(verdictOf([set, [1, 2, 3, 'SCAN', ['a', 'a']]])).toBe('violated');
  });

  it('accepts the members of a set in any order, but not the elements of a list', () => {
    const rows = (add: string, read: string): Row[] => [
      [0, 0, 1, `${add} k v1. v2.`, 2],
      [1, 2, 3, read, ['v2.', 'v1.']],
    ];
    expect(verdictOf(rows('SADD', 'SMEMBERS k'))).toBe('linearizable');
    expect(verdictOf(rows('RPUSH', 'LRANGE k 0 -1'))).toBe('violated');
  });

  it('lets an element vanish only by a blocking pop without a reply', () => {
    const rows = (pop: Row): Row[] => [[0, 0, 1, 'RPUSH q v1.', 1], pop, [0, 8, 9, 'LLEN q', 0]];
    expect(verdictOf(rows([1, 0, 5, 'BLPOP q 1']))).toBe('linearizable');
    expect(verdictOf(rows([1, 0, 5, 'BLPOP q 1', null]))).toBe('violated');
  });

  it('lets the pop of a closed connection put its element back, once', () => {
    const rows = (length: number): Row[] => [
      [0, 0, 1, 'RPUSH q v1.', 1],
      [1, 2, 3, 'BLPOP q 0'],
      [0, 4, 5, 'LLEN q', 0],
      [0, 6, 7, 'LLEN q', length],
    ];
    expect(verdictOf(rows(1))).toBe('linearizable');
    expect(verdictOf(rows(2))).toBe('violated');
  });

  it('rejects a blocking pop that passes over a key with elements', () => {
    const rows = (keys: string): Row[] => [
      [0, 0, 1, 'MULTI; RPUSH a v1.; RPUSH b v2.; EXEC', [1, 1]],
      [1, 2, 3, `BLPOP ${keys} 0`, ['b', 'v2.']],
    ];
    expect(verdictOf(rows('b a'))).toBe('linearizable');
    expect(verdictOf(rows('a b'))).toBe('violated');
  });

  it('gives up once its search exceeds the limit on work', () => {
    const writes = Array.from({ length: 4 }, (_, n): Row => [n, 0, 1, 'INCR n']);
    const rows: Row[] = [...writes, [9, 2, 3, 'GET n', '5']];
    expect(verdictOf(rows)).toBe('violated');
    expect(verdictOf(rows, { workMax: 5 })).toBe('undecided');
  });

  it('follows the logs if an aborted EXEC without a reply could have made a change', () => {
    const rows: Row[] = [
      [0, 0, 1, 'WATCH a', 'OK'],
      [0, 2, 3, 'MULTI; DEL a; EXEC'],
      [1, 4, 6, 'SET a v1.', 'OK'],
      [2, 7, 8, 'DEL a'],
      [1, 10, 11, 'GET a', null],
    ];
    const commits = [
      { atMs: 5, changes: [{ part: 'a', label: stringLabelOf('v1.') }] },
      { atMs: 9, changes: [{ part: 'a', label: missingLabel }] },
    ];
    expect(verdictOf(rows, { commits, workMax: 0 })).toBe('linearizable');
    expect(verdictOf(rows.toSpliced(3, 1), { commits })).toBe('violated');
  });

  it('lets a WATCH follow a change that its own connection could also have made', () => {
    const rows: Row[] = [
      [1, 0, 9, 'FLUSHALL', 'OK'],
      [0, 1, 3, 'SET a v1.', 'OK'],
      [0, 4, 7, 'WATCH a', 'OK'],
      [0, 4, 8, 'FLUSHALL', 'OK'],
      [0, 10, 11, 'MULTI; GET a; EXEC', [null]],
    ];
    const commits = [
      { atMs: 2, changes: [{ part: 'a', label: stringLabelOf('v1.') }] },
      { atMs: 6, changes: [{ part: 'a', label: missingLabel }] },
    ];
    expect(verdictOf(rows, { commits, workMax: 0 })).toBe('linearizable');
    expect(verdictOf(rows.slice(1), { commits })).toBe('violated');
  });

  it('lets a key expire before a concurrent PEXPIRE that repeats its time to live', () => {
    const rows: Row[] = [
      [0, 0, 1, 'SET t v1. PX 100', 'OK'],
      [1, 80, 120, 'PEXPIRE t 100', 1],
      [0, 95, 110, 'APPEND t v2.', 3],
    ];
    const expiring = (value: string) => JSON.stringify(['string', 100, [value]]);
    const labels = { 1: expiring('v1.'), 101: missingLabel, 105: stringLabelOf('v2.') };
    const commits = Object.entries({ ...labels, 115: expiring('v2.') }).map(([ms, label]) => ({
      atMs: Number(ms),
      changes: [{ part: 't', label }],
    }));
    expect(verdictOf(rows, { commits, workMax: 0 })).toBe('linearizable');
    expect(verdictOf(rows.with(1, [1, 80, 90, 'PEXPIRE t 100', 1]), { commits })).toBe('violated');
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
