/**
 * Adapts one instance to a new version of its machine: migrates its state, and makes the timers and
 * invocations of all its actors match the new charts. If that is not possible, it throws, and the
 * upgrade is rejected.
 *
 * 1. Names identify work (`matchWork.ts`). Removed work stops, and added work starts.
 * 2. Finished work is not done again while its state is active (`evaluation/finishedWork.ts`).
 * 3. Adapting is a step, which takes the enabled `always` and `onDone` transitions. An instance
 *    that would then wait for something past does not fit (`reactions.ts`).
 * 4. A state that becomes active is entered (`evaluation/stateEntry.ts`), unless its entry
 *    actions count as done (`addedStates.ts`).
 * 5. A context field that the deploy adds gets its value from `migrate` (`contextFields.ts`).
 *
 * This file walks through the instance's actors, and `adaptActor.ts` adapts each machine actor.
 *
 * A paused or failed instance takes those transitions after its repair, and does not fit if it
 * would skip a new child machine or instance. A child whose id a later spawn has taken appears to
 * `migrate` under its `sessionId`, and keeps running if `migrate` leaves it out.
 */

import type { EventObject } from 'xstate';
import { parseBuiltInEvent } from '../../../../machines/xstate/xstateInternals.js';
import type { Packed } from '../../model/packing/pack.js';
import {
  type PackedActor,
  type PackedState,
  parseState,
  snapshotTemplateOf,
  stringifyState,
} from '../../model/packing/packedState.js';
import { type Activity, parseAddress, type Timer } from '../../model/state/instance.js';
import type { ComputedDraft, DraftBase } from '../../model/stepResult.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { withActivityActors } from '../evaluation/actorSystem.js';
import {
  activitySource,
  childLogic,
  type HostedChart,
  type HostedLogic,
} from '../evaluation/hostedLogic.js';
import type { HostedMachine } from '../evaluation/hostedMachine.js';
import { applyStep, type DraftOptions } from '../evaluation/instanceDraft.js';
import type { TransitionTime } from '../evaluation/upgradeStep.js';
import { noActor } from '../failure.js';
import { publicAddressOf, type VersionCode } from '../machineVersions.js';
import { cancellationsAtEnd, cancellationsBetween } from '../messages/links.js';
import { MissingState, upgradeEvent } from '../stepRunner.js';
import { type ActorChange, type Adaptation, isRunning } from './actorChange.js';
import { adaptActor } from './adaptActor.js';
import { addedFieldsOf, lackedFields, lackedFieldsError } from './contextFields.js';
import { PayloadConverter } from './convertPayloads.js';
import { childRemedy } from './matchWork.js';
import { currentRules, type UpgradeSemantics } from './upgradeRules.js';

export interface VersionChange {
  /** The old version of the machines, which started the instance's timers and invocations. */
  readonly previous: VersionCode;
  readonly versionCode: VersionCode;
  /** Receives what was decided for each machine actor, the root first. */
  readonly onAdapted?: ((changes: readonly ActorChange[]) => void) | undefined;
}

/** Returns the machine of an instance in a new version. Throws if that version has removed it. */
export function hostedMachineOf(versionCode: VersionCode, address: string): HostedMachine {
  const { machine } = parseAddress(address);
  const hosted = versionCode.machines.get(machine);
  if (hosted !== undefined) return hosted;
  const remedy = 'let its instances end, forget them, or name it in `storedAs`';
  throw new Error(`the new version lacks the machine ${machine}; ${remedy}`);
}

