/**
 * Shards divided among groups: as ranges, so that sixteen thousand shards are as short to write as
 * ten. All here is pure, and depends on nothing but what it is given: every server divides alike.
 */

/** Shards that follow one another. */
export interface Shards {
  readonly first: number;
  readonly last: number;
}

/** Shards that follow one another and belong to one group. */
export interface ShardRange extends Shards {
  readonly group: string;
}

/** Whose a shard is; undefined where there is no group at all. */
export function ownerOf(ranges: readonly ShardRange[], shard: number): string | undefined {
  return rangeWith(ranges, shard)?.group;
}

/** The one of them that a shard is in. */
export function rangeWith<T extends Shards>(ranges: readonly T[], shard: number): T | undefined {
  for (const range of ranges) if (range.first <= shard && shard <= range.last) return range;
  return undefined;
}

/** Whether a group has all of these. */
export function isOwnedBy(ranges: readonly ShardRange[], { first, last, group }: ShardRange) {
  return ranges.some((range) => range.group === group && isWithin({ first, last }, range));
}

/** Whether all of these are among the others. */
export function isWithin(shards: Shards, others: Shards): boolean {
  return others.first <= shards.first && shards.last <= others.last;
}

export function overlap(one: Shards, other: Shards): boolean {
  return one.first <= other.last && other.first <= one.last;
}

/** What is left of them without some shards. */
export function without<T extends Shards>(
  ranges: readonly T[],
  { first, last }: Shards,
): readonly T[] {
  const left: T[] = [];
  for (const range of ranges) {
    if (range.last < first || last < range.first) left.push(range);
    else {
      if (range.first < first) left.push({ ...range, last: first - 1 });
      if (last < range.last) left.push({ ...range, first: last + 1 });
    }
  }
  return left;
}

/** What of them is among some shards. */
export function within<T extends Shards>(
  ranges: readonly T[],
  { first, last }: Shards,
): readonly T[] {
  return ranges
    .filter((range) => overlap(range, { first, last }))
    .map((range) => ({
      ...range,
      first: Math.max(range.first, first),
      last: Math.min(range.last, last),
    }));
}

/** How many shards each group has. */
export function shardsOfEach(ranges: readonly ShardRange[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { group, first, last } of ranges) {
    counts.set(group, (counts.get(group) ?? 0) + last - first + 1);
  }
  return counts;
}

/**
 * All shards divided among `groups`, so that no two differ by more than one shard, and no other
 * division as even moves fewer: whoever has most keeps most, and gives only what is too much.
 */
export function divided(
  ranges: readonly ShardRange[],
  groups: readonly string[],
  count: number,
): readonly ShardRange[] {
  if (groups.length === 0) return [];
  const due = dueShards(shardsOfEach(ranges), groups, count);
  const kept: ShardRange[] = [];
  for (const range of ranges) {
    const { first, group } = range;
    const keeps = Math.min(due.get(group) ?? 0, range.last - first + 1);
    if (keeps === 0) continue;
    kept.push({ first, last: first + keeps - 1, group });
    due.set(group, due.get(group)! - keeps);
  }
  return joined([...kept, ...given(gapsBetween(kept, count), due)]);
}

/** These shards belong to another group from now on. */
export function reassigned(
  ranges: readonly ShardRange[],
  moved: ShardRange,
): readonly ShardRange[] {
  return joined([...without(ranges, moved), moved]);
}

/** How many shards each group is to have: those that have most get what does not divide. */
function dueShards(
  counts: ReadonlyMap<string, number>,
  groups: readonly string[],
  count: number,
): Map<string, number> {
  const least = Math.floor(count / groups.length);
  const more = count % groups.length;
  const has = (group: string) => counts.get(group) ?? 0;
  const byCount = groups.toSorted((a, b) => has(b) - has(a) || (a < b ? -1 : 1));
  return new Map(byCount.map((group, place) => [group, place < more ? least + 1 : least]));
}

/** What belongs to nobody: pairs of the first and the last shard. */
function gapsBetween(ranges: readonly ShardRange[], count: number): readonly [number, number][] {
  const gaps: [number, number][] = [];
  let next = 0;
  for (const { first, last } of ranges) {
    if (next < first) gaps.push([next, first - 1]);
    next = last + 1;
  }
  if (next < count) gaps.push([next, count - 1]);
  return gaps;
}

/** The gaps go to those that are due some, in their order. */
function given(
  gaps: readonly (readonly [number, number])[],
  due: ReadonlyMap<string, number>,
): readonly ShardRange[] {
  const takers = [...due].filter(([, left]) => left > 0);
  const ranges: ShardRange[] = [];
  for (let [first, last] of gaps) {
    while (first <= last) {
      const taker = takers[0]!;
      const takes = Math.min(taker[1], last - first + 1);
      ranges.push({ first, last: first + takes - 1, group: taker[0] });
      first += takes;
      taker[1] -= takes;
      if (taker[1] === 0) takers.shift();
    }
  }
  return ranges;
}

/** In order, and neighbours as one, where they are of one group. */
export function joined<T extends Shards & { readonly group?: string }>(
  ranges: readonly T[],
): readonly T[] {
  const whole: T[] = [];
  for (const range of ranges.toSorted((a, b) => a.first - b.first)) {
    const before = whole.at(-1);
    const isNext = before?.last === range.first - 1 && before.group === range.group;
    if (isNext) whole[whole.length - 1] = { ...before, last: range.last };
    else whole.push(range);
  }
  return whole;
}
