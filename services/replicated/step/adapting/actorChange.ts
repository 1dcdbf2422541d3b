/** What the parts of an upgrade share while they adapt one instance (`adaptInstance.ts`). */
import type { AnyStateNode } from 'xstate';
import type { PackedActor, PackedState } from '../../model/packing/packedState.js';
import type { Timer } from '../../model/state/instance.js';
import { reach } from '../../model/state/storedCharts.js';
import type { DraftBase, StepResult } from '../../model/stepResult.js';
import type { StepContext } from '../../sandbox/stepContext.js';
import type { HostedChart } from '../evaluation/hostedLogic.js';
import type { StepSemantics } from '../evaluation/stepSemantics.js';
import type { ActorUpgrade, TransitionTime } from '../evaluation/upgradeStep.js';
import type { VersionCode } from '../machineVersions.js';
import type { ActorVersion } from './addedStates.js';
import { convertsPayloads } from './convertPayloads.js';
import { adaptHistory, type StateMatches, unpaired } from './matchStates.js';
import type { Delayed, Invoked, Matcher, Work } from './matchWork.js';
import { reactionTo } from './reactions.js';

/** An instance that is being adapted. Each part of the upgrade changes it in place. */
export interface Adaptation {
  readonly address: string;
  readonly key: string;
  readonly stepContext: StepContext;
  readonly semantics: StepSemantics;
  readonly rules: UpgradeRules;
  /** The children by their numbers. The root actor has the number 0, and is not among them. */
  readonly actors: Map<number, PackedActor>;
  timers: readonly Timer[];
  /** The highest number that a timer or an activity has got. */
  lastNumber: number;
  /** The children whose invocations have been found in the new chart. */
  readonly invoked: Set<number>;
  /** Maps the old id of each invocation in the root actor to its new id. */
  readonly rootIds: Map<string, string>;
}

/**
 * The decisions that an old log entry must take as its release did. `upgradeRules.ts` has today's,
 * and `log/legacy` the earlier ones.
 */
export interface UpgradeRules {
  readonly matcher: Matcher;
  readonly convertsPayloads: typeof convertsPayloads;
  readonly adaptHistory: typeof adaptHistory;
  /** Returns the `src` that the logic of a spawned child has in its parent's new chart. */
  spawnedSrcOf(child: PackedActor, before: HostedChart, after: HostedChart): string;
  /** Whether `child`, which has the id of the invocation `old`, is that invocation's child. */
  isListedChild(old: Invoked, child: PackedActor | undefined, all: readonly Invoked[]): boolean;
  /** Whether a timer that is neither pending nor recorded as finished counts as fired. */
  couldHaveFired(old: Delayed, next: Delayed): boolean;
  checkPast(change: ActorChange, work: Work, type: string, was?: number): void;
  findCompleted(instance: Adaptation, change: ActorChange): void;
  orderAfter(change: ActorChange): readonly string[] | undefined;
  /** Gives its output to an instance that `migrate` has moved into a final state. */
  withOutput(instance: Adaptation, root: PackedState, chart: HostedChart): PackedState;
  transitionTime(base: DraftBase, version: number, changes: readonly ActorChange[]): TransitionTime;
  /** Throws if the upgrade's step has sent an invalid message. */
  assertSendable(address: string, result: StepResult, versionCode: VersionCode): void;
}

/** The transitions of a state for one event. */
type Handler = readonly [node: AnyStateNode, type: string];

/** A timer, invocation or `onDone` of the new chart that counts as finished. */
export interface PastWork {
  readonly name: string;
  readonly handler: Handler;
  /** Set if the old chart has the work under the same name. */
  readonly oldHandler?: Handler | undefined;
}

/** A pending timer that keeps its deadline. */
interface KeptTimer {
  /** The type of its event, before and after the upgrade. */
  readonly types: readonly [old: string, next: string];
  /** Whether the new chart computes another deadline. Undefined if it needs an event, or chance. */
  readonly differs?: () => boolean | undefined;
}

export interface ActorChange extends ActorUpgrade {
  /** The timers by their numbers. */
  readonly keptTimers: Map<number, KeptTimer>;
  readonly past: PastWork[];
  readonly before: ActorVersion;
  readonly after: ActorVersion;
  readonly matches: StateMatches;
  /** The record of finished work, by old state and name. */
  readonly finished: ReadonlyMap<AnyStateNode | undefined, Map<string, number | undefined>>;
}

export function isRunning({ actors }: Adaptation, number = 0): boolean {
  const actor = actors.get(number);
  return number === 0 || (actor !== undefined && actor.hasEnded !== true);
}

export function finishedIn(
  { finished, matches }: ActorChange,
  node: AnyStateNode,
): Map<string, number | undefined> | undefined {
  return finished.get(matches.get(node));
}

/** Forgets the old names of the work that continues, and records the finished work that is gone. */
export function updateRecord<T extends Work>(
  { finished }: ActorChange,
  olds: readonly T[],
  pairs: ReadonlyMap<T, T>,
  hasFinished: (old: T) => boolean | undefined,
): void {
  for (const { node, name } of pairs.values()) finished.get(node)!.delete(name);
  for (const old of unpaired(olds, [], pairs)[0])
    if (hasFinished(old)) finished.get(old.node)!.set(old.name, old.reach);
}

/** Notes if the new chart moves on the event of finished work more surely than the old one. */
export function checkPast(
  change: ActorChange,
  { node, name }: Work,
  type: string,
  was?: number,
): void {
  const known = Math.max(was ?? finishedIn(change, node)!.get(name) ?? 0, reach.stays);
  if (reactionTo(change.after.chart, node, type).reach > known) change.stranded.push([node, type]);
}
