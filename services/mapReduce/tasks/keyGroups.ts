/** Groups sorted pairs by key, and gives `reduce` the values in the form that its app asks for. */
import { pushAll } from '../../../machines/basics/arrays.js';
import type { Json, MapReduceApp } from '../job/app.js';
import { PermanentFailure } from '../job/assignment.js';
import { ItemStream } from './itemStream.js';
import { type KeyValues, valuesOf } from './pairLine.js';

/** The limits of one key's array: the number of values, and the characters of their JSON. */
const arrayLimits = { count: 10_000_000, length: 128 * 1024 * 1024 } as const;

/** A key, and the call of `reduce` for it. The call is valid until the next group is requested. */
export interface KeyGroup {
  readonly key: string;
  readonly reduce: () => ReturnType<MapReduceApp['reduce']>;
}

/** An iterator with one entry of lookahead. */
interface Cursor {
  readonly iterator: Iterator<KeyValues>;
  next: IteratorResult<KeyValues>;
}

/** Groups adjacent entries by key. Values that the app does not read are skipped. */
export function* groupPairs(entries: Iterable<KeyValues>, app: MapReduceApp): Generator<KeyGroup> {
  const iterator = entries[Symbol.iterator]();
  const cursor: Cursor = { iterator, next: iterator.next() };
  try {
    while (cursor.next.done !== true) {
      const { key } = cursor.next.value;
      const reduce: KeyGroup['reduce'] = () =>
        app.streamsValues === true
          ? app.reduce(key, new ItemStream(streamValues(key, cursor)))
          : app.reduce(key, readValues(key, cursor));
      yield { key, reduce };
      while (hasKey(key, cursor.next)) cursor.next = iterator.next();
    }
  } finally {
    iterator.return?.();
  }
}

function* streamValues(key: string, cursor: Cursor): Generator<Json> {
  for (; hasKey(key, cursor.next); cursor.next = cursor.iterator.next())
    yield* valuesOf(cursor.next.value);
}

function readValues(key: string, cursor: Cursor): Json[] {
  const values: Json[] = [];
  let length = 0;
  for (; hasKey(key, cursor.next); cursor.next = cursor.iterator.next()) {
    length += cursor.next.value.values.length;
    if (length > arrayLimits.length) throw tooManyValuesError(key, '128 MiB of');
    pushAll(values, valuesOf(cursor.next.value));
    if (values.length > arrayLimits.count) throw tooManyValuesError(key, '10 million');
  }
  return values;
}

function tooManyValuesError(key: string, limit: string): PermanentFailure {
  const problem = `the key ${JSON.stringify(key.slice(0, 80))} has more than ${limit} values`;
  const remedy = 'let the app export streamsValues = true, and loop over them once';
  return new PermanentFailure(`${problem}, which is too much for an array; ${remedy}`);
}

function hasKey(
  key: string,
  next: IteratorResult<KeyValues>,
): next is IteratorYieldResult<KeyValues> {
  return next.done !== true && next.value.key === key;
}