/** Returns an instance's state under the new machine version. A failed instance stays failed. */
export function upgradeDraft(
  change: VersionChange,
  base: DraftBase,
  options: DraftOptions,
): ComputedDraft {
  hostedMachineOf(change.versionCode, base.address);
  const { failure, reason } = base;
  if (failure === undefined) return new InstanceUpgrade(change, base, options).draft();
  // If an `after` timer caused the failure, the upgrade may rename its event. So treat the failed
  // event as a pending timer, with the number 0.
  const { event, to, from } = failure;
  const type = (event as EventObject | undefined)?.type ?? '';
  const redelivery: Timer = { id: type, dueMs: options.stepContext.at, number: 0, event, to, from };
  const timers = failure.timers.concat(event === undefined ? [] : { ...redelivery, actor: to });
  const resumedBase = { ...base, timers, activities: failure.activities };
  const upgrade = new InstanceUpgrade(change, resumedBase, options);
  const draft = upgrade.draft();
  const { event: failedEvent, from: eventVersion } =
    draft.timers.find(({ number }) => number === 0) ?? redelivery;
  // If the failed activity is gone, `retry` only resumes the instance.
  const isCured = !event && failure.activities.length > 0 && draft.activities.length === 0;
  const state = { ...draft.state, status: 'error' } as const;
  return {
    ...draft,
    state,
    text: stringifyState({ ...parseState(draft.text), status: 'error' }),
    timers: [],
    activities: [],
    failure: {
      ...failure,
      refusedBy: undefined,
      refusedByCharts: undefined,
      hasTimedOut: undefined,
      from: eventVersion,
      ...(failedEvent === undefined ? {} : { event: upgrade.renameOutcome(failedEvent) }),
      ...(isCured && options.stepContext.runsOnce && { event: upgradeEvent, to: noActor }),
      timers: draft.timers.filter(({ number }) => number !== 0),
      activities: draft.activities,
    },
    reason,
  };
}

class InstanceUpgrade {
  readonly #change: VersionChange;
  readonly #base: DraftBase;
  readonly #options: DraftOptions;
  readonly #instance: Adaptation;
  readonly #oldState: PackedState;
  #root: PackedState;
  /** The logic of each actor, before and after the upgrade. */
  readonly #logics = new Map<number, readonly [HostedLogic | undefined, HostedLogic | undefined]>();
  readonly #activities: readonly Activity[];
  /** Set if the new version converts payloads. */
  readonly #payloads: PayloadConverter | undefined;
  readonly #changes: ActorChange[] = [];

  constructor(change: VersionChange, base: DraftBase, options: DraftOptions) {
    const { address, release: from, timers } = base;
    const { key } = parseAddress(address);
    this.#change = change;
    this.#base = base;
    this.#options = options;
    const { stepContext, semantics, lastNumber } = options;
    const rules = (semantics as UpgradeSemantics).upgradeRulesOf?.(stepContext) ?? currentRules;
    // An attempt or a failed event can be older than its instance.
    if (from < change.versionCode.version && rules.convertsPayloads(change.versionCode, 0))
      this.#payloads = new PayloadConverter(change.versionCode, address, stepContext);
    const readStored = () => withActivityActors({ ...base, key, state: parseState(base.text) });
    // Each migration gets its own copy, because `migrate` may mutate its argument.
    const migrateTo = (versionCode: VersionCode) =>
      semantics.migrate(versionCode, { address, state: readStored().state, from }, stepContext);
    this.#activities = readStored().activities;
    const failedInUpgrade = base.failure?.refusedBy !== undefined;
    this.#oldState = failedInUpgrade ? readStored().state : migrateTo(change.previous);
    this.#root = migrateTo(change.versionCode);
    if (base.failure !== undefined) this.#root = { ...this.#root, status: 'active' };
    this.#instance = {
      address,
      key,
      stepContext,
      semantics,
      rules,
      timers,
      lastNumber,
      actors: new Map(this.#root.actors?.map((actor) => [actor.number, actor])),
      invoked: new Set(),
      rootIds: new Map(),
    };
  }

