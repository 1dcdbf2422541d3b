/**
 * The options that define a campaign (a batch of simulated runs). A campaign can be split into
 * parts, called shards. Each shard's result records these options, so that `raftchart merge` can
 * reject results of different campaigns. The options also decide whether full coverage is required.
 */

import { manyRuns } from '../../properties/laws/requiredSituations.js';
import type { Campaign } from '../../properties/search/campaign.js';
import { Digest } from '../../sim/digest.js';
import type { FaultKind } from '../../sim/faults/fault.js';
import { scheduleText } from '../../sim/format/scheduleFormat.js';
import type { Schedule } from '../../sim/schedule.js';

/** One part of a batch of simulated runs. `of` is the number of parts; `index` counts from 0. */
export interface CampaignShard {
  readonly index: number;
  readonly of: number;
}

export interface CampaignScope {
  /** The total number of runs over all shards. */
  readonly runs: number;
  readonly shard: CampaignShard;
  /** The number of Raft groups. Set only if the runs simulate the key-value service. */
  readonly groups?: number;
  /** Restricts the campaign to these cluster sizes. `faults` restricts the fault kinds. */
  readonly servers?: readonly number[];
  readonly faults?: readonly FaultKind[];
  /** The hash of the schedule, if all runs used the same schedule. */
  readonly schedule?: string;
}

export const unsharded: CampaignShard = { index: 0, of: 1 };

type ScopeOptions = Omit<CampaignScope, 'shard' | 'schedule'> & { readonly shard?: CampaignShard };

export function scopeOf(options: ScopeOptions, schedule?: Schedule<number>): CampaignScope {
  const { runs, shard = unsharded, groups, servers, faults } = options;
  if (schedule === undefined) {
    return {
      runs,
      shard,
      ...(groups && { groups }),
      ...(servers && { servers }),
      ...(faults && { faults }),
    };
  }
  const digest = new Digest();
  digest.addText(scheduleText({ schedule, seed: 0 }));
  return { runs, shard, schedule: digest.toString() };
}

/**
 * Prints an error and returns false if a large campaign (a batch of simulated runs) missed required
 * coverage. The check is skipped if the campaign is restricted to one group, to certain cluster
 * sizes or faults, or to one schedule.
 */
export function checkCoverage({ runs, missed }: Campaign, scope: CampaignScope): boolean {
  const { servers, faults, schedule } = scope;
  const isRestricted =
    [servers, faults, schedule].some((option) => option !== undefined) || scope.groups === 1;
  if (runs < manyRuns || missed.length === 0 || isRestricted) return true;
  const situations = missed.join('; ');
  console.error(`raftchart: ${runs} runs missed required coverage: ${situations}`);
  return false;
}
