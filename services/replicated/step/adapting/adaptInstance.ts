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
 * A paused or failed instance takes those transitions after its repair, and does not fit if it
 * would skip a new child machine or instance. A child whose id a later spawn has taken appears to
 * `migrate` under its `sessionId`, and keeps running if `migrate` leaves it out.
 */

import type { AnyStateNode, EventObject } from 'xstate';
import {
  activeStateNodes,
  afterEventType,
  defaultInvokeId,
  doneStateEventType,
  implementationsOf,
  isInline,
  parseBuiltInEvent,
  transitionsByEvent,
  writtenInvokeId,
} from '../../../../machines/xstate/xstateInternals.js';
import { copyJson, type Packed, pack } from '../../model/packing/pack.js';
import {
  type PackedActor,
  type PackedMachineState,
  type PackedState,
  parseState,
  resolveSnapshot,
  snapshotTemplateOf,
  stringifyState,
  withChildViews,
} from '../../model/packing/packedState.js';
import { type Activity, parseAddress, type Timer } from '../../model/state/instance.js';
import { reach } from '../../model/state/storedCharts.js';
import type { ComputedDraft, DraftBase } from '../../model/stepResult.js';
import { timerDelayMs } from '../../model/stepResult.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import { withActivityActors } from '../evaluation/actorSystem.js';
import { assertDelay } from '../evaluation/checkedDelays.js';
import { timerNameOf } from '../evaluation/finishedWork.js';
import {
  activitySource,
  childLogic,
  type HostedChart,
  type HostedLogic,
} from '../evaluation/hostedLogic.js';
import type { HostedMachine } from '../evaluation/hostedMachine.js';
import { applyStep, type DraftOptions } from '../evaluation/instanceDraft.js';
import { hasEntryActions } from '../evaluation/stateEntry.js';
import {
  type ActorUpgrade,
  compute,
  doneEventOf,
  isComplete,
  type TransitionTime,
  unavailableEvent,
} from '../evaluation/upgradeStep.js';
import { noActor } from '../failure.js';
import { endActor, type MachineRelease, publicAddressOf } from '../machineVersions.js';
import { encodeMessage, isMessageEvent } from '../messages/encodeMessage.js';
import { cancellationsAtEnd, cancellationsBetween } from '../messages/links.js';
import { MissingState, upgradeEvent } from '../stepRunner.js';
import { actionLabelsOf } from './actionLabels.js';
import { type ActorVersion, isEntryDone } from './addedStates.js';
import { addedFieldsOf, lackedFields, lackedFieldsError } from './contextFields.js';
import { convertsPayloads, PayloadConverter } from './convertPayloads.js';
import { findSpawn, hashOfUse, inlineSitesOf, twinsIn } from './inlineLogic.js';
import { adaptHistory, areRelated, isNamedIn, type StateMatches, unpaired } from './matchStates.js';
import {
  assertTimersUnshifted,
  childRemedy,
  type Delayed,
  type Invoked,
  type Matcher,
  matchByNames,
  type UpgradeSemantics,
  type Work,
} from './matchWork.js';
import { handlesEvent, reactionTo, sitesWithUses } from './reactions.js';

export interface ReleaseChange {
  /** The old version of the machines, which started the instance's timers and invocations. */
  readonly previous: MachineRelease;
  readonly release: MachineRelease;
  /** Receives what was decided for each machine actor, the root first. */
  readonly onAdapted?: ((changes: readonly ActorChange[]) => void) | undefined;
}

/** Returns the machine of an instance in a new version. Throws if that version has removed it. */
export function hostedMachineOf(release: MachineRelease, address: string): HostedMachine {
  const { machine } = parseAddress(address);
  const hosted = release.machines.get(machine);
  if (hosted !== undefined) return hosted;
  const remedy = 'let its instances end, forget them, or name it in `storedAs`';
  throw new Error(`the new version lacks the machine ${machine}; ${remedy}`);
}

