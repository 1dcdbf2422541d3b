/** The workloads of the search `cluster`. Each meets every fault, except as its row says. */

import type { Dice } from '../../../../../testSupport/runs/dice.js';
import type { Theme } from '../../../../services/kv/loadWriter.js';
import type { Workload } from '../world.js';
import { activityWorkload, interruptionWorkload } from './activities/activities.js';
import { doubtWorkload } from './activities/doubt.js';
import { streamWorkload, tenantWorkload } from './activities/progress.js';
import { rateWorkload } from './activities/rates.js';
import { workerWorkload } from './activities/workers.js';
import { accountWorkload } from './calls/accounts.js';
import { callWorkload, overloadWorkload } from './calls/calls.js';
import { defaultsWorkload } from './calls/defaults.js';
import { idWorkload } from './calls/ids.js';
import { ledgerWorkload } from './calls/ledgers.js';
import { replyWorkload } from './calls/replies.js';
import { resultWorkload } from './calls/results.js';
import { webWorkload } from './calls/web.js';
import { chartEditWorkload } from './deploys/chartEdits.js';
import { deskWorkload } from './deploys/desks.js';
import { refactoringWorkload } from './deploys/refactorings.js';
import { childWorkload } from './messages/children.js';
import { peerWorkload } from './messages/peers.js';
import { erasureWorkload } from './operations/erasure.js';
import { failoverWorkload } from './operations/failover.js';
import { handOverWorkload } from './operations/handOvers.js';
import { restartWorkload } from './operations/restarts.js';
import { backlogWorkload } from './overload/backlogs.js';
import { lastingOverloadWorkload, overloadMs } from './overload/lastingOverload.js';
import { orderWorkload } from './overload/orders.js';
import { treeWorkload } from './overload/trees.js';
import { burstPhaseMs, connectedReaderWorkload, feedWorkload } from './reading/feeds.js';
import { patchWorkload } from './reading/patches.js';
import { sortedListWorkload } from './reading/sortedLists.js';
import { watchWorkload } from './reading/watches.js';
import { leaseWorkload } from './recipes/leases.js';
import { recipeEventWorkload } from './recipes/recipeEvents.js';
import { recipeWorkload } from './recipes/recipes.js';
import { chartWorkload } from './steps/charts.js';
import { limitWorkload } from './steps/limits.js';
import { valueWorkload } from './steps/nodeValues.js';
import { timeoutWorkload } from './steps/timeouts.js';
import { timerWorkload } from './steps/timers.js';
import { pubSubWorkload, themeWorkload } from './store.js';

/**
 * The faults that change correct results, so that an oracle must allow for them. With `wrongClocks`
 * a clock jumps or drifts for a while. With `skewedClocks`, groups on separate processes differ by
 * up to ten minutes throughout, so a timer that moves can be that early or late.
 */
export type Hardship =
  'deploy' | 'rollback' | 'fullMemory' | 'wrongClocks' | 'skewedClocks' | 'oldPeers';

export interface WorkloadRow {
  /** A workload that is alone in its run may set limits that would change the others' results. */
  readonly draw: (dice: Dice, isAlone: boolean, options?: object) => Workload;
  /** Whether it uses the store. A cluster hosts either keys or machines. */
  readonly usesStore?: true;
  /** How often a run is drawn around this workload, relative to the others. Default: 1. */
  readonly weight?: number;
  readonly tolerates?: readonly Hardship[];
  /** The number of groups, and the possible numbers of processes, if they matter. */
  readonly groups?: 1 | 2 | 3;
  readonly servers?: readonly number[];
  /** Whether each group may have that many processes of its own. */
  readonly maySplit?: true;
  /** Whether it needs the files or the timing of Raft, instead of the abstract log. */
  readonly needsRaft?: true;
  /** Whether it needs the shipped sizes of entries and batches, instead of tiny ones. */
  readonly keepsBudgets?: true;
  /** The time over which the faults are spread, in ms. Default: `faultPhaseMs`. */
  readonly forMs?: number;
  /** Whether it installs editions of its own. For the other workloads, that is a `rollback`. */
  readonly deploys?: true;
  /** Whether it is a fault for the other workloads. */
  readonly disturbs?: true;
  /** Why no other workload can run beside it. */
  readonly aloneBecause?: string;
  /**
   * Whether its oracle predicts times or restarts, so that it injects all its faults itself. Other
   * workloads can join its run, but it joins none of theirs.
   */
  readonly isCalm?: true;
  /** Whether its programs run again after idle hours, with the same instances and client. */
  readonly resumes?: true;
  /** The cluster begins at the previous release's level, and either holds it or is upgraded. */
  readonly earlierLevel?: 'held' | 'upgraded';
}

const usual = ['deploy', 'fullMemory', 'wrongClocks'] as const;
const calm = { groups: 1, isCalm: true } as const;
const scripted = { ...calm, deploys: true, disturbs: true } as const;
const peers = {
  tolerates: ['wrongClocks', 'skewedClocks'],
  deploys: true,
  disturbs: true,
} as const;
const fillsMemory = { aloneBecause: 'it predicts what fits into a tiny memory' };
const store = { usesStore: true, tolerates: usual } as const;

function themeRow(theme: Theme): WorkloadRow {
  return { ...store, resumes: true, draw: (_, isAlone) => themeWorkload(theme, isAlone) };
}

