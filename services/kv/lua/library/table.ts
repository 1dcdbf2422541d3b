/** Lua's `table` library. Its functions ignore metatables. */
import type { Steps } from '../../../../actors/applying/slicing.js';
import { fail, failInLibrary } from '../callStack.js';
import { charge, StringBuilder } from '../meter.js';
import { assertWritable, callFromLibrary, isLess, toText } from '../operators.js';
import { isPauseDue } from '../pausing.js';
import { firstOf, isTrue, type Results, type Table, typeOf, type Value } from '../values.js';
import { functionAt, int32At, library, pausable, stringAt, tableAt } from './builtin.js';

function* concat(args: Value[]): Steps<string> {
  const separator = stringAt(args, 1, '');
  const table = tableAt(args, 0);
  const first = int32At(args, 2, 1);
  const last = int32At(args, 3, table.length);
  const output = new StringBuilder();
  for (let i = first; i <= last; i++) {
    const value = table.get(i);
    output.add(
      toText(value) ?? fail(`invalid value (${typeOf(value)}) at index ${i} in table for 'concat'`),
    );
    if (i < last && separator !== '') output.add(separator);
    if (isPauseDue()) yield;
  }
  return output.build();
}

function insert(args: Value[]): Results {
  const table = tableAt(args, 0);
  const end = table.length + 1;
  if (args.length !== 2 && args.length !== 3) fail("wrong number of arguments to 'insert'");
  const position = args.length === 2 ? end : int32At(args, 1);
  assertWritable(table, failInLibrary);
  charge(Math.max(end - position, 0));
  for (let i = end; i > position; i--) table.set(i, table.get(i - 1));
  table.set(position, args.at(-1));
  return [];
}

function remove(args: Value[]): Results {
  const table = tableAt(args, 0);
  const last = table.length;
  const position = int32At(args, 1, last);
  if (position < 1 || position > last) return [];
  const removed = table.get(position);
  charge(last - position);
  for (let i = position; i < last; i++) table.set(i, table.get(i + 1));
  table.set(last, undefined);
  return removed;
}

/**
 * Sorts with median-of-three quicksort, making exactly the same swaps as Lua 5.1. The sort is not
 * stable, so a script could otherwise see equal elements in a different order than in Redis.
 */
function* sort(args: Value[]): Steps<Results> {
  const table = tableAt(args, 0);
  const comparator = args[1] === undefined ? undefined : functionAt(args, 1);
  const precedes = (a: Value, b: Value): boolean => {
    charge(3);
    return comparator
      ? isTrue(firstOf(callFromLibrary(comparator, [a, b])))
      : isLess(a, b, false, failInLibrary);
  };
  const swap = (i: number, j: number): void => {
    const value = table.get(i);
    table.set(i, table.get(j));
    table.set(j, value);
  };
  const swapIfLess = (i: number, j: number): boolean => {
    const isSwapped = precedes(table.get(i), table.get(j));
    if (isSwapped) swap(i, j);
    return isSwapped;
  };
  const ranges: [number, number][] = [[1, table.length]];
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const [low, high] = range;
    if (high <= low) continue;
    charge(12);
    if (isPauseDue()) yield;
    swapIfLess(high, low);
    if (high - low === 1) continue;
    const middle = (low + high) >>> 1;
    if (!swapIfLess(middle, low)) swapIfLess(high, middle);
    if (high - low === 2) continue;
    const pivot = table.get(middle);
    swap(middle, high - 1);
    let [i, j] = [low, high - 1];
    for (;;) {
      while (precedes(table.get(++i), pivot)) {
        if (i > high) failOnBadComparator();
        if (isPauseDue()) yield;
      }
      while (precedes(pivot, table.get(--j))) {
        if (j < low) failOnBadComparator();
        if (isPauseDue()) yield;
      }
      if (j < i) break;
      swap(i, j);
      if (isPauseDue()) yield;
    }
    swap(high - 1, i);
    // Push the smaller partition last, so that it is sorted first.
    if (i - low < high - i) ranges.push([i + 1, high], [low, i - 1]);
    else ranges.push([low, i - 1], [i + 1, high]);
  }
  return [];
}

const failOnBadComparator = (): never => fail('invalid order function for sorting');

function* foreach(args: Value[]): Steps<Results> {
  const table = tableAt(args, 0);
  const visit = functionAt(args, 1);
  for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) {
    const result = firstOf(callFromLibrary(visit, [table.keyAt(at), table.valueAt(at)]));
    if (result !== undefined) return result;
    if (isPauseDue()) yield;
  }
  return [];
}

function* foreachi(args: Value[]): Steps<Results> {
  const table = tableAt(args, 0);
  const visit = functionAt(args, 1);
  for (let i = 1, { length } = table; i <= length; i++) {
    const result = firstOf(callFromLibrary(visit, [i, table.get(i)]));
    if (result !== undefined) return result;
    if (isPauseDue()) yield;
  }
  return [];
}

function maxn(args: Value[]): number {
  const table = tableAt(args, 0);
  let largest = 0;
  for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) {
    const key = table.keyAt(at);
    if (typeof key === 'number' && key > largest) largest = key;
  }
  return largest;
}

export const tableLibrary = (): Table =>
  library({
    concat: pausable(concat),
    foreach: pausable(foreach),
    foreachi: pausable(foreachi),
    getn: (args) => tableAt(args, 0).length,
    insert,
    maxn,
    remove,
    setn: (args) => tableAt(args, 0) && fail("'setn' is obsolete"),
    sort: pausable(sort),
  });
