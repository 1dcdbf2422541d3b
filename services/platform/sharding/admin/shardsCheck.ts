/** Implements `raftchart shards check` and `raftchart shards repair`. */

import type { Shards } from '../shardable/shardRanges.js';
import type { ShardVerdict } from '../shards/controlCommands.js';
import { describeLosses, rangesText } from '../shards/identity/describeLosses.js';
import { isRecovering, memberNames } from '../shards/identity/groupIdentity.js';
import { type GroupPeers, requestFromAll } from '../shards/identity/groupPeers.js';
import {
  type GroupStatuses,
  isSuspicious,
  type OwnershipProblem,
  ownershipProblems,
} from '../shards/identity/ownershipProblems.js';
import { recoveryObstacle } from '../shards/identity/peerMonitor.js';
import { repairObstacle } from '../shards/identity/reconcileOwners.js';
import { planErrors } from '../shards/planErrors.js';
import {
  addressesOf,
  lastRecoveryOf,
  plannedIdOf,
  type ShardConfiguration,
} from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { withTimeout } from './fetchGroupStates.js';
import { displacementCause } from './hostedGroupIdentities.js';
import { type DirectAccess, isSameGroup, type PlanCallback, probeGroup } from './relocation.js';

/** The reply of RAFTCHART CHECK. */
export interface CheckReport {
  /** The number of the plan that was checked. */
  readonly plan: number;
  /** The id of each group. Null until the planner has recorded it. */
  readonly ids: Readonly<Record<string, string | null>>;
  readonly problems: readonly ShardsProblem[];
  /** Sentences that describe the data lost in the latest reconciliation. */
  readonly losses: readonly string[];
}

export interface ShardsProblem {
  readonly type:
    | OwnershipProblem['type']
    | 'displaced'
    | 'unreachable'
    | 'wrongGroup'
    | 'recovering';
  readonly groups: readonly string[];
  readonly slots: readonly Shards[];
  readonly text: string;
  /** The command that repairs the problem, without its options for connecting. */
  readonly repair: string;
}

export interface ShardsCheckOptions extends DirectAccess {
  readonly peers: GroupPeers;
}

const statusTimeoutMs = 3_000;

/** A check queries all groups twice. This is the pause in between, in ms. */
const surveyIntervalMs = 1_000;

export function checkShards(
  options: ShardsCheckOptions,
  done: (report: CheckReport) => void,
): void {
  const { clock, hosted, displacedGroup } = options;
  const plan = options.plan();
  const finish = (problems: readonly ShardsProblem[]) => {
    const { number } = options.plan();
    const reconciled = lastRecoveryOf(options.plan())?.reconciled;
    const losses = reconciled ? describeLosses(reconciled, 'slots') : [];
    const ids = memberNames(plan).map((name) => [name, plannedIdOf(plan, name) ?? null]);
    done({ plan: number, ids: Object.fromEntries(ids), problems, losses });
  };
  const displaced = displacedGroup();
  if (displaced !== undefined) {
    const remote = memberNames(plan).filter((name) => hosted(name) === undefined);
    const text = displacementCause(displaced);
    const repair = ['raftchart shards locate', ...remote.map((name) => `${name}=HOST:PORT`)];
    return finish([
      { type: 'displaced', groups: [displaced], slots: [], text, repair: repair.join(' ') },
    ]);
  }
  survey(options, memberNames(plan), (firstSurvey) => {
    const silent = [...firstSurvey.keys()].filter((name) => firstSurvey.get(name) === undefined);
    const conclude = (secondSurvey: GroupStatuses) =>
      requestFromAll<ShardsProblem>(
        silent,
        (name, onDiagnosed) => diagnoseSilentGroup(options, plan, name, onDiagnosed),
        (silentGroups) => {
          const problems = ownershipProblems(plan, [firstSurvey, secondSurvey], clock.wallMs());
          finish(describeProblems(plan, secondSurvey, silentGroups, problems));
        },
      );
    if (!isSuspicious(plan, firstSurvey)) return conclude(firstSurvey);
    const responsive = [...firstSurvey.keys()].filter((name) => !silent.includes(name));
    clock.schedule(surveyIntervalMs, () =>
      survey(options, responsive, (secondSurvey) =>
        conclude(new Map([...firstSurvey, ...secondSurvey])),
      ),
    );
  });
}

function survey(
  { clock, peers }: ShardsCheckOptions,
  names: readonly string[],
  done: (survey: GroupStatuses) => void,
): void {
  requestFromAll<ShardStatus | undefined>(
    names,
    (name, onStatus) => peers.status(name, withTimeout(clock, statusTimeoutMs, onStatus)),
    done,
  );
}

