/** Redirect hints for the shards that a group does not own. */
import { isMember, type ShardConfiguration } from '../shardConfiguration.js';
import { joined, type ShardRange, within, without } from '../shardRanges.js';

export interface RedirectContext {
  /** The previous hints. */
  readonly previousHints: readonly ShardRange[];
  /** The previous plan. `plan` is the new one. */
  readonly previousPlan: ShardConfiguration;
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
export function computeRedirectHints(
  shards: readonly ShardRange[],
  { previousHints, previousPlan, plan, group }: RedirectContext,
): readonly ShardRange[] {
  const isOtherMember = (other: string) => other !== group && isMember(plan, other);
  let hints: ShardRange[] = shards.map((range) =>
    isOtherMember(range.group) ? range : { ...range, group: plan.planner ?? '' },
  );
  for (const older of [previousPlan.ranges, previousHints]) {
    const reachable = older.filter((range) => isOtherMember(range.group));
    hints = hints.flatMap((range) => overlayRanges(range, reachable));
  }
  return joined(hints.filter((range) => range.group !== '' && range.group !== group));
}

/** Splits `range`, replacing its parts with the overlapping parts of `overrides`. */
function overlayRanges(range: ShardRange, overrides: readonly ShardRange[]): readonly ShardRange[] {
  const overridden = within(overrides, range);
  const rest = overridden.reduce<readonly ShardRange[]>(
    (remaining, override) => without(remaining, override),
    [range],
  );
  return [...rest, ...overridden];
}
