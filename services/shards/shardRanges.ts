/**
 * Sets of shards as ranges, and their even assignment to groups. Ranges keep 16,384 shards as
 * compact as ten. All functions are pure, so every server computes the same assignment.
 */

/** A contiguous range of shards. Both ends are inclusive. */
export interface Shards {
  readonly first: number;
  readonly last: number;
}

/** A contiguous range of shards that belongs to one group. */
export interface ShardRange extends Shards {
  readonly group: string;
}

/** The group that owns a shard, or undefined if no range contains it. */
export function ownerOf(ranges: readonly ShardRange[], shard: number): string | undefined {
  return rangeWith(ranges, shard)?.group;
}

/** The range that contains a shard. */
export function rangeWith<T extends Shards>(ranges: readonly T[], shard: number): T | undefined {
  for (const range of ranges) if (range.first <= shard && shard <= range.last) return range;
  return undefined;
}

/** Whether the group owns the whole range. */
export function isOwnedBy(ranges: readonly ShardRange[], { first, last, group }: ShardRange) {
  return ranges.some((range) => range.group === group && isWithin({ first, last }, range));
}

/** Whether `shards` lies entirely within `outer`. */
export function isWithin(shards: Shards, others: Shards): boolean {
  return others.first <= shards.first && shards.last <= others.last;
}

export function overlap(one: Shards, other: Shards): boolean {
  return one.first <= other.last && other.first <= one.last;
}

/** Removes a range of shards from `ranges`. */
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

/** Clips `ranges` to a range of shards. */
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

/** Counts the shards of each group. */
export function shardsOfEach(ranges: readonly ShardRange[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { group, first, last } of ranges) {
    counts.set(group, (counts.get(group) ?? 0) + last - first + 1);
  }
  return counts;
}

/**
 * Assigns all shards to `groups` so that their counts differ by at most one, moving as few shards
 * as possible. Each group keeps its shards up to its quota.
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

/** Returns the assignment with `moved` given to its new group. */
export function reassigned(
  ranges: readonly ShardRange[],
  moved: ShardRange,
): readonly ShardRange[] {
  return joined([...without(ranges, moved), moved]);
}

/** Each group's quota of shards. The remainder goes to the groups that already own the most. */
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

/** The unassigned ranges, as pairs of first and last shard. */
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

/** Assigns the gaps, in order, to the groups that are below their quota. */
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

/** Sorts ranges, and merges adjacent ones of the same group. */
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
