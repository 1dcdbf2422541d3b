/**
 * Prints actions as trace lines, and replays such lines as a prefix of the search.
 *
 * A prefix line may be abbreviated: it then selects the first enabled action whose line starts with
 * it. The extra action `DropMessages` drops all messages in flight. A `#` starts a comment, and a
 * leading number is ignored.
 */
import { lineOf } from './trace.js';
import type { World, Worlds } from './worlds.js';

/** A prefix line that matches no enabled action. The message lists the enabled ones. */
export class PrefixError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'PrefixError';
  }
}

/** Returns the state after these lines. Throws a {@link PrefixError} if one cannot be taken. */
export function followPrefix(worlds: Worlds, first: World, lines: readonly string[]): World {
  let world = first;
  for (const [i, written] of lines.entries()) {
    const line = written.replace(/#.*/u, '').trim().replace(/^\d+ /u, '');
    if (line === '') continue;
    const place = `line ${i + 1} of the prefix, "${line}"`;
    world = line === 'DropMessages' ? { ...world, letters: [] } : next(worlds, world, line, place);
  }
  return world;
}

function next(worlds: Worlds, world: World, line: string, place: string): World {
  const offered = worlds.actionsOf(world);
  const lines = offered.map((one) => lineOf(worlds, world, one));
  const at = lines.includes(line)
    ? lines.indexOf(line)
    : lines.findIndex((l) => l.startsWith(line));
  if (at < 0) {
    // Every `Receive` also has a duplicate and a drop variant, so those are not listed.
    const can = lines.filter((other) => !/^(Duplicate|Drop)Message/u.test(other)).join('; ');
    throw new PrefixError(`${place}: no such action is enabled; enabled: ${can}`);
  }
  const successor = worlds.successor(world, offered[at]!);
  if ('world' in successor) return successor.world;
  const { detail } = 'broken' in successor ? successor.broken : { detail: successor.cut };
  throw new PrefixError(`${place}: ${detail}`);
}
