/** Helpers for the tests of commands on collections. */
import { expect } from 'vitest';
import { type PlainReply, TestStore } from './testStore.fixture.js';

/** Commands, each with the reply of Redis 7.0. */
export type Transcript = readonly (readonly [command: string, reply: PlainReply])[];

export const wrongType = '-WRONGTYPE Operation against a key holding the wrong kind of value';

export function expectTranscript(transcript: Transcript, store = new TestStore()): void {
  expect(transcript.map(([command]) => [command, store.run(command)])).toEqual(transcript);
}

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

/** For each type, the command that gives a key the members `m0`, `m1` and so on. */
export const fillers = {
  hash: (key, count) => [['HSET', key, ...numbers(count).flatMap((n) => [`m${n}`, `v${n}`])]],
  list: (key, count) => [['RPUSH', key, ...numbers(count).map((n) => `m${n}`)]],
  set: (key, count) => [['SADD', key, ...numbers(count).map((n) => `m${n}`)]],
  zset: (key, count) => [['ZADD', key, ...numbers(count).flatMap((n) => [`${n}`, `m${n}`])]],
  stream: (key, count) => numbers(count).map((n) => ['XADD', key, `${n + 1}-0`, 'f', `m${n}`]),
} satisfies Record<string, (key: string, count: number) => string[][]>;

export type TypeName = keyof typeof fillers;
export const typeNames = Object.keys(fillers) as TypeName[];

export function fill(store: TestStore, type: TypeName, key: string, count: number): TestStore {
  for (const command of fillers[type](key, count)) store.run(command);
  return store;
}

/** Runs a scan to its end, and calls `between` after each call. Returns the pages. */
export function scanAll(store: TestStore, command: string, between = (): void => {}): string[][] {
  const pages: string[][] = [];
  let cursor = '0';
  do {
    const [next, page] = store.run(command.replace('@', cursor)) as [string, string[]];
    pages.push(page);
    cursor = next;
    between();
  } while (cursor !== '0');
  return pages;
}
