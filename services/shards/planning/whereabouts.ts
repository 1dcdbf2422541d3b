/** Redirect hints for the shards that a group does not own. */
import { isMember, type ShardConfiguration } from '../shardConfiguration.js';
import { joined, type ShardRange, within, without } from '../shardRanges.js';

export interface Known {
  /** The previous hints. */
  readonly gone: readonly ShardRange[];
  /** The previous plan. `plan` is the new one. */
  readonly before: ShardConfiguration;
  readonly plan: ShardConfiguration;
  /** The group that issues the redirects. */
  readonly group: string;
}

/**
 * Computes where to redirect requests for shards that a group does not own. In order of preference:
 * the previous hint, the owner in the previous plan, the owner in the new plan. That group can
 * redirect further. Incoming shards of unknown origin point to the planner, which has seen every
 * plan.
 */
export function whereabouts(
  shards: readonly ShardRange[],
  { gone, before, plan, group }: Known,
): readonly ShardRange[] {
  const isOther = (other: string) => other !== group && isMember(plan, other);
  let known: ShardRange[] = shards.map((range) =>
    isOther(range.group) ? range : { ...range, group: plan.planner ?? '' },
  );
  for (const older of [before.ranges, gone]) {
    const reachable = older.filter((range) => isOther(range.group));
    known = known.flatMap((range) => overlaid(range, reachable));
  }
  return joined(known.filter((range) => range.group !== '' && range.group !== group));
}

/** Splits `range`, replacing its parts with the overlapping parts of `overrides`. */
function overlaid(range: ShardRange, others: readonly ShardRange[]): readonly ShardRange[] {
  const over = within(others, range);
  const rest = over.reduce<readonly ShardRange[]>((left, one) => without(left, one), [range]);
  return [...rest, ...over];
}
