/**
 * The cursor of a feed: a position for each shard, so it does not depend on the groups.
 * Neighbouring shards of a group usually have the same position, and share one part of the text.
 */
import { shardCount } from '../../model/state/shardMapping.js';

export interface Position {
  /** The epoch and latest version at the shard's last read. At first the epoch is empty. */
  readonly epoch: string;
  readonly head: number;
  /**
   * The reader has the instances up to this version. A first scan begins with the tombstones, and
   * until its first instance, this is the negated version up to which it has those.
   */
  readonly after: number;
  /** The reader needs the removals after this version. It starts at the first read's `head`. */
  readonly since: number;
}

const unread: Position = { epoch: '', head: 0, after: 0, since: 0 };
const partPattern = /^[\da-f]{0,16}-[\da-z]{1,2}(?:-[\da-z]{1,11}){3}$/u;

export function isSamePosition(a: Position, b: Position | undefined): boolean {
  return a.epoch === b?.epoch && a.head === b.head && a.after === b.after && a.since === b.since;
}

export function formatCursor(positions: readonly Position[]): string {
  const parts: string[] = [];
  for (const [shard, position] of positions.entries()) {
    if (isSamePosition(position, positions[shard + 1])) continue;
    const { epoch, head, after, since } = position;
    const numbers = [shard, head, head - after, head - since];
    parts.push([epoch, ...numbers.map((it) => it.toString(36))].join('-'));
  }
  // The last dot reveals a truncated cursor.
  return `${parts.join('.')}.`;
}

/** Returns the position of each shard. Throws a `RangeError` if the text is not a cursor. */
export function parseCursor(cursor: unknown): Position[] {
  if (cursor === undefined) return Array.from({ length: shardCount }, () => unread);
  const positions: Position[] = [];
  for (const part of typeof cursor === 'string' ? cursor.split('.', shardCount) : []) {
    if (!partPattern.test(part)) break;
    const [epoch, ...numbers] = part.split('-');
    const [last = 0, head = 0, afterLag = 0, sinceLag = 0] = numbers.map((it) =>
      Number.parseInt(it, 36),
    );
    const position = epoch
      ? { epoch, head, after: head - afterLag, since: head - sinceLag }
      : unread;
    while (positions.length <= last) positions.push(position);
  }
  if (positions.length === shardCount && formatCursor(positions) === cursor) return positions;
  throw new RangeError('cursor must come from an earlier page of changes');
}

/** The command `feedProgress`, with its cursor parsed. */
export interface FeedReport {
  readonly machine: string;
  readonly reader: number;
  readonly positions: readonly Position[];
  readonly isHeartbeat: boolean;
}
