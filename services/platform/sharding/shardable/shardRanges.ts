/**
 * Represents sets of shards as ranges, and assigns them evenly to groups. A range of 16,384 shards
 * takes no more space than a range of ten. All functions are pure, so every server computes the
 * same assignment.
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
  return rangeContaining(ranges, shard)?.group;
}

export function rangeContaining<T extends Shards>(
  ranges: readonly T[],
  shard: number,
): T | undefined {
  for (const range of ranges) if (range.first <= shard && shard <= range.last) return range;
  return undefined;
}

export function isOwnedBy(ranges: readonly ShardRange[], { first, last, group }: ShardRange) {
  return ranges.some((range) => range.group === group && isWithin({ first, last }, range));
}

export function isWithin(shards: Shards, outer: Shards): boolean {
  return outer.first <= shards.first && shards.last <= outer.last;
}

export function overlap(range: Shards, other: Shards): boolean {
  return range.first <= other.last && other.first <= range.last;
}

export function subtractRange<T extends Shards>(
  ranges: readonly T[],
  { first, last }: Shards,
): readonly T[] {
  const remaining: T[] = [];
  for (const range of ranges) {
    if (range.last < first || last < range.first) remaining.push(range);
    else {
      if (range.first < first) remaining.push({ ...range, last: first - 1 });
      if (last < range.last) remaining.push({ ...range, first: last + 1 });
    }
  }
  return remaining;
}

export function clipRanges<T extends Shards>(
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

export function countShardsByGroup(ranges: readonly ShardRange[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { group, first, last } of ranges) {
    counts.set(group, (counts.get(group) ?? 0) + last - first + 1);
  }
  return counts;
}

/**
 * Assigns all shards to `groups` so that the groups' shard counts differ by at most one, moving as
 * few shards as possible. Each group keeps the shards that it has, up to its even share.
 */
export function balanceShards(
  ranges: readonly ShardRange[],
  groups: readonly string[],
  shardCount: number,
): readonly ShardRange[] {
  if (groups.length === 0) return [];
  const quotas = shardQuotas(countShardsByGroup(ranges), groups, shardCount);
  const keptRanges: ShardRange[] = [];
  for (const range of ranges) {
    const { first, group } = range;
    const keptCount = Math.min(quotas.get(group) ?? 0, range.last - first + 1);
    if (keptCount === 0) continue;
    keptRanges.push({ first, last: first + keptCount - 1, group });
    quotas.set(group, quotas.get(group)! - keptCount);
  }
  return coalesceRanges([...keptRanges, ...fillGaps(gapsBetween(keptRanges, shardCount), quotas)]);
}

export function reassignRange(
  ranges: readonly ShardRange[],
  moved: ShardRange,
): readonly ShardRange[] {
  return coalesceRanges([...subtractRange(ranges, moved), moved]);
}

/** Returns how many shards each group should own. Any remainder goes to the largest groups. */
function shardQuotas(
  counts: ReadonlyMap<string, number>,
  groups: readonly string[],
  shardCount: number,
): Map<string, number> {
  const baseQuota = Math.floor(shardCount / groups.length);
  const remainder = shardCount % groups.length;
  const countOf = (group: string) => counts.get(group) ?? 0;
  const byCount = groups.toSorted((a, b) => countOf(b) - countOf(a) || (a < b ? -1 : 1));
  return new Map(
    byCount.map((group, rank) => [group, rank < remainder ? baseQuota + 1 : baseQuota]),
  );
}

/** Returns the shards that no range covers, as pairs of first and last shard. */
function gapsBetween(
  ranges: readonly ShardRange[],
  shardCount: number,
): readonly [number, number][] {
  const gaps: [number, number][] = [];
  let nextShard = 0;
  for (const { first, last } of ranges) {
    if (nextShard < first) gaps.push([nextShard, first - 1]);
    nextShard = last + 1;
  }
  if (nextShard < shardCount) gaps.push([nextShard, shardCount - 1]);
  return gaps;
}

/** Assigns the unassigned ranges, in order, to the groups that are below their quota. */
function fillGaps(
  gaps: readonly (readonly [number, number])[],
  quotas: ReadonlyMap<string, number>,
): readonly ShardRange[] {
  const recipients = [...quotas].filter(([, remaining]) => remaining > 0);
  const ranges: ShardRange[] = [];
  for (let [first, last] of gaps) {
    while (first <= last) {
      const recipient = recipients[0]!;
      const assignedCount = Math.min(recipient[1], last - first + 1);
      ranges.push({ first, last: first + assignedCount - 1, group: recipient[0] });
      first += assignedCount;
      recipient[1] -= assignedCount;
      if (recipient[1] === 0) recipients.shift();
    }
  }
  return ranges;
}

/** Sorts ranges, and merges adjacent ones of the same group. */
export function coalesceRanges<T extends Shards & { readonly group?: string }>(
  ranges: readonly T[],
): readonly T[] {
  const merged: T[] = [];
  for (const range of ranges.toSorted((a, b) => a.first - b.first)) {
    const previous = merged.at(-1);
    const isAdjacent = previous?.last === range.first - 1 && previous.group === range.group;
    if (isAdjacent) merged[merged.length - 1] = { ...previous, last: range.last };
    else merged.push(range);
  }
  return merged;
}

export function countShards(ranges: readonly Shards[]): number {
  return ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}