const rows = {
  calls: {
    draw: callWorkload,
    tolerates: [...usual, 'skewedClocks', 'rollback', 'oldPeers'],
    resumes: true,
  },
  overload: {
    draw: overloadWorkload,
    tolerates: [...usual, 'skewedClocks'],
    disturbs: true,
    needsRaft: true,
  },
  ledgers: { draw: ledgerWorkload, tolerates: ['deploy', 'oldPeers'] },
  accounts: { draw: accountWorkload, tolerates: ['wrongClocks'], weight: 2 },
  replies: { draw: replyWorkload, tolerates: ['deploy', 'wrongClocks'] },
  values: { draw: valueWorkload, tolerates: ['oldPeers'] },
  timers: { draw: timerWorkload, tolerates: [...usual, 'rollback', 'oldPeers'], resumes: true },
  timeouts: {
    draw: timeoutWorkload,
    tolerates: ['deploy', 'wrongClocks'],
    disturbs: true,
  },
  children: { draw: childWorkload, tolerates: ['deploy', 'fullMemory'], weight: 2 },
  activities: { draw: activityWorkload, tolerates: ['fullMemory'] },
  doubt: {
    draw: doubtWorkload,
    tolerates: ['fullMemory'],
    aloneBecause: 'its short limits would end the attempts of others',
  },
  streams: { draw: streamWorkload, tolerates: usual },
  tenants: { draw: tenantWorkload, tolerates: ['deploy'], groups: 1, weight: 2 },
  rates: { draw: rateWorkload, tolerates: ['deploy', 'fullMemory'] },
  watches: { draw: watchWorkload, tolerates: ['fullMemory', 'wrongClocks'], groups: 1 },
  results: { draw: resultWorkload, tolerates: ['deploy', 'wrongClocks', 'oldPeers'] },
  feeds: { draw: feedWorkload, tolerates: usual },
  feedReaders: {
    draw: connectedReaderWorkload,
    tolerates: ['deploy'],
    forMs: burstPhaseMs,
    aloneBecause: 'the workload `feeds` sets another lease for readers',
  },
  patches: { draw: patchWorkload, tolerates: ['wrongClocks'] },
  web: { draw: webWorkload, tolerates: ['deploy', 'wrongClocks'] },
  recipes: { draw: recipeWorkload, tolerates: ['deploy', 'oldPeers'] },
  recipeEvents: {
    draw: recipeEventWorkload,
    tolerates: ['deploy', 'wrongClocks', 'oldPeers'],
    groups: 1,
  },
  erasure: { draw: erasureWorkload, tolerates: ['deploy'], needsRaft: true },
  desks: { draw: deskWorkload, groups: 2, deploys: true, disturbs: true, weight: 7 },
  peers: { draw: peerWorkload(false), ...peers, groups: 3 },
  oldLevelPeers: { draw: peerWorkload(true), ...peers, groups: 2, earlierLevel: 'upgraded' },
  backlogs: {
    draw: backlogWorkload,
    keepsBudgets: true,
    servers: [1, 1, 2],
    aloneBecause: 'it measures how a leader divides its time',
    needsRaft: true,
  },
  lastingOverload: {
    draw: lastingOverloadWorkload,
    tolerates: usual,
    aloneBecause: 'it measures the capacity of a leader; `overload` is the one that mixes',
    needsRaft: true,
    keepsBudgets: true,
    forMs: overloadMs,
  },
  ids: { draw: idWorkload, groups: 1, aloneBecause: 'it makes all ids expire within two seconds' },
  orders: { draw: orderWorkload, groups: 1, ...fillsMemory },
  trees: { draw: treeWorkload, groups: 2, ...fillsMemory },
  charts: { draw: chartWorkload, ...scripted, servers: [1, 2], needsRaft: true, weight: 2 },
  chartEdits: {
    draw: chartEditWorkload,
    ...scripted,
    aloneBecause: 'it stops the whole cluster with charts that do not fit',
    servers: [1, 3],
    needsRaft: true,
    weight: 2,
  },
  refactorings: { draw: refactoringWorkload, ...scripted, servers: [1] },
  leases: { draw: leaseWorkload, ...scripted, servers: [1], needsRaft: true },
  handOvers: { draw: handOverWorkload, ...scripted, groups: 2, servers: [3] },
  workers: { draw: workerWorkload, ...calm, servers: [1, 2] },
  interruptions: {
    draw: interruptionWorkload,
    ...calm,
    deploys: true,
    servers: [3],
    needsRaft: true,
  },
  limits: {
    draw: limitWorkload,
    ...calm,
    aloneBecause: 'its tiny limits would refuse the steps of others',
    servers: [1, 2],
    needsRaft: true,
    weight: 4,
  },
  oldLedgers: {
    draw: ledgerWorkload,
    aloneBecause: 'the other workloads expect the hold to end',
    groups: 1,
    servers: [3],
    needsRaft: true,
    earlierLevel: 'held',
  },
  strings: themeRow('strings'),
  scripts: themeRow('scripts'),
  collections: themeRow('collections'),
  listAppends: themeRow('listAppend'),
  queues: themeRow('queues'),
  pubSub: { ...store, draw: pubSubWorkload },
  failover: {
    draw: failoverWorkload,
    isCalm: true,
    disturbs: true,
    aloneBecause: 'it measures waits under a light load',
    servers: [3, 3, 5],
    maySplit: true,
    needsRaft: true,
    keepsBudgets: true,
  },
  restarts: { draw: restartWorkload, ...scripted, servers: [3], needsRaft: true },
  sortedLists: { draw: sortedListWorkload, tolerates: ['deploy', 'wrongClocks', 'oldPeers'] },
  defaults: {
    draw: defaultsWorkload,
    disturbs: true,
    aloneBecause: 'it skips eight days, and the options of others would apply to its machines',
    weight: 2,
  },
} satisfies Record<string, WorkloadRow>;

export type WorkloadName = keyof typeof rows;

export const workloadTable: Readonly<Record<WorkloadName, WorkloadRow>> = rows;
