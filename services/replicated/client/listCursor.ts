/**
 * The cursors of lists. That of an unsorted list is an address. That of a sorted list is a position
 * together with its machine and order, because it would mean something else in another order. No
 * cursor names a group, so a cursor stays valid while shards move.
 */
import type { ScanFilter } from '../reads/listing/listFilter.js';

/** No address starts with this. */
const sortedMark = '/sorted/';

export function encodeCursor({ machine, sort }: ScanFilter, position: string): string {
  if (sort === undefined) return position;
  const fields = [position, machine, sort.path, sort.isDescending];
  // Without percent signs, a cursor survives in a URL whether or not it is escaped there.
  return sortedMark + encodeURIComponent(JSON.stringify(fields)).replaceAll('%', ':');
}

/** Returns the address or position in a cursor. Throws if the cursor belongs to another order. */
export function decodeCursor(filter: ScanFilter, cursor: string | undefined): string | undefined {
  if (cursor === undefined) return undefined;
  const position = cursor.startsWith(sortedMark) ? positionIn(cursor) : cursor;
  if (typeof position === 'string' && encodeCursor(filter, position) === cursor) return position;
  throw new RangeError('cursor must come from the previous page, with the same machine and order');
}

function positionIn(cursor: string): unknown {
  try {
    return JSON.parse(decodeURIComponent(cursor.slice(sortedMark.length).replaceAll(':', '%')))[0];
  } catch {
    return undefined;
  }
}
