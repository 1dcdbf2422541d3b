/** Checks and draws that the workloads of this folder share. */
import {
  type ShardRange,
  type Shards,
} from '../../../../services/sharding/shardable/shardRanges.js';
import { checkEqual } from '../../actorSearch/clientWorld.js';
import { ManualClock } from '../../manualClock.js';
import { type Dice } from '../../runs/dice.js';

/** Compares two values as JSON, so that a missing field equals an undefined one. */
export function checkSame(what: string, actual: unknown, expected: unknown): void {
  const [left, right] = [JSON.stringify([actual]), JSON.stringify([expected])];
  if (left !== right) checkEqual(what, JSON.parse(left)[0], JSON.parse(right)[0]);
}

/** Compares only the fields that `expected` has. */
export function checkFields(what: string, actual: any, expected: object): void {
  const fields = Object.keys(expected).map((name) => [name, actual?.[name]]);
  checkSame(what, Object.fromEntries(fields), expected);
}

/** Starts an operation that must call back once within `ms`. Returns the callback's arguments. */
export function complete<A extends unknown[]>(
  clock: ManualClock,
  ms: number,
  start: (done: (...results: A) => void) => void,
): A {
  const calls: A[] = [];
  start((...results) => void calls.push(results));
  clock.advance(ms);
  checkSame('the number of outcomes of one operation', calls.length, 1);
  return calls[0]!;
}

/** Returns the result of `run`, or what it throws. */
export function attempt(run: () => unknown): any {
  try {
    return run();
  } catch (error) {
    return error;
  }
}

export function numbersBelow(count: number): number[] {
  return Array.from({ length: count }, (_, number) => number);
}

export function shardsIn(ranges: readonly Shards[]): number[] {
  return ranges.flatMap(({ first, last }) => numbersBelow(last - first + 1).map((n) => first + n));
}

/** Returns the group of each shard, given ranges without gaps. */
export function ownersIn(ranges: readonly ShardRange[]): string[] {
  return ranges.flatMap((range) => shardsIn([range]).map(() => range.group));
}

/** Returns the fewest ranges that hold these shards, in ascending order. */
export function rangesOf(shards: Iterable<number>): Shards[] {
  const sorted = [...new Set(shards)].sort((a, b) => a - b);
  const lasts = sorted.filter((shard) => !sorted.includes(shard + 1));
  const firsts = sorted.filter((shard) => !sorted.includes(shard - 1));
  return firsts.map((first, position) => ({ first, last: lasts[position]! }));
}

export function drawRange(dice: Dice, shardCount: number): Shards {
  const first = dice.between(0, shardCount - 1);
  return { first, last: Math.min(shardCount - 1, first + dice.pick([0, 0, 1, 2])) };
}

export function recordOf<T>(
  names: readonly string[],
  valueOf: (name: string) => T,
): Record<string, T> {
  return Object.fromEntries(names.map((name) => [name, valueOf(name)]));
}