/** Checks whether a group is unresponsive because a different group runs at its addresses. */
function diagnoseSilentGroup(
  options: ShardsCheckOptions,
  plan: ShardConfiguration,
  name: string,
  done: (problem: ShardsProblem) => void,
): void {
  const servers = addressesOf(plan, name);
  const report = (type: ShardsProblem['type'], text: string, repair: string) =>
    done({ type, groups: [name], slots: [], text, repair });
  const alternatives =
    `start a majority of its servers, recover it from one folder ("raftchart recover"), or give ` +
    `its new address ("raftchart shards locate ${name}=HOST:PORT"); if it is lost for good`;
  const removeCommand = `raftchart shards remove ${name} --accept-loss`;
  probeGroup(options, name, servers, (status) => {
    const location = `at ${servers.join(', ') || 'any known address'}`;
    const isSame = status !== undefined && isSameGroup(plan, name, status);
    if (isSame && status.plan.epoch !== plan.epoch) {
      const cause = 'has missed a relocation, or belongs to a copy of this cluster';
      const text = `${name} ${location} ${cause}`;
      report('wrongGroup', text, `raftchart shards locate ${name}=${servers.join(',')}`);
    } else if (status === undefined || isSame) {
      report('unreachable', `${name} does not answer ${location}: ${alternatives}`, removeCommand);
    } else {
      const text = `the group ${location} is not this cluster's ${name}; for the real one`;
      report('wrongGroup', `${text}, ${alternatives}`, removeCommand);
    }
  });
}

function describeProblems(
  plan: ShardConfiguration,
  statuses: GroupStatuses,
  silentGroups: ReadonlyMap<string, ShardsProblem>,
  problems: readonly OwnershipProblem[],
): readonly ShardsProblem[] {
  const [silentGroup] = silentGroups.values();
  const obstacle = recoveryObstacle(plan, statuses) ?? 'it is reconciling its slots';
  const recoveries = [...statuses].flatMap(([name, status]): ShardsProblem | [] => {
    if (status === undefined || !isRecovering(status)) return [];
    const text = `${name} was recovered and serves nothing yet: ${obstacle}`;
    const repair = silentGroup?.repair ?? `raftchart shards repair ${name}`;
    return { type: 'recovering', groups: [name], slots: [], text, repair };
  });
  // Repairing a group makes it give up every slot that another group also claims. While a slot has
  // two owners, suggest repairing the outdated one. Repairing the other could keep stale data.
  const outdatedOwners = problems.filter(({ type }) => type === 'twoOwners').map((p) => p.suspect);
  const repairOf = ({ suspect, waitsFor = '', type }: OwnershipProblem) => {
    const suspects = [...new Set(outdatedOwners.length > 0 ? outdatedOwners : [suspect])].join(' ');
    const lossFlag = outdatedOwners.length > 0 || type === 'noOwner' ? ' --accept-loss' : '';
    const blocker = silentGroups.get(waitsFor) ?? recoveries.find((p) => p.groups[0] === waitsFor);
    return blocker?.repair ?? `raftchart shards repair ${suspects}${lossFlag}`;
  };
  return [
    ...silentGroups.values(),
    ...recoveries,
    ...problems.map((problem) => {
      const { type, groups, shards: slots } = problem;
      return { type, groups, slots, text: problemText(problem), repair: repairOf(problem) };
    }),
  ];
}

function problemText({ type, shards, groups: [a, b], waitsFor }: OwnershipProblem): string {
  const slots = `slots ${rangesText(shards)}`;
  const cause = waitsFor === undefined ? '' : `, and waits for ${waitsFor}`;
  switch (type) {
    case 'noOwner':
      return `${slots} have no owner; the repair gives them to ${a}, empty`;
    case 'twoOwners':
      return `${slots} have two owners, ${a} and ${b}; the repair drops the copy of ${b}`;
    case 'stuckMove':
      return `the move of ${slots} from ${a} to ${b} is stuck${cause}`;
    default:
      return `a transaction of ${a} is stuck with ${slots} of ${b} locked${cause}`;
  }
}

/**
 * Makes running groups reconcile their slot ownership, as after a disaster recovery. Calls `done`
 * once they have stopped serving. Changes nothing if the reconciliation would be unable to finish.
 */
export function repairGroups(
  options: ShardsCheckOptions,
  groups: readonly string[],
  done: PlanCallback,
): void {
  const { peers, randomId } = options;
  const plan = options.plan();
  const members = memberNames(plan);
  const unknownGroup = groups.find((name) => !members.includes(name));
  if (unknownGroup !== undefined)
    return done(`${unknownGroup} is no group here; these are: ${members.join(', ') || 'none'}`);
  survey(options, members, (statuses) => {
    const obstacle = recoveryObstacle(plan, statuses) ?? repairObstacle(groups, statuses);
    if (obstacle !== undefined) return done(obstacle);
    const outdatedOwners = groups.find((name) => statuses.get(name)!.identity === undefined);
    if (outdatedOwners !== undefined) return done(planErrors.needsUpgrade(outdatedOwners));
    requestFromAll<ShardVerdict | undefined>(
      groups,
      (name, onVerdict) => peers.control(name, { order: 'recover', id: randomId() }, onVerdict),
      (verdicts) => {
        const failedGroup = groups.find((name) => verdicts.get(name)?.verdict !== 'recorded');
        done(failedGroup && `${failedGroup} does not answer; repeat the command`, plan);
      },
    );
  });
}
