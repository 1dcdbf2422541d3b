/**
 * A parsed client request: the offsets of its arguments in a buffer, starting with the command
 * name. Offsets and views are valid only until the next request is parsed.
 */

import { decoder } from '../../../../actors/wire/utf8.js';
import { parseInteger } from './integer.js';
import { latin1 } from './latin1.js';

export interface Request {
  readonly bytes: Uint8Array;
  /** Number of arguments, at least 1. Further entries of `starts` and `ends` are stale. */
  readonly count: number;
  readonly starts: readonly number[];
  readonly ends: readonly number[];
}

/** Returns an argument's bytes as a view into the request's buffer, without copying. */
export function argument(request: Request, index: number): Uint8Array {
  return request.bytes.subarray(request.starts[index], request.ends[index]);
}

/** An argument in lower case, for comparison with keywords. */
export function keyword(request: Request, index: number): string {
  return latin1(request.bytes, request.starts[index], request.ends[index]).toLowerCase();
}

/** An argument decoded as UTF-8, with invalid sequences replaced. */
export function argumentText(request: Request, index: number): string {
  return decoder.decode(argument(request, index));
}

/** An argument as a 64-bit integer, or undefined if it is not one. */
export function integerArgument(request: Request, index: number): number | bigint | undefined {
  return parseInteger(request.bytes, request.starts[index], request.ends[index]);
}

/** Returns a request without its first `skippedCount` arguments, to extract a nested command. */
export function skipArguments(
  { bytes, count, starts, ends }: Request,
  skippedCount: number,
): Request {
  const rest = (positions: readonly number[]) => positions.slice(skippedCount, count);
  return { bytes, count: count - skippedCount, starts: rest(starts), ends: rest(ends) };
}

/** Returns a copy of the request that stays valid after the next request is parsed. */
export function copyRequest({ bytes, count, starts, ends }: Request): Request {
  const from = starts[0]!;
  const shifted = (positions: readonly number[]) =>
    positions.slice(0, count).map((position) => position - from);
  return {
    bytes: bytes.slice(from, ends[count - 1]),
    count,
    starts: shifted(starts),
    ends: shifted(ends),
  };
}
