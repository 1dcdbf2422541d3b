/** The manual's table of cross-group commands must match `splitCommand`. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Request } from '../../platform/redis/protocol/request.js';
import type { RedisSession } from '../../platform/redis/session.js';
import { redisCommands } from '../redis/commands/commandTable.js';
import { storeCommandsByName } from '../store/commands/commandTable.js';
import { splitCommand } from './splitCommand.js';

const manual = readFileSync(
  new URL('../../../docs/2-guides/store/transactions.md', import.meta.url),
  'utf8',
);

/** Builds a request from its arguments. */
function requestOf(...words: readonly string[]): Request {
  const starts: number[] = [];
  const ends: number[] = [];
  for (const word of words) {
    starts.push(ends.at(-1) ?? 0);
    ends.push(starts.at(-1)! + word.length);
  }
  const bytes = new TextEncoder().encode(words.join(''));
  return { bytes, count: words.length, starts, ends } as unknown as Request;
}

it('lists in the manual which commands become transactions and which are rejected', () => {
  const groupOf = (slot: number) => (slot < 8_192 ? 'main' : 'main/2');
  const namesByCategory: Record<string, string[]> = { 'one transaction': [], '`-CROSSSLOT`': [] };
  for (const { name, keys, run } of redisCommands) {
    // No command with raw arguments can be split.
    if (typeof keys === 'function' || storeCommandsByName.get(name)?.operation) continue;
    const [first, last, step] = keys;
    if (first === 0 || first === last) continue;
    // `a` and `b` are in different groups.
    const request = requestOf(name, ...(step === 2 ? ['a', '1', 'b', '2'] : ['a', 'b']));
    const classify = (command: Uint8Array) => {
      const isSplit = splitCommand(command, groupOf) !== undefined;
      namesByCategory[isSplit ? 'one transaction' : '`-CROSSSLOT`']!.push(
        `\`${name.toUpperCase()}\``,
      );
    };
    const client = { transaction: undefined, watchedKeys: undefined };
    const frontEnd = { limits: { commandBytesMax: 1_000 } };
    run!(request, {
      client,
      frontEnd,
      execute: classify,
      query: classify,
    } as unknown as RedisSession);
  }
  for (const [category, names] of Object.entries(namesByCategory)) {
    const [, listed = ''] = manual.split(`\n| ${category}`)[1]!.split('\n')[0]!.split('|');
    expect(listed.trim().split(' ').toSorted(), category).toEqual(names.toSorted());
  }
});