  draft(): ComputedDraft {
    const { previous, versionCode } = this.#change;
    const instance = this.#instance;
    const hosted = hostedMachineOf(versionCode, instance.address);
    const oldChart = previous.machines.get(hosted.name)?.chart;
    this.#root = instance.rules.adaptHistory(this.#root, oldChart, hosted.chart);
    if (!hosted.hasState(this.#root)) throw new MissingState();
    const isFinal = snapshotTemplateOf(hosted.chart.machine, this.#root.value).status === 'done';
    if (isFinal || this.#root.status !== 'active') return this.#finalDraft(hosted.chart, oldChart);
    // Drop the timer that removes a finished instance, as `migrate` may have made it active.
    instance.timers = instance.timers
      .filter(({ event }) => event !== undefined)
      .map((timer) => this.#convertTimer(timer));
    this.#logics.set(0, [oldChart, hosted.chart]);
    this.#adaptMachine(0);
    // Parents have lower numbers, so each child was already renamed or stopped by its parent.
    for (const number of instance.actors.keys()) this.#adaptChild(instance.actors.get(number)!);
    return this.#step(hosted);
  }

  /** Enters the added states, starts the added work, and takes the enabled transitions. */
  #step(hosted: HostedMachine): ComputedDraft {
    const { versionCode, onAdapted } = this.#change;
    const instance = this.#instance;
    const { address, key, actors, rules, semantics, stepContext, lastNumber } = instance;
    const timers = instance.timers.filter(({ actor }) => isRunning(instance, actor));
    const activities = this.#activities
      .filter(({ actor }) => isRunning(instance, actor))
      .map((activity) => this.#adaptActivity(activity));
    const { actors: _, ...root } = this.#root;
    const state = actors.size === 0 ? root : { ...root, actors: [...actors.values()] };
    const { countsInvocations, keepsValues } = semantics;
    const stepBase = { key, state, timers, activities, countsInvocations, keepsValues };
    const step = (time: TransitionTime) => {
      const run = () => hosted.createSystem(key).upgrade(stepBase, this.#changes, time);
      return inSandbox(stepContext, `${hosted.name}/invoke ${key}`, run, semantics.enterSandbox);
    };
    const time = rules.transitionTime(this.#base, versionCode.version, this.#changes);
    let result = step(time);
    rules.assertSendable(address, result, versionCode);
    if (time === 'trial') result = step('later');
    if (semantics.refusesGuesses) this.#assertHasFields(result.state);
    onAdapted?.(this.#changes);
    const emitted = [...cancellationsBetween(this.#oldState, state), ...result.emitted];
    const base = { ...this.#base, timers, activities };
    return applyStep(base, { ...result, emitted }, versionCode, { ...this.#options, lastNumber });
  }

  /** `state` is the result of the upgrade's step, whose entry actions may have set a field. */
  #assertHasFields(state: PackedState): void {
    const idsOf = (actor: PackedActor | undefined): string[] =>
      actor === undefined ? [] : [...idsOf(this.#instance.actors.get(actor.parent)), actor.id];
    for (const { number, before, after } of this.#changes) {
      const child = state.actors?.find((it) => it.number === number && !it.hasEnded);
      const own = number === 0 ? state : child?.state;
      if (own === undefined) continue;
      const added = addedFieldsOf(before.chart.original, after.chart.original);
      const lacked = lackedFields(added, own.context);
      if (lacked.length === 0) continue;
      const { machine } = publicAddressOf(this.#change.versionCode, this.#base.address);
      throw lackedFieldsError(machine, idsOf(child), lacked);
    }
  }

  #finalDraft(chart: HostedChart, oldChart: HostedChart | undefined): ComputedDraft {
    this.#root = this.#instance.rules.withOutput(this.#instance, this.#root, chart);
    const state = this.#root.status === 'active' ? { ...this.#root, status: 'done' } : this.#root;
    const { root } = (oldChart ?? chart).machine;
    const emitted =
      this.#oldState.status === 'done' ? [] : cancellationsAtEnd(this.#oldState, root);
    const noEffects = { emitted, timers: [], kept: [], started: [], effects: [] };
    const result = { state, isChanged: true, handled: false, activityEvents: [], ...noEffects };
    const draft = applyStep(this.#base, result as never, this.#change.versionCode, this.#options);
    if (!this.#instance.timers.some(({ event }) => event === undefined)) return draft;
    return { ...draft, timers: this.#instance.timers, lastNumber: this.#options.lastNumber };
  }

  /** Updates the actor id in an activity's outcome event that step semantics 1 or 2 has stored. */
  renameOutcome(event: Packed): Packed {
    const { type, actorId } = event as { readonly type: string; readonly actorId?: string };
    const id = actorId === undefined ? undefined : this.#instance.rootIds.get(actorId);
    if (id === undefined || parseBuiltInEvent(type)?.isOfActor !== true) return event;
    return { ...(event as object), type: type.slice(0, -actorId!.length) + id, actorId: id };
  }

  #spawnedSrcOf(child: PackedActor): string {
    const [before, after] = this.#logics.get(child.parent)!;
    if (before?.kind !== 'machine' || after?.kind !== 'machine') return child.src;
    return this.#instance.rules.spawnedSrcOf(child, before, after);
  }

  #adaptChild(child: PackedActor): void {
    const { number, parent, id } = child;
    const [oldParent, newParent] = this.#logics.get(parent)!;
    const oldSrc =
      this.#oldState.actors?.find((actor) => actor.number === number)?.src ?? child.src;
    const isSettled = child.src !== oldSrc || this.#instance.invoked.has(number);
    const src = isSettled ? child.src : this.#spawnedSrcOf(child);
    this.#instance.actors.set(number, { ...child, src });
    const [oldLogic, logic] = [childLogic(oldParent, oldSrc), childLogic(newParent, src)];
    this.#logics.set(number, [oldLogic, logic]);
    if (child.hasEnded === true && this.#payloads !== undefined)
      this.#instance.actors.set(
        number,
        this.#payloads.endedChild({ ...child, src }, this.#base.release),
      );
    if (!isRunning(this.#instance, number)) return;
    if (logic === undefined || stateFormatOf(logic) !== stateFormatOf(oldLogic ?? logic)) {
      const problem = logic === undefined ? 'lacks' : 'has another kind of logic for';
      throw new Error(
        `the new chart ${problem} ${src}, which the child ${id} runs; keep it, or ${childRemedy}`,
      );
    }
    if (logic.kind === 'machine') this.#adaptMachine(number);
  }

  #adaptActivity(activity: Activity): Activity {
    const pathOf = (number: number): string[] => {
      const actor = this.#instance.actors.get(number);
      return actor === undefined ? [] : [...pathOf(actor.parent), actor.src];
    };
    const child = this.#instance.actors.get(activity.actor!)!;
    const adapted = { ...activity, id: child.id, source: activitySource(pathOf(child.number)) };
    return this.#payloads?.activity(adapted, this.#base.release, child) ?? adapted;
  }

  #convertTimer(timer: Timer): Timer {
    if (this.#payloads === undefined || timer.to === noActor) return timer;
    return this.#payloads.timer(
      timer,
      this.#base.release,
      this.#instance.actors.get(timer.to ?? 0),
    );
  }

  #adaptMachine(number: number): void {
    const { actors, rules } = this.#instance;
    const chartsOf = (of: number) => this.#logics.get(of) as [HostedChart | undefined, HostedChart];
    const [[oldChart, chart], [oldRoot, root]] = [chartsOf(number), chartsOf(0)];
    const actor = actors.get(number);
    const stored = actor?.state ?? this.#root;
    const { state, change } = adaptActor(this.#instance, {
      number,
      oldChart,
      oldState: this.#oldState.actors?.find((it) => it.number === number)?.state ?? this.#oldState,
      chart,
      state: actor === undefined ? stored : rules.adaptHistory(stored, oldChart, chart),
      roots: [(oldRoot ?? root).original, root.original],
    });
    this.#changes.push(change);
    if (actor === undefined) this.#root = state;
    else actors.set(number, { ...actor, state });
  }
}

/** Returns the storage format of a logic's state. The kinds `effect` and `activity` share one. */
function stateFormatOf({ kind }: HostedLogic): string {
  return kind === 'effect' ? 'activity' : kind;
}