/** Returns an instance's state under the new machine version. A failed instance stays failed. */
export function upgradeDraft(
  change: ReleaseChange,
  base: DraftBase,
  options: DraftOptions,
): ComputedDraft {
  hostedMachineOf(change.release, base.address);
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

/** The transitions of a state for one event. */
type Handler = readonly [node: AnyStateNode, type: string];

/** A timer, invocation or `onDone` of the new chart that counts as finished. */
interface PastWork {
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

class InstanceUpgrade {
  readonly #change: ReleaseChange;
  readonly #base: DraftBase;
  readonly #options: DraftOptions;
  readonly #key: string;
  readonly #oldState: PackedState;
  #root: PackedState;
  readonly #actors: Map<number, PackedActor>;
  /** The logic of each actor, before and after the upgrade. */
  readonly #logics = new Map<number, readonly [HostedLogic | undefined, HostedLogic | undefined]>();
  readonly #activities: readonly Activity[];
  /** Set if the new version converts payloads. */
  readonly #payloads: PayloadConverter | undefined;
  #timers: readonly Timer[];
  #lastNumber: number;
  /** The children whose invocations have been found in the new chart. */
  readonly #invoked = new Set<number>();
  readonly #changes: ActorChange[] = [];
  readonly #matcher: Matcher;
  /** Maps the old id of each invocation in the root actor to its new id. */
  readonly #rootIds = new Map<string, string>();

  constructor(change: ReleaseChange, base: DraftBase, options: DraftOptions) {
    const { address, release: from, timers } = base;
    const { key } = parseAddress(address);
    this.#change = change;
    this.#base = base;
    this.#options = options;
    this.#key = key;
    this.#timers = timers;
    const { matcher, loggedMatcher = matchByNames }: UpgradeSemantics = options.semantics;
    this.#matcher = (!this.#isLogged && matcher) || loggedMatcher;
    // An attempt or a failed event can be older than its instance.
    if (this.#isLogged && from < change.release.version && convertsPayloads(change.release, 0))
      this.#payloads = new PayloadConverter(change.release, address, options.stepContext);
    this.#lastNumber = options.lastNumber;
    const readStored = () => withActivityActors({ ...base, key, state: parseState(base.text) });
    // Each migration gets its own copy, because `migrate` may mutate its argument.
    const migrateTo = (release: MachineRelease) =>
      options.semantics.migrate(
        release,
        { address, state: readStored().state, from },
        options.stepContext,
      );
    this.#activities = readStored().activities;
    const failedInUpgrade = base.failure?.refusedBy !== undefined;
    this.#oldState = failedInUpgrade ? readStored().state : migrateTo(change.previous);
    this.#root = migrateTo(change.release);
    if (base.failure !== undefined) this.#root = { ...this.#root, status: 'active' };
    this.#actors = new Map(this.#root.actors?.map((actor) => [actor.number, actor]));
  }

  draft(): ComputedDraft {
    const { previous, release } = this.#change;
    const hosted = hostedMachineOf(release, this.#base.address);
    const oldChart = previous.machines.get(hosted.name)?.chart;
    if (this.#isLogged) this.#root = adaptHistory(this.#root, oldChart, hosted.chart);
    if (!hosted.hasState(this.#root)) throw new MissingState();
    const isFinal = snapshotTemplateOf(hosted.chart.machine, this.#root.value).status === 'done';
    if (isFinal || this.#root.status !== 'active') return this.#finalDraft(hosted.chart, oldChart);
    // Drop the timer that removes a finished instance, as `migrate` may have made it active.
    this.#timers = this.#timers.filter(({ event }) => event !== undefined);
    this.#timers = this.#timers.map((timer) => this.#convertTimer(timer));
    this.#logics.set(0, [oldChart, hosted.chart]);
    this.#adaptMachine(0);
    // Parents have lower numbers, so each child was already renamed or stopped by its parent.
    for (const number of this.#actors.keys()) this.#adaptChild(this.#actors.get(number)!);
    const timers = this.#timers.filter(({ actor }) => this.#isRunning(actor));
    const activities = this.#activities
      .filter(({ actor }) => this.#isRunning(actor))
      .map((activity) => this.#adaptActivity(activity));
    const { actors: _, ...root } = this.#root;
    const state = this.#actors.size === 0 ? root : { ...root, actors: [...this.#actors.values()] };
    const options = { ...this.#options, lastNumber: this.#lastNumber };
    const base = { ...this.#base, timers, activities };
    const { countsInvocations, keepsValues } = options.semantics;
    const stepBase = { key: this.#key, state, timers, activities, countsInvocations, keepsValues };
    const salt = `${hosted.name}/invoke ${this.#key}`;
    const step = (time: TransitionTime) => {
      const run = () => hosted.createSystem(this.#key).upgrade(stepBase, this.#changes, time);
      return inSandbox(options.stepContext, salt, run, options.semantics.enterSandbox);
    };
    const time = this.#transitionTime();
    let result = step(time);
    // The check of a deploy stores no draft, so it must meet an invalid message here.
    if (this.#isLogged)
      for (const sent of result.emitted.filter(isMessageEvent))
        encodeMessage(base.address, sent, release);
    if (time === 'trial') result = step('later');
    if (options.semantics.refusesGuesses) this.#assertHasFields(result.state);
    this.#change.onAdapted?.(this.#changes);
    const emitted = [...cancellationsBetween(this.#oldState, state), ...result.emitted];
    return applyStep(base, { ...result, emitted }, release, options);
  }

  /** `state` is the result of the upgrade's step, whose entry actions may have set a field. */
  #assertHasFields(state: PackedState): void {
    const idsOf = (actor: PackedActor | undefined): string[] =>
      actor === undefined ? [] : [...idsOf(this.#actors.get(actor.parent)), actor.id];
    for (const { number, before, after } of this.#changes) {
      const child = state.actors?.find((it) => it.number === number && !it.hasEnded);
      const own = number === 0 ? state : child?.state;
      if (own === undefined) continue;
      const added = addedFieldsOf(before.chart.original, after.chart.original);
      const lacked = lackedFields(added, own.context);
      if (lacked.length === 0) continue;
      const { machine } = publicAddressOf(this.#change.release, this.#base.address);
      throw lackedFieldsError(machine, idsOf(child), lacked);
    }
  }

  #transitionTime(): TransitionTime {
    if (!this.#isLogged) return 'never';
    const { failure, pause } = this.#base;
    // If only an earlier deploy has failed the instance, this one resumes it, so its entry may act.
    const isResumed =
      failure?.refusedBy === this.#change.release.version &&
      Object(failure.event).type === upgradeEvent.type &&
      this.#changes.some(({ entered }) => entered.length > 0);
    return pause || (failure && !isResumed) ? 'trial' : 'now';
  }

  #finalDraft({ machine }: HostedChart, oldChart: HostedChart | undefined): ComputedDraft {
    if (this.#isLogged && this.#root.status === 'active' && machine.root.output !== undefined) {
      const snapshot = resolveSnapshot(machine, this.#root);
      const outputOf = (): Packed => {
        const event = doneEventOf(machine.root, snapshot);
        const output = compute('the output', machine.root.output, snapshot, undefined, event);
        return pack(output, 'output', withChildViews);
      };
      const { output = inSandbox(this.#options.stepContext, this.#key, outputOf) } = this.#root;
      this.#root = { ...this.#root, output };
    }
    const state = this.#root.status === 'active' ? { ...this.#root, status: 'done' } : this.#root;
    const { root } = oldChart?.machine ?? machine;
    const emitted =
      this.#oldState.status === 'done' ? [] : cancellationsAtEnd(this.#oldState, root);
    const noEffects = { emitted, timers: [], kept: [], started: [], effects: [] };
    const result = { state, isChanged: true, handled: false, activityEvents: [], ...noEffects };
    const draft = applyStep(this.#base, result as never, this.#change.release, this.#options);
    if (!this.#timers.some(({ event }) => event === undefined)) return draft;
    return { ...draft, timers: this.#timers, lastNumber: this.#options.lastNumber };
  }

  /** Updates the actor id in an activity's outcome event that step semantics 1 or 2 has stored. */
  renameOutcome(event: Packed): Packed {
    const { type, actorId } = event as { readonly type: string; readonly actorId?: string };
    const id = actorId === undefined ? undefined : this.#rootIds.get(actorId);
    if (id === undefined || parseBuiltInEvent(type)?.isOfActor !== true) return event;
    return { ...(event as object), type: type.slice(0, -actorId!.length) + id, actorId: id };
  }

  #isRunning(number = 0): boolean {
    const actor = this.#actors.get(number);
    return number === 0 || (actor !== undefined && actor.hasEnded !== true);
  }

  /** A step that every server runs, also in a replay, must keep the result of its release. */
  get #isLogged(): boolean {
    return this.#options.stepContext.runsOnce === true;
  }

  /** Returns the `src` that the logic of a spawned child has in the new chart. */
  #spawnedSrcOf({ parent, id, src, hasEnded }: PackedActor): string {
    const [before, after] = this.#logics.get(parent)!;
    if (before?.kind !== 'machine' || after?.kind !== 'machine' || !this.#isLogged) return src;
    const sites = sitesWithUses(before);
    if (!sites.has(src)) return src;
    // Logic that is used in several places has the `src` of the first.
    const places = [...sites].filter(
      ([other, { storedAs = other }]) => storedAs === src || other === src,
    );
    const named = places.filter(([, site]) => site.id === id);
    const origins = named.length > 0 ? named : places;
    const newSites = sitesWithUses(after);
    const matches = origins.flatMap(([, it]) => findSpawn(it, sites, newSites) ?? []);
    const logics = new Set(matches.map((match) => childLogic(after, match)));
    // A later deploy must again find all places from which the child may come.
    if (matches.length === origins.length && logics.size === 1)
      return newSites.get(matches[0]!)!.storedAs ?? matches[0]!;
    if (hasEnded === true) return '';
    const { state } = sites.get(src)!;
    const problem = `the new chart lacks the inline logic of the child ${id}, or it is ambiguous`;
    const remedy = `first deploy an edit that only gives an \`id\` to each spawn in ${state}`;
    throw new Error(`${problem}; ${remedy}; or keep it, or ${childRemedy}`);
  }

  #adaptChild(child: PackedActor): void {
    const { number, parent, id } = child;
    const [oldParent, newParent] = this.#logics.get(parent)!;
    const oldSrc =
      this.#oldState.actors?.find((actor) => actor.number === number)?.src ?? child.src;
    const isSettled = child.src !== oldSrc || this.#invoked.has(number);
    const src = isSettled ? child.src : this.#spawnedSrcOf(child);
    this.#actors.set(number, { ...child, src });
    const [oldLogic, logic] = [childLogic(oldParent, oldSrc), childLogic(newParent, src)];
    this.#logics.set(number, [oldLogic, logic]);
    if (child.hasEnded === true && this.#payloads !== undefined)
      this.#actors.set(number, this.#payloads.endedChild({ ...child, src }, this.#base.release));
    if (!this.#isRunning(number)) return;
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
      const actor = this.#actors.get(number);
      return actor === undefined ? [] : [...pathOf(actor.parent), actor.src];
    };
    const child = this.#actors.get(activity.actor!)!;
    const adapted = { ...activity, id: child.id, source: activitySource(pathOf(child.number)) };
    return this.#payloads?.activity(adapted, this.#base.release, child) ?? adapted;
  }

  #convertTimer(timer: Timer): Timer {
    if (this.#payloads === undefined || timer.to === noActor) return timer;
    return this.#payloads.timer(timer, this.#base.release, this.#actors.get(timer.to ?? 0));
  }

  #adaptMachine(number: number): void {
    const [oldChart, chart] = this.#logics.get(number) as [HostedChart | undefined, HostedChart];
    const actor = this.#actors.get(number);
    let state = actor?.state ?? this.#root;
    if (actor !== undefined && this.#isLogged) state = adaptHistory(state, oldChart, chart);
    const oldState =
      this.#oldState.actors?.find((candidate) => candidate.number === number)?.state ??
      this.#oldState;
    const template = tryTemplate(chart, state);
    if (template?.status !== 'active') {
      const problem = template === undefined ? 'which its new chart lacks' : 'which is final';
      const subject = `the child ${actor!.id} is in ${JSON.stringify(state.value)}`;
      throw new Error(`${subject}, ${problem}; keep that state, or \`migrate\` the child`);
    }
    const oldTemplate = oldChart && tryTemplate(oldChart, oldState);
    const oldNodes = oldTemplate?.status === 'active' ? activeStateNodes(oldTemplate) : [];
    const nodes = activeStateNodes(template);
    const recordOf = ({ id }: AnyStateNode) =>
      new Map(oldState.finishedWork?.filter((it) => it[0] === id).map((it) => [it[1], it[2]]));
    const matches = this.#matcher.states(oldNodes, nodes);
    const added = nodes.filter((it) => !matches.has(it) && !isNamedIn(state.value, it));
    const edit = {
      before: { chart: oldChart ?? chart, state: oldState, nodes: oldNodes },
      after: { chart, state, nodes },
      matches,
    };
    const { semantics, stepContext } = this.#options;
    const [oldRoot, root] = this.#logics.get(0) as [HostedChart | undefined, HostedChart];
    const roots = [(oldRoot ?? root).original, root.original] as const;
    const enters =
      semantics.entersStates &&
      added.some(hasEntryActions) &&
      !inSandbox(
        stepContext,
        this.#key,
        () => isEntryDone({ ...edit, roots }, added),
        semantics.enterSandbox,
      );
    const change: ActorChange = {
      number,
      ...edit,
      entered: enters ? added : [],
      delays: [],
      past: [],
      keptTimers: new Map(),
      finished: new Map(oldNodes.map((node) => [node, recordOf(node)])),
      invocations: [],
      completed: [],
      stranded: [],
    };
    this.#changes.push(change);
    for (const { number: timer, actor: owner = 0, event } of this.#timers) {
      const { type } = event as unknown as EventObject;
      if (owner === number && !parseBuiltInEvent(type))
        change.keptTimers.set(timer, { types: [type, type] });
    }
    this.#adaptAfterTimers(change);
    this.#assertEventsHandled(change);
    const childIds = this.#adaptInvocations(change);
    if (this.#isLogged) this.#findCompleted(change);
    const finishedWork = nodes.flatMap((node) =>
      [...(finishedIn(change, node) ?? [])].map(([name, was = 0]) => [node.id, name, was] as const),
    );
    const { childIds: _, finishedWork: _old, ...rest } = state;
    const order = this.#isLogged ? orderAfter(change) : undefined;
    const adapted = {
      ...rest,
      value: template.value,
      ...(childIds.length > 0 && { childIds }),
      ...(order && { order }),
      ...(this.#options.semantics.recordsWork && { finishedWork }),
    };
    if (actor === undefined) this.#root = adapted;
    else this.#actors.set(number, { ...actor, state: adapted });
  }

  /** Finds the complete states whose `onDone` the actor has not been offered. */
  #findCompleted(change: ActorChange): void {
    const { number, before, after, matches } = change;
    for (const node of after.nodes.filter((it) => isComplete(it, after.nodes)).toReversed()) {
      const [old, type] = [matches.get(node), doneStateEventType(node.id)];
      const oldType = old && isComplete(old, before.nodes) && doneStateEventType(old.id);
      // An earlier deploy may have left the event to a timer.
      const waiting = this.#timers.find(
        (it) => (it.to ?? 0) === number && Object(it.event).type === oldType,
      );
      if (waiting?.number === 0) continue;
      this.#timers = this.#timers.filter((it) => it !== waiting);
      const reaction = oldType && !waiting ? reactionTo(before.chart, old, oldType) : undefined;
      const was = reaction ? reaction.reach || (finishedIn(change, node)!.get('onDone') ?? 0) : -1;
      if (was === reach.stays) finishedIn(change, node)!.set('onDone', was);
      const isNew = reactionTo(after.chart, node, type).reach > Math.min(was, reach.mayMove);
      if (!isNew && oldType)
        change.past.push({ name: 'onDone', handler: [node, type], oldHandler: [old, oldType] });
      if (!isNew || !after.nodes.some((it) => transitionsByEvent(it).has(type))) continue;
      const gone = old ? [] : unpaired(before.nodes, [], matches)[0];
      if (gone.some((it) => isComplete(it, before.nodes) && areRelated(it, node, matches)))
        throw new Error(`the \`onDone\` of ${node.id} may have run; rename one state per deploy`);
      if (was === reach.stays) change.stranded.push([node, type]);
      else change.completed.push(node);
    }
  }

  /** Notes if the new chart moves on the event of finished work more surely than the old one. */
  #checkPast(change: ActorChange, { node, name }: Work, type: string, was?: number): void {
    const known = Math.max(was ?? finishedIn(change, node)!.get(name) ?? 0, reach.stays);
    if (this.#isLogged && reactionTo(change.after.chart, node, type).reach > known)
      change.stranded.push([node, type]);
  }

  // ---- timers

  #adaptAfterTimers(change: ActorChange): void {
    const isAfterTimer = ({ id, event, actor = 0, to = 0 }: Timer) =>
      actor === change.number &&
      to === actor &&
      id !== undefined &&
      parseBuiltInEvent((event as unknown as EventObject).type)?.kind === 'after';
    const pending = new Map(this.#timers.filter(isAfterTimer).map((timer) => [timer.id!, timer]));
    const { number, before, after, matches, finished } = change;
    const nowMs = this.#options.stepContext.at;
    const olds = this.#delaysIn(before, number).map((it) => ({
      ...it,
      timer: pending.get(typeOf(it)),
    }));
    const news = this.#delaysIn(after, number);
    const entryOf = (node: AnyStateNode | undefined): number | undefined =>
      olds
        .map((it) => (it.node === node ? armedMsOf(it, nowMs) : undefined))
        .find((ms) => ms !== undefined);
    const pairs = this.#matcher.timers(olds, news, matches, ({ node, delay }) => {
      const ms = entryOf(matches.get(node));
      return ms !== undefined && ms + (this.#delayMs(delay, number, after, ms) ?? 0) > nowMs;
    });
    if (this.#options.semantics.refusesGuesses) assertTimersUnshifted(pairs);
    const fired = news.filter((next) => {
      const old = pairs.get(next);
      if (old === undefined) return finishedIn(change, next.node)?.has(next.name);
      if (old.timer !== undefined) return false;
      if (finished.get(old.node)!.has(old.name) || !this.#isLogged) return true;
      // Without a record, a timer that would have ended its state cannot have been taken.
      return Math.min(next.reach, old.reach) < reach.exits;
    });
    // The entry into a state starts its new timers, whose delays may depend on its entry actions.
    for (const it of news)
      if (change.entered.includes(it.node) && !pairs.has(it)) change.delays.push(it);
    const timers = news
      .filter((it) => !fired.includes(it) && !change.delays.includes(it))
      .map((next) => {
        const old = pairs.get(next);
        return this.#timerOf(change, next, old, entryOf(old?.node ?? matches.get(next.node)));
      });
    updateRecord(change, olds, pairs, ({ timer }) => timer === undefined);
    for (const next of fired) {
      const old = pairs.get(next);
      change.past.push({
        name: `the timer ${next.name}`,
        handler: [next.node, typeOf(next)],
        oldHandler: old?.delay === next.delay ? [old.node, typeOf(old)] : undefined,
      });
      this.#checkPast(change, next, typeOf(next), old?.reach);
      finishedIn(change, next.node)?.set(next.name, next.reach);
    }
    this.#timers = this.#timers.filter((timer) => !isAfterTimer(timer)).concat(timers);
  }

  #delaysIn(version: ActorVersion, number: number): Delayed[] {
    const { entersStates } = this.#options.semantics;
    const labels = entersStates ? actionLabelsOf(version.chart.original) : undefined;
    return version.nodes.flatMap((node) =>
      [...new Set(node.after.map(({ delay }) => delay as Delay))].map((delay) => {
        const reaction = reactionTo(version.chart, node, typeOf({ node, delay }));
        const delayMs = this.#delayMs(delay, number, version, this.#options.stepContext.at);
        const code = labels?.[node.id]?.[`code ${typeOf({ node, delay })}`]?.[0] ?? reaction.code;
        return { node, delay, delayMs, ...reaction, code, name: timerNameOf(delay) };
      }),
    );
  }

  /** An `after` counts from the entry into its state if that is known, or else from the upgrade. */
  #timerOf(change: ActorChange, next: Delayed, old?: Delayed, enteredMs?: number): Timer {
    const [{ number, before, after }, { node, delay }, type] = [change, next, typeOf(next)];
    const startMs = enteredMs ?? this.#options.stepContext.at;
    const delayMs = this.#delayMs(delay, number, after, startMs);
    if (old?.timer !== undefined && old.delay === delay) {
      const oldDelayMs = this.#delayMs(delay, number, before, startMs);
      // A skeleton has no functions, so it cannot tell whether a computed delay has changed.
      const isComputed =
        implementationOf(delay, before) === undefined &&
        typeof implementationOf(delay, after) === 'function';
      const keepsDeadline =
        isComputed || delayMs === undefined || delayMs === oldDelayMs || enteredMs === undefined;
      const dueMs = keepsDeadline ? old.timer.dueMs : startMs + delayMs;
      const { armedMs } = old.timer;
      const differs = (): boolean | undefined => {
        const [ms, again] = [1, 2].map((seed) =>
          this.#delayMs(delay, number, after, armedMs!, seed),
        );
        return ms === undefined || ms !== again ? undefined : armedMs! + ms !== dueMs;
      };
      if (keepsDeadline && armedMs !== undefined)
        change.keptTimers.set(old.timer.number, { types: [typeOf(old), type], differs });
      return { ...old.timer, id: type, event: { type }, dueMs };
    }
    if (delayMs === undefined) {
      const problem = `the new delay ${delay} of ${node.id} cannot be computed without an event`;
      throw new Error(`${problem}; compute it from the context, as a number`);
    }
    const actor = number === 0 ? {} : { actor: number, to: number };
    const armedField = typeof delay === 'string' ? { armedMs: startMs } : {};
    const [dueMs, timerNumber] = [startMs + delayMs, old?.timer?.number ?? ++this.#lastNumber];
    return { id: type, dueMs, number: timerNumber, event: { type }, ...actor, ...armedField };
  }

  /** Computes a delay as of the time `atMs`. Returns undefined if it fails or reads the event. */
  #delayMs(
    delay: Delay,
    number: number,
    version: ActorVersion,
    atMs: number,
    seed = this.#options.stepContext.seed,
  ): number | undefined {
    if (typeof delay === 'number') return timerDelayMs(delay);
    const { machine } = version.chart;
    const implementation = implementationOf(delay, version);
    if (implementation === undefined) return undefined;
    if (typeof implementation !== 'function') return timerDelayMs(implementation as number);
    const context = { ...this.#options.stepContext, at: atMs, seed };
    const salt = `delay ${this.#base.address} ${number}`;
    try {
      const evaluate = (): number => {
        const snapshot = resolveSnapshot(machine, copyJson(version.state));
        const ms = implementation({ context: snapshot.context, event: unavailableEvent });
        assertDelay(delay, ms);
        return timerDelayMs(ms);
      };
      return inSandbox(context, salt, evaluate, this.#options.semantics.enterSandbox);
    } catch {
      return undefined;
    }
  }

  /** Throws if a delayed event is pending for this actor, and only the old chart handles it. */
  #assertEventsHandled({ number, before, after }: ActorChange): void {
    for (const { event, to = 0, actor } of this.#timers) {
      const { type } = event as unknown as EventObject;
      if (to !== number || parseBuiltInEvent(type) || !this.#isRunning(actor)) continue;
      const handles = ({ chart }: ActorVersion): boolean => handlesEvent(chart.machine.root, type);
      if (!handles(before) || handles(after)) continue;
      const problem = `a timer will send ${type}, which the new chart does not handle`;
      throw new Error(`${problem}; keep a transition for it`);
    }
  }

  // ---- invocations

  /**
   * Renames or stops an actor's invoked children to match the new chart, and records the children
   * to start. Returns the remaining children.
   */
  #adaptInvocations(change: ActorChange) {
    const { number, before, after, matches } = change;
    const children = new Map(after.state.childIds);
    const oldChildIds = new Set(before.state.childIds?.map(([id]) => id));
    const olds = invocationsIn(before, true)
      // Skip the children that `migrate` has removed.
      .filter(({ definition: { id } }) => children.has(id) || !oldChildIds.has(id))
      .map((old, _, all): Invoked => {
        const child = this.#actors.get(children.get(old.definition.id) ?? 0);
        // Of several invocations with one id, XState lists only the child of the latest.
        const owner = all.find((it) => it.id === child?.id && it.src === child?.src);
        if (this.#isLogged && owner && owner.src !== old.src) return old;
        return { ...old, child, src: child?.src ?? old.src };
      });
    const news = invocationsIn(after, false);
    const pairs = this.#matcher.invocations(olds, news, matches);
    const [removed, added] = unpaired(olds, news, pairs);
    for (const next of added) {
      if (!finishedIn(change, next.node)?.has(next.name)) change.invocations.push(next.definition);
      else {
        change.past.push(pastInvocationOf(next, 'xstate.done.actor.'));
        this.#checkPast(change, next, `xstate.done.actor.${next.definition.id}`);
      }
    }
    updateRecord(change, olds, pairs, ({ child }) => child === undefined || child.hasEnded);
    const renames = new Map<string, string | undefined>();
    for (const { child } of removed) {
      if (child === undefined) continue;
      endActor(this.#actors, child.number);
      renames.set(child.id, undefined);
    }
    for (const [next, old] of pairs) {
      const [{ id, systemId, onSnapshot }, { src }] = [next.definition, next];
      if (number === 0) this.#rootIds.set(old.definition.id, id);
      const child = old.child && this.#actors.get(old.child.number);
      const outcome = `xstate.${Object(child?.state ?? child?.snapshot).status ?? 'done'}.actor.`;
      const was = reactionTo(before.chart, old.node, outcome + old.definition.id);
      // Without a child, the invocation may as well have been stopped by an action.
      if (child ? child.hasEnded : !was.isAssumed)
        this.#checkPast(change, next, outcome + id, was.reach);
      if (child === undefined || child.hasEnded)
        change.past.push(pastInvocationOf(next, outcome, old));
      if (child === undefined) continue;
      const isSynced = Boolean(onSnapshot);
      const isReregistered = child.hasEnded !== true && systemId !== old.definition.systemId;
      const linkFields = { isSynced: isSynced || undefined, ...(isReregistered && { systemId }) };
      this.#actors.set(child.number, { ...child, id, src, ...linkFields });
      this.#invoked.add(child.number);
      renames.set(child.id, id);
    }
    return [...children].flatMap(([oldId, child]) => {
      const id = renames.has(oldId) ? renames.get(oldId) : oldId;
      return id === undefined ? [] : [[id, child] as const];
    });
  }
}

/** A stored chart has the ids of all invocations, but a text only for alike siblings. */
function invocationsIn({ chart, nodes }: ActorVersion, isOld: boolean): Invoked[] {
  return nodes.flatMap((node) => {
    const counts = new Map<string, number>();
    return node.invoke.map((definition, n) => {
      const src = definition.src as string;
      const ownId = definition.id === defaultInvokeId(node.id, n) ? undefined : definition.id;
      const hasUse = !isOld || twinsIn(node, src).includes(definition);
      const { code } =
        inlineSitesOf(chart.original).get(src) ?? (hasUse ? { code: hashOfUse(definition) } : {});
      const label = ownId ? `id ${ownId}` : isInline(src) ? 'inline' : `src ${src}`;
      counts.set(label, (counts.get(label) ?? 0) + 1);
      const id = isOld ? ownId : writtenInvokeId(node, n);
      const reaction = reactionTo(chart, node, `xstate.done.actor.${definition.id}`);
      const name = `${label} ${counts.get(label)}`;
      // The reactions omit a state's only invocation, which may have had siblings in the old chart.
      const isAlone = !isOld && node.invoke.length === 1;
      const [logic, use] = isAlone
        ? [code, hashOfUse(definition)]
        : ['logic', 'use'].map((part) => reactionTo(chart, node, `${part} ${definition.id}`).code);
      return { ...reaction, logic, use, node, definition, src, id, code, name };
    });
  });
}

/** `outcome` is the type of the invocation's last event, without its id. */
function pastInvocationOf(
  { node, src, definition: { id } }: Invoked,
  outcome: string,
  old?: Invoked,
): PastWork {
  const hasSameSrc =
    old !== undefined && (isInline(src) ? isInline(old.src) : old.definition.src === src);
  return {
    name: `the actor ${isInline(src) ? id : src}`,
    handler: [node, outcome + id],
    oldHandler: hasSameSrc ? [old.node, outcome + old.definition.id] : undefined,
  };
}

function finishedIn({ finished, matches }: ActorChange, node: AnyStateNode) {
  return finished.get(matches.get(node));
}

/** Forgets the old names of the work that continues, and records the finished work that is gone. */
function updateRecord<T extends Work>(
  { finished }: ActorChange,
  olds: readonly T[],
  pairs: ReadonlyMap<T, T>,
  hasFinished: (old: T) => boolean | undefined,
): void {
  for (const { node, name } of pairs.values()) finished.get(node)!.delete(name);
  for (const old of unpaired(olds, [], pairs)[0])
    if (hasFinished(old)) finished.get(old.node)!.set(old.name, old.reach);
}

/** Returns the storage format of a logic's state. The kinds `effect` and `activity` share one. */
function stateFormatOf({ kind }: HostedLogic): string {
  return kind === 'effect' ? 'activity' : kind;
}

/** Returns undefined if the chart lacks a state that is active or in the history. */
export function tryTemplate({ machine }: HostedChart, state: PackedMachineState) {
  try {
    for (const id of Object.values(state.history ?? {}).flat()) machine.getStateNodeById(id);
    return snapshotTemplateOf(machine, state.value);
  } catch {
    return undefined;
  }
}

type Delay = number | string;

function implementationOf(delay: Delay, { chart }: ActorVersion) {
  return implementationsOf(chart.machine).delays[delay];
}

function typeOf({ node, delay }: Pick<Delayed, 'node' | 'delay'>): string {
  return afterEventType(node.id, delay);
}

function armedMsOf({ timer, delayMs }: Delayed, nowMs: number): number | undefined {
  if (timer === undefined || timer.number === 0) return undefined;
  return (
    timer.armedMs ?? (delayMs === undefined ? undefined : Math.min(nowMs, timer.dueMs - delayMs))
  );
}

/** Carries over the order in which XState tries eventless transitions. New states come last. */
function orderAfter({ before, after, matches }: ActorChange): readonly string[] | undefined {
  const { order } = before.state;
  if (order === undefined) return undefined;
  const positions = new Map<string | undefined, number>(order.map((id, n) => [id, n]));
  const positionOf = (node: AnyStateNode) => positions.get(matches.get(node)?.id) ?? order.length;
  return after.nodes.toSorted((a, b) => positionOf(a) - positionOf(b)).map(({ id }) => id);
}
