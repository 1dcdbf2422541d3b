/** Counts the situations that a search of a sharded cluster must reach. It checks nothing. */
import { lastRecoveryOf } from '../../../services/platform/sharding/shards/shardConfiguration.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import type { Law } from '../../../sim/law.js';
import { permanentFaultMs } from '../../laws/quietPeriod.js';
import { NewestShardStatuses, type ShardView } from '../../laws/shards/moveLaws.js';

/** A log entry of at least this many bytes exceeds the default size limit of a message. */
const largeEntryBytes = 256 * 1_024;

export const snapshotSituations: Law = {
  name: 'Sightings of Snapshots',
  sentence: 'Followers install snapshots.',
  watch() {
    const sometimes = {
      'a snapshot was installed': 0,
      'a snapshot was installed, and the log after it was kept': 0,
    };
    return {
      sometimes,
      step(_, { effects, after }) {
        const restore = effects.find((effect) => effect.type === 'restore');
        if (restore === undefined) return undefined;
        sometimes['a snapshot was installed']++;
        if (after.context.log.lastIndex > restore.base.index)
          sometimes['a snapshot was installed, and the log after it was kept']++;
        return undefined;
      },
    };
  },
};

export const largeEntrySituations: Law = {
  name: 'Sightings of Large Entries',
  sentence: 'Large entries are replicated.',
  watch() {
    const sometimes = { 'an entry was larger than a message': 0 };
    return {
      sometimes,
      applied(_, { entry }) {
        if (entry.bytes.length > largeEntryBytes) sometimes['an entry was larger than a message']++;
        return undefined;
      },
    };
  },
};

/** Returns an observer that counts, for coverage, situations that involve several groups. */
export function clusterSituations(view: ShardView, schedule: GroupsSchedule): GroupsLaw {
  const { groups, sites = groups.map((group) => [group]), clockSkewsMs = [] } = schedule;
  const skewOf = (group: string) =>
    clockSkewsMs[groups.indexOf(sites.find((site) => site.includes(group))![0]!)] ?? 0;
  return {
    name: 'Sightings of Groups',
    sentence: 'Groups leave, are lost and are recovered.',
    watch() {
      const sometimes = {
        'the group that holds the shard plan was removed': 0,
        'a lost group was given up, and its shards got new owners': 0,
        'shards moved between groups whose clocks differ': 0,
        'thrifty replication made progress under a permanent fault': 0,
      };
      const states = new NewestShardStatuses(view);
      return {
        sometimes,
        groupLost: (loss) => states.forget(loss),
        appliedIn(applied) {
          if (!states.record(applied)) return undefined;
          const isSkewed = ({ to }: { readonly to: string }) =>
            groups.includes(to) && skewOf(to) !== skewOf(applied.group);
          if (view.statusOf(applied.machine).open.some(isSkewed))
            sometimes['shards moved between groups whose clocks differ']++;
          return undefined;
        },
        allLeftAlone() {
          const plans = states.all.map(([, { plan }]) => plan);
          if (plans.some(({ takeovers, lost }) => takeovers !== undefined && lost === undefined))
            sometimes['the group that holds the shard plan was removed']++;
          if (plans.some((plan) => lastRecoveryOf(plan) !== undefined && plan.lost !== undefined))
            sometimes['a lost group was given up, and its shards got new owners']++;
          if (schedule.settings?.thrifty === true && hasPermanentFault(schedule))
            sometimes['thrifty replication made progress under a permanent fault']++;
          return undefined;
        },
      };
    },
  };
}

export function hasPermanentFault({ windows }: GroupsSchedule): boolean {
  return windows.some(({ dur }) => dur >= permanentFaultMs);
}
